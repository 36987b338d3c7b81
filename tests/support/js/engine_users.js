// Users of a real engine: they send one request at a steady pace through HAProxy, and wait patiently,
// as clients of a language model do. Each request is kept with its server and its outcome.
'use strict';

const { request } = require('./http.js');

const IN_FLIGHT_MAX = 256;
const TIMEOUT_MS = 540000; // below the recommended `timeout server`

/**
 * @typedef {object} Question
 * @property {string} path
 * @property {object} body
 * @property {RegExp} expected fits a whole and right response
 * @property {Record<string, string>} [headers]
 * @property {number} [timeoutMs] after which the user gives up
 */
/** @typedef {{at: number, end?: number, ok: boolean, server: string, said: string}} Sent */

/** @type {(tokens: number, stream?: boolean) => Question} A chat with the tiny model. */
const chatQuestion = (tokens, stream = true) => ({
  path: '/v1/chat/completions',
  body: { model: 'tiny', messages: [{ role: 'user', content: 'hi' }], max_tokens: tokens, stream },
  expected: stream
    ? /keeper[^]*"finish_reason":"length"[^]*data: \[DONE\]/
    : /^(?=[^]*"finish_reason":"length")[^]*keeper/,
});

class EngineUsers {
  /** @type {Sent[]} */
  requests = [];

  /**
   * @param {import('./wait.js').Bus} bus
   * @param {number} port
   * @param {Question} question
   * @param {number} everyMs
   */
  constructor(bus, port, question, everyMs) {
    this.bus = bus;
    this.port = port;
    this.question = question;
    this.everyMs = everyMs;
  }

  start() {
    this.timer = setInterval(() => {
      if (this.waiting().length < IN_FLIGHT_MAX) this.send(this.question);
    }, this.everyMs);
  }

  stop() {
    clearInterval(this.timer);
  }

  /** @returns {Sent[]} the requests that are not over */
  waiting() {
    return this.requests.filter((one) => one.end === undefined);
  }

  /** @type {(from: number, to?: number) => Sent[]} The requests that began in [from, to) and are over. */
  started = (from, to = Infinity) =>
    this.requests.filter((one) => one.end !== undefined && one.at >= from && one.at < to);

  /** @type {(from: number, to?: number) => Sent[]} */
  failed = (from, to) => this.started(from, to).filter((one) => !one.ok);

  /**
   * @param {Question} question
   * @returns {Sent} it is filled in when the request is over
   */
  send({ path, body, expected, headers, timeoutMs = TIMEOUT_MS }) {
    /** @type {Sent} */
    const one = { at: performance.now(), ok: false, server: '', said: '' };
    this.requests.push(one);
    request({
      port: this.port,
      method: 'POST',
      path,
      headers: { 'content-type': 'application/json', ...headers },
      body: JSON.stringify(body),
      timeoutMs,
    })
      .then((response) => {
        one.server = response.headers['x-server'] ?? '';
        one.ok = response.status === 200 && expected.test(response.body);
        if (!one.ok) one.said = `${response.status} ${response.body.slice(-200).replace(/\s+/g, ' ').trim()}`;
      })
      .catch((error) => (one.said = error.message))
      .finally(() => {
        one.end = performance.now();
        this.bus.changed();
      });
    return one;
  }
}

module.exports = { EngineUsers, chatQuestion };
