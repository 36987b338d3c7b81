// Reads from the gateway which servers get new requests, and keeps each change.
'use strict';

const net = require('node:net');
const readline = require('node:readline');
const { SERVICE } = require('../lib/gateway.js');

const POLL_MS = 200;

/** @param {{admin: string, weight: number, check_fails: string}} server */
function stateOf({ admin, weight, check_fails: checkFails }) {
  if (admin !== 'ready') return 'isolated';
  if (weight === 0) return 'diverted';
  return checkFails ? 'down' : 'in';
}

class GatewayWatch {
  /** @param {string} socket the gateway's @param {(error: Error) => void} fail */
  constructor(socket, fail) {
    /** @type {import('./haproxy_watch.js').Change[]} */
    this.changes = [];
    this.connection = net.connect(socket).on('end', () => fail(new Error('the gateway closed its control socket')));
    readline.createInterface({ input: this.connection }).on('error', fail).on('line', (line) => {
      const { error, status } = JSON.parse(line);
      if (error) return fail(new Error(`the gateway refused a survey: ${error}`));
      for (const server of status.servers) this.#note(server.name, stateOf(server));
    });
    this.timer = setInterval(() => this.connection.write(`${JSON.stringify({ survey: { service: SERVICE } })}\n`), POLL_MS);
  }

  close() {
    clearInterval(this.timer);
    this.connection.destroy();
  }

  /** @param {string} node @param {string} state */
  #note(node, state) {
    const before = this.changes.findLast((one) => one.node === node)?.state ?? 'in';
    if (state !== before) this.changes.push({ at: performance.now(), node, state });
  }
}

module.exports = { GatewayWatch };
