// ScriptedServer: a server behind the gateway that does nothing by itself but pass health checks.
// Each other request is a Call, and the test writes its response, step by step.
'use strict';

const http = require('node:http');
const https = require('node:https');
const { DONE } = require('./engine/engine.js');
const { MODEL } = require('./engine/model.js');

const WAIT_MS = 60000;
const HEADER_BYTES_MAX = 1 << 20;

/** @type {(data: unknown) => string} */
const event = (data) => `data: ${JSON.stringify(data)}\n\n`;

let made = 0;

class Call {
  /** @param {ScriptedServer} server @param {http.IncomingMessage} request @param {http.ServerResponse} response */
  constructor(server, request, response) {
    Object.assign(this, { server, request, response, socket: request.socket });
    made += 1;
    this.id = `cmpl-${server.name}-${made}`;
    /** @type {Buffer[]} */
    this.parts = [];
    /** The whole request has arrived. */
    this.whole = false;
    /** The response has ended, or its connection has. */
    this.closed = false;
    const { bus } = server;
    request.on('error', () => {}); // the response's 'close' follows
    request.on('data', (bytes) => {
      this.parts.push(bytes);
      bus.changed();
    });
    request.on('end', () => {
      this.whole = true;
      if (server.script) server.script(this);
      else server.calls.push(this);
      bus.changed();
    });
    response.on('close', () => {
      this.closed = true;
      bus.changed();
    });
  }

  get body() {
    return Buffer.concat(this.parts);
  }

  get json() {
    return JSON.parse(this.body.toString());
  }

  get isChat() {
    return this.request.url.startsWith('/v1/chat/');
  }

  /** A whole response. @param {number} status @param {unknown} [body] @param {object} [headers] */
  respond(status, body = { by: this.server.name }, headers = {}) {
    const bytes = typeof body === 'string' || Buffer.isBuffer(body) ? body : JSON.stringify(body);
    const length = Buffer.byteLength(bytes);
    this.response.writeHead(status, { 'content-type': 'application/json', 'content-length': length, ...headers });
    this.response.end(bytes);
  }

  /** The head of a stream, unless it has been sent. */
  open(type = 'text/event-stream') {
    if (!this.response.headersSent) this.response.writeHead(200, { 'content-type': type }).flushHeaders();
    return this;
  }

  /** Bytes of a stream's body. @param {string | Buffer} bytes */
  write(bytes) {
    this.open().response.write(bytes);
    return this;
  }

  /** One event in OpenAI's form. @param {object} choice @param {object} [more] */
  chunk(choice, more = {}) {
    const object = this.isChat ? 'chat.completion.chunk' : 'text_completion';
    const choices = choice ? [{ index: 0, finish_reason: null, ...choice }] : [];
    return this.write(event({ id: this.id, object, created: made, model: MODEL, choices, ...more }));
  }

  /** The opening event of a chat. */
  role() {
    return this.isChat ? this.chunk({ delta: { role: 'assistant', content: '' } }) : this.open();
  }

  /** One event for each. @param {...string} tokens */
  say(...tokens) {
    for (const text of tokens) this.chunk(this.isChat ? { delta: { content: text } } : { text });
    return this;
  }

  finishReason(reason = 'stop') {
    return this.chunk({ ...(this.isChat ? { delta: {} } : { text: '' }), finish_reason: reason });
  }

  finish(reason = 'stop') {
    this.finishReason(reason).response.end(DONE);
  }

  /** An error event, and the end that vLLM gives to such a stream. */
  fail(message = 'the engine is dead') {
    this.write(event({ error: { message, type: 'InternalServerError', code: 500 } })).response.end(DONE);
  }

  /** Closes the connection, after what has been written. Node.js passes a response's writes to the socket in the next tick. */
  cut() {
    process.nextTick(() => this.socket.end());
  }

  reset() {
    this.socket.resetAndDestroy();
  }

  untilClosed() {
    return this.server.bus.until(`the request at ${this.server.name} is closed`, WAIT_MS, () => this.closed);
  }
}

class ScriptedServer {
  /**
   * @param {import('./wait.js').Bus} bus
   * @param {{name: string, port: number, calls: Call[], tls?: {key: Buffer, cert: Buffer}}} options
   *   `calls` gets each whole request while there is no `script`
   */
  constructor(bus, { name, port, calls, tls }) {
    Object.assign(this, { bus, name, port, calls, tls });
    /** The status of /health; 0: it does not respond. */
    this.health = 200;
    /** @type {Call[]} every request, from its head on */
    this.seen = [];
    /** @type {((call: Call) => void) | null} */
    this.script = null;
    this.sockets = new Set();
  }

  start() {
    const options = { ...this.tls, maxHeaderSize: HEADER_BYTES_MAX, requestTimeout: 0 };
    this.listener = (this.tls ? https : http).createServer(options, (request, response) => {
      response.sendDate = false;
      if (request.url !== '/health') this.seen.push(new Call(this, request, response));
      else if (this.health) response.writeHead(this.health, { 'content-length': 0 }).end();
      this.bus.changed();
    });
    this.listener.keepAliveTimeout = 0;
    this.listener.on('connection', (socket) => {
      this.sockets.add(socket.on('close', () => this.sockets.delete(socket)));
    });
    return new Promise((resolve, reject) => {
      this.listener.once('error', reject).listen(this.port, '127.0.0.1', resolve);
    });
  }

  /** As a killed process: nothing listens, and every connection ends. */
  die() {
    this.listener.close();
    for (const socket of this.sockets) socket.destroy();
  }

  /** @returns {Call[]} */
  get running() {
    return this.seen.filter((call) => !call.closed);
  }
}

module.exports = { ScriptedServer, WAIT_MS, event };
