// The users of a case: a steady flow of chats, half of them streamed. Times are by the wall clock.
'use strict';

const http = require('node:http');
const { DONE } = require('../../../support/js/api.js');

/**
 * @typedef {object} Sent
 * @property {number} at
 * @property {number} [end]
 * @property {boolean} ok the response was complete
 * @property {number} [server] its port, if the text names it
 * @property {string} [said] why it was not complete
 */

class Users {
  /** @type {Sent[]} */
  requests = [];
  /** @type {(one: Sent) => void} Called at the first token of each stream. */
  onFirstToken = () => {};

  /** @param {{port: number, model: string, tokens: number, everyMs: number, patienceS: number}} settings */
  constructor(settings) {
    this.settings = settings;
  }

  start() {
    this.timer = setInterval(() => this.#send(), this.settings.everyMs);
  }

  stop() {
    clearInterval(this.timer);
  }

  allEnded() {
    return this.requests.every((one) => one.end !== undefined);
  }

  #send() {
    const { port, model, tokens, patienceS } = this.settings;
    // Two streams, then two whole responses: taking turns would send only one kind to each of two servers.
    const stream = this.requests.length % 4 < 2;
    const one = { at: Date.now(), ok: false };
    this.requests.push(one);
    const request = http.request({
      host: '127.0.0.1', port, agent: false, method: 'POST', path: '/v1/chat/completions',
      headers: { 'content-type': 'application/json' },
    });
    const timer = setTimeout(() => end(`the client gave up after ${patienceS} s`), patienceS * 1000);
    const end = (said) => {
      if (one.end !== undefined) return;
      Object.assign(one, { end: Date.now(), ok: !said, said });
      clearTimeout(timer);
      request.destroy();
    };
    request.on('error', (error) => end(error.message));
    request.on('response', (response) => this.#read(response, one, stream, end));
    const messages = [{ role: 'user', content: 'Who are you?' }];
    request.end(JSON.stringify({ model, messages, max_tokens: tokens, temperature: 0, stream }));
  }

  #read(response, one, stream, end) {
    let text = '';
    let begun = false;
    response.setEncoding('utf8');
    response.on('data', (part) => {
      text += part;
      if (begun || !/"content": ?"[^"]/.test(text)) return;
      begun = true;
      const named = /from-(\d+)/.exec(text);
      if (named) one.server = Number(named[1]);
      if (stream) this.onFirstToken(one);
    });
    response.on('error', (error) => end(error.message));
    response.on('end', () => {
      if (response.statusCode !== 200) return end(`status ${response.statusCode}`);
      const whole = /"finish_reason": ?"length"/.test(text) && (!stream || text.endsWith(DONE));
      end(whole ? undefined : 'the response broke off');
    });
  }
}

module.exports = { Users };
