// A user's long stream through the load balancer, watched while it arrives.
'use strict';

const http = require('node:http');
const { chat } = require('../../../engines/servers.js');

/** @typedef {import('../../../support/js/wait.js').Bus} Bus */

const TRIES = 20;
const TOKENS_AT_FIRST = 3;

class LongResponse {
  static TOKENS = 64;
  /** The load balancer's choice; empty until the header has come. */
  server = '';
  ended = false;
  #body = '';
  #request;

  /**
   * Sends requests until the load balancer gives one to `node`, and waits for its first tokens.
   * @param {{bus: Bus, balancer: {port: number}}} trial
   * @param {string} node
   * @param {number} timeoutMs of each wait
   * @returns {Promise<LongResponse>}
   */
  static async from({ bus, balancer }, node, timeoutMs) {
    for (let i = 0; i < TRIES; i += 1) {
      const response = new LongResponse(bus, balancer.port);
      await bus.until('a long response begins', timeoutMs, () => response.ended || response.tokens() >= TOKENS_AT_FIRST);
      if (response.server === node) return response;
      response.#request.destroy();
    }
    throw new Error(`none of ${TRIES} requests went to ${node}`);
  }

  /**
   * @param {Bus} bus
   * @param {number} port
   */
  constructor(bus, port) {
    const where = { host: '127.0.0.1', port, path: '/v1/chat/completions', method: 'POST', agent: false };
    this.#request = http.request({ ...where, headers: { 'content-type': 'application/json' } }, (response) => {
      this.server = String(response.headers['x-server']);
      response.setEncoding('utf8').on('error', () => {}).on('data', (text) => {
        this.#body += text;
        bus.changed();
      });
    });
    this.#request.on('error', () => {}).on('close', () => {
      this.ended = true;
      bus.changed();
    });
    const usage = { include_usage: true, continuous_usage_stats: true };
    const body = chat(LongResponse.TOKENS, { temperature: 0, ignore_eos: true, stream: true, stream_options: usage });
    this.#request.end(JSON.stringify(body));
  }

  /** @returns {number} so far, as the server counts them */
  tokens() {
    return Number([...this.#body.matchAll(/"completion_tokens":(\d+)\D/g)].at(-1)?.[1] ?? 0);
  }

  /** @returns {boolean} */
  isWhole() {
    return this.tokens() === LongResponse.TOKENS && this.#body.includes('data: [DONE]');
  }
}

module.exports = { LongResponse };
