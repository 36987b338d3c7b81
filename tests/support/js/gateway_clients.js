// The gateway's clients in tests. Both keep what arrives, so that a test can wait for a part of it.
'use strict';

const assert = require('node:assert');
const http = require('node:http');
const net = require('node:net');
const { DONE } = require('./engine/engine.js');
const { WAIT_MS } = require('./scripted_server.js');

/** Waits for `holds`; the error shows what the client has. */
async function until(client, what, holds, timeoutMs = WAIT_MS) {
  await client.bus.until(what, timeoutMs, holds).catch((error) => {
    throw new Error(`${error.message}; the client has: ${client.status ?? ''} ${client.text.slice(-1500)}`);
  });
  return client;
}

/** One request by Node's own client, and its response. */
class Exchange {
  /** @param {import('./wait.js').Bus} bus @param {http.RequestOptions} options */
  constructor(bus, options) {
    this.bus = bus;
    /** @type {Buffer[]} */
    this.parts = [];
    /** '' while it runs, then `whole` or `broken` by HTTP's framing. */
    this.end = '';
    const ends = (how) => () => {
      this.end ||= how;
      bus.changed();
    };
    this.request = http.request({ host: '127.0.0.1', agent: false, ...options });
    this.request.on('error', (error) => {
      this.failure = error.message;
      if (!this.response) ends('broken')();
    });
    this.request.on('response', (response) => {
      Object.assign(this, { response, status: response.statusCode, headers: response.headers });
      response.on('data', (bytes) => {
        this.parts.push(bytes);
        bus.changed();
      });
      response.on('end', ends('whole')).on('error', ends('broken'));
      bus.changed();
    });
  }

  get body() {
    return Buffer.concat(this.parts);
  }

  get text() {
    return this.body.toString();
  }

  get json() {
    return JSON.parse(this.text);
  }

  /** The JSON of each whole event. */
  get events() {
    return [...this.text.matchAll(/^data: (\{.*\})\r?\n/gm)].map((match) => JSON.parse(match[1]));
  }

  /** The text that the stream has brought. */
  get content() {
    return this.events.map(({ choices }) => choices?.[0]?.delta?.content ?? choices?.[0]?.text ?? '').join('');
  }

  /** @param {string} text */
  sees(text) {
    return until(this, `the client gets ${JSON.stringify(text)}`, () => this.text.includes(text));
  }

  begun() {
    return until(this, 'the response begins', () => this.status);
  }

  /** @param {number} [timeoutMs] */
  ended(timeoutMs) {
    return until(this, 'the response ends', () => this.end, timeoutMs);
  }

  leave() {
    this.request.destroy();
  }

  /** It is one stream with this text: one ID, at most one role, one finish reason, one last event. */
  async isAnswer(content) {
    await this.ended();
    const { events, text } = this;
    assert.deepStrictEqual([this.status, this.end, this.content], [200, 'whole', content], this.failure ?? text);
    assert.strictEqual(new Set(events.map((one) => one.id)).size, 1, text);
    assert.ok(events.filter((one) => one.choices[0]?.delta?.role).length <= 1, text);
    assert.strictEqual(events.filter((one) => one.choices[0]?.finish_reason).length, 1, text);
    assert.strictEqual(text.indexOf(DONE), text.length - DONE.length, text);
  }

  /** It ends with the gateway's error of this code, as a status or as the last event. */
  async isError(code) {
    await this.ended();
    const { error } = this.status === 200 ? (this.events.at(-1) ?? {}) : this.json;
    assert.strictEqual(error?.code, code, `${this.status} ${this.text}`);
    assert.ok(error.message, this.text);
    assert.strictEqual(this.end, this.status === 200 ? 'broken' : 'whole');
    assert.ok(!this.text.includes(DONE), this.text);
  }
}

/** A connection on which the test writes the bytes itself. */
class Wire {
  /** @param {import('./wait.js').Bus} bus @param {number} port */
  constructor(bus, port) {
    this.bus = bus;
    this.text = '';
    this.closed = false;
    this.socket = net.connect({ port, host: '127.0.0.1', noDelay: true }).setEncoding('latin1');
    this.socket.on('error', () => {}); // 'close' follows
    this.socket.on('data', (text) => {
      this.text += text;
      bus.changed();
    });
    this.socket.on('close', () => {
      this.closed = true;
      bus.changed();
    });
  }

  /** @param {string} text */
  send(text) {
    this.socket.write(text, 'latin1');
    return this;
  }

  /** @returns {number[]} */
  get statuses() {
    return [...this.text.matchAll(/HTTP\/1\.[01] (\d{3}) /g)].map((match) => Number(match[1]));
  }

  /** @param {string} text */
  sees(text) {
    return until(this, `the client gets ${JSON.stringify(text)}`, () => this.text.includes(text));
  }

  /** @param {number} [timeoutMs] */
  ended(timeoutMs) {
    return until(this, 'the gateway closes the connection', () => this.closed, timeoutMs);
  }
}

module.exports = { Exchange, Wire };
