// The clients of the bench 'detect': eight requests a second from ten addresses, half of them as
// streams. Each request is kept with its end, also by lib/observer.js.
'use strict';

const http = require('node:http');

const EVERY_MS = 125;
const CLIENTS = 10;
const PATIENCE_MS = 30000;
const PROMPTS = ['#include <stdio.h>', 'def main():\n  return 1', 'SELECT a FROM b', 'body { top: 0 }'];
const DONE = 'data: [DONE]\n\n';

/** One completion: {server, ok, said}. */
function complete({ port, prompt, stream, client = 0, patienceMs = PATIENCE_MS }) {
  return new Promise((resolve) => {
    const body = JSON.stringify({ prompt, stream, max_tokens: 5 });
    const asked = http.request({
      host: '127.0.0.1',
      localAddress: `127.0.0.${2 + client}`,
      port,
      agent: false,
      method: 'POST',
      path: '/v1/completions',
      headers: { 'content-type': 'application/json', 'content-length': Buffer.byteLength(body) },
    });
    let server = '';
    const over = (ok, said) => {
      clearTimeout(timer);
      resolve({ server, ok, said });
    };
    const timer = setTimeout(() => {
      over(false, 'no answer in time');
      asked.destroy();
    }, patienceMs);
    asked.on('error', (error) => over(false, error.message));
    asked.on('response', (answer) => {
      let text = '';
      server = answer.headers['x-served-by'] || '';
      answer.setEncoding('utf8');
      answer.on('data', (part) => (text += part));
      answer.on('error', (error) => over(false, error.message));
      answer.on('end', () => {
        const whole = answer.complete && (!stream || text.endsWith(DONE));
        over(answer.statusCode === 200 && whole, `status ${answer.statusCode}`);
      });
    });
    asked.end(body);
  });
}

class Clients {
  constructor(bus, port) {
    this.bus = bus;
    this.port = port;
    this.requests = [];
    this.sent = 0;
    this.poisoned = false;
    this.onEnd = () => {};
  }

  start() {
    this.timer = setInterval(() => this.#send(), EVERY_MS);
  }

  stop() {
    clearInterval(this.timer);
  }

  /** From now on one of them asks what no server can answer. */
  poison() {
    this.poisoned = true;
  }

  /** The requests that were sent in [from, to) and have no whole answer. */
  failed(from, to) {
    return this.requests.filter((one) => one.at >= from && one.at < to && !one.ok);
  }

  async #send() {
    const number = (this.sent += 1);
    const client = number % CLIENTS;
    const poisoned = this.poisoned && client === 0;
    const prompt = poisoned ? 'poison' : PROMPTS[number % PROMPTS.length];
    const one = { at: performance.now(), ok: false };
    this.requests.push(one);
    const stream = number % 2 === 0;
    Object.assign(one, await complete({ port: this.port, prompt, client, stream }));
    one.end = performance.now();
    this.onEnd(one);
    this.bus.changed();
  }
}

module.exports = { Clients, complete, EVERY_MS };
