// Relay: a proxy that hands each event of a stream to the test before it passes on. The scripted model writes a
// turn in milliseconds, so only here can a fault be placed within one.
'use strict';

const { once } = require('node:events');
const http = require('node:http');
const { text } = require('node:stream/consumers');
const { pipeline } = require('node:stream/promises');

/** @typedef {(event: string) => Promise<'pass' | 'cut'>} Gate `cut` closes the connection instead */
/** @typedef {(body: string) => Gate | undefined} Watch sees each POST; without a gate its response just passes */

/**
 * Reads all of it first, because Ollama 0.24 sometimes hangs after a cancelled request.
 * @type {(response: http.IncomingMessage) => Promise<string[]>}
 */
const eventsOf = async (response) =>
  (await text(response)).split(response.headers['content-type']?.includes('ndjson') ? /(?<=\n)/ : /(?<=\n\n)/);

class Relay {
  /** @type {Watch} */
  watch = () => undefined;

  /**
   * @param {number} port
   * @param {number} target the port that it forwards to
   */
  constructor(port, target) {
    this.port = port;
    this.target = target;
    this.url = `http://127.0.0.1:${port}`;
    this.server = http.createServer((request, response) => this.#relay(request, response).catch(() => response.destroy()));
    this.server.keepAliveTimeout = 0;
  }

  async listen() {
    await once(this.server.listen(this.port, '127.0.0.1'), 'listening');
  }

  /** Refuses and closes connections, as a dead server's port does. */
  close() {
    this.server.close();
    this.server.closeAllConnections();
  }

  /**
   * @param {http.IncomingMessage} request
   * @param {http.ServerResponse} response
   */
  async #relay(request, response) {
    const { method, url: path, headers } = request;
    const body = await text(request);
    const gate = method === 'POST' && this.watch(body);
    const forwarded = http.request({ host: '127.0.0.1', port: this.target, method, path, headers, agent: false });
    forwarded.on('error', () => {}); // once() and the response's stream report it
    response.once('close', () => forwarded.destroy());
    const [upstream] = await once(forwarded.end(body), 'response');
    const { connection: _, 'keep-alive': __, ...endToEnd } = upstream.headers;
    response.writeHead(upstream.statusCode, endToEnd).flushHeaders();
    if (!gate) return pipeline(upstream, response);
    for (const event of await eventsOf(upstream)) {
      if ((await gate(event)) === 'cut') return void response.destroy();
      await new Promise((resolve) => response.write(event, resolve));
    }
    response.end();
  }
}

module.exports = { Relay };
