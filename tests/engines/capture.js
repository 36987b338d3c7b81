// A capture: what a real engine responds in one state, as tests/probes/engines_test.cc reads it.
// After the comment at its top, each response is `>>> METHOD PATH[ stream]`, the status, and the body.
'use strict';

const fs = require('node:fs');
const http = require('node:http');
const path = require('node:path');
const { MODEL, NEWEST, VllmServer, chat, programOf } = require('./servers.js');

/** @typedef {import('./servers.js').EngineServer} EngineServer */
/** @typedef {[target: string, body?: object]} Request */

const CAPTURES = path.join(__dirname, '../probes/engines');
const TOKENS = 8;

/** @type {(target: string, body: object) => Request[]} */
const bothWays = (target, body) => [true, false].map((stream) => [target, { ...body, stream }]);

/** The requests of OpenAI's API that all engines have, for `model`. */
const OpenAi = {
  /** @type {(model?: string) => Request[]} */
  chat: (model = MODEL) => bothWays('/v1/chat/completions', chat(TOKENS, { model, temperature: 0 })),
  /** @type {(model?: string) => Request[]} */
  completions: (model = MODEL) =>
    bothWays('/v1/completions', { model, prompt: 'hi', max_tokens: TOKENS, temperature: 0 }),
  /** @type {(model?: string) => Request[]} */
  embeddings: (model = MODEL) => [['/v1/embeddings', { model, input: 'hi' }]],
  /** @type {(model?: string) => Request[]} */
  rerank: (model = MODEL) => [['/v1/rerank', { model, query: 'hi', documents: ['one', 'two'] }]],
};

class Capture {
  /** @type {string[]} */
  #responses = [];

  /**
   * @param {{engine: string, version: string, folder: string}} source `folder` holds the servers' files
   * @param {string} state the name of the file
   * @param {string} comment how the state came about
   */
  constructor(source, state, comment) {
    this.source = source;
    this.state = state;
    this.comment = comment;
  }

  /**
   * @param {Request} request
   * @param {{status: number, body: string}} response
   */
  add([target, body], response) {
    const stream = body && 'stream' in body && body.stream ? ' stream' : '';
    const text = response.body.endsWith('\n') ? response.body : `${response.body}\n`;
    this.#responses.push(`>>> ${body ? 'POST' : 'GET'} ${target}${stream}\n${response.status}\n${text}`);
  }

  /**
   * Sends the requests one after the other, and adds the responses.
   * @param {EngineServer} server
   * @param {Request[]} requests
   */
  async ask(server, requests) {
    for (const request of requests) this.add(request, await server.ask(...request));
  }

  /** Writes the file. Paths of this machine are replaced; everything else is as the engine sent it. */
  write() {
    const { engine, version, folder } = this.source;
    const program = programOf(engine);
    const responses = this.#responses.join('')
      .replaceAll(program, `/usr/bin/${path.basename(program)}`)
      .replaceAll(VllmServer.model(), '/srv/SmolLM2-135M-Instruct')
      .replaceAll(folder, '/srv');
    const head = `# Recorded from ${version} by ./dev engines ${NEWEST ? '--newest ' : ''}--record.\n# ${this.comment}\n`;
    const name = NEWEST ? `${engine}_newest` : engine;
    fs.writeFileSync(path.join(CAPTURES, name, `${this.state}.http`), head + responses);
    console.log(`${name}/${this.state}.http: ${this.#responses.length} responses of ${version}`);
  }
}

/**
 * Sends a POST without waiting for its response.
 * @param {EngineServer} server
 * @param {Request} request
 * @returns {{received: {status: number, body: string}, ended: () => boolean, cancel: () => void}}
 */
function begin(server, [target, body]) {
  const received = { status: 0, body: '' };
  let ended = false;
  const headers = { 'content-type': 'application/json' };
  const where = { host: '127.0.0.1', port: server.port, path: target, method: 'POST', agent: false };
  const sent = http.request({ ...where, headers }, (response) => {
    received.status = response.statusCode ?? 0;
    response.setEncoding('utf8').on('data', (text) => (received.body += text)).on('error', () => {});
  });
  sent.on('error', () => {}).on('close', () => (ended = true)).end(JSON.stringify(body));
  return { received, ended: () => ended, cancel: () => sent.destroy() };
}

module.exports = { Capture, OpenAi, TOKENS, begin, bothWays };
