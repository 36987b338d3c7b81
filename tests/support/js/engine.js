// A stand-in for vLLM on raw sockets, cheap enough for hundreds in one process. A response takes
// the time of its tokens. `node engine.js PORT TOKEN_MS` runs one as a process of its own.
// As in vLLM, a stream's header comes at once, and the gauges change only when a step has ended: a
// hang that begins while it is idle shows no request.
'use strict';

const net = require('node:net');
const api = require('./api.js');
const { onTick } = require('./ticker.js');

const REQUEST_BYTES_MAX = 64 << 10;
const TOKENS_DEFAULT = 16;
const TOKENS_MAX = 1024;
const STALL_AFTER_TOKENS = 2;

/**
 * @typedef {object} Job a completion that runs
 * @property {net.Socket} socket
 * @property {boolean} close the connection ends with the response
 * @property {boolean} chat
 * @property {boolean} stream
 * @property {boolean} logprobs are asked for
 * @property {number} tokens
 * @property {number} made
 * @property {string} text of a whole response, so far
 * @property {number} dueAt of the next token
 */

class Engine {
  /** @param {{tokenMs: number}} machine */
  constructor({ tokenMs }) {
    this.tokenMs = tokenMs;
    this.fault = '';
    this.iterations = 0;
    this.runningAfterStep = 0;
    /** @type {Set<Job>} */
    this.running = new Set();
    /** @type {Set<net.Socket>} */
    this.sockets = new Set();
    this.server = net.createServer({ noDelay: true }, (socket) => this.#accept(socket));
    this.stopTicks = onTick((now) => this.#step(now));
  }

  /** @param {number} port @returns {Promise<void>} */
  listen(port) {
    return new Promise((resolve, reject) => {
      this.server.once('error', reject).listen(port, '127.0.0.1', resolve);
    });
  }

  close() {
    this.stopTicks();
    this.server.close();
    for (const socket of this.sockets) socket.destroy();
  }

  /**
   * `errors`, `not_found`: each completion gets 500 or 404. `hang`: no token comes. `stall`: streams
   * stop after two tokens. `truncated`: the connection closes in the middle of each response.
   * `damaged`: the text is the same, but its log-probabilities differ. `other_model`: it lists another one.
   * @param {'' | 'errors' | 'not_found' | 'hang' | 'stall' | 'truncated' | 'damaged' | 'other_model'} fault
   */
  setFault(fault) {
    this.fault = fault;
  }

  /** @param {net.Socket} socket */
  #accept(socket) {
    let input = '';
    /** @type {Job | undefined} */
    let job;
    this.sockets.add(socket);
    socket.on('error', () => {}); // 'close' follows
    socket.on('close', () => {
      this.sockets.delete(socket);
      if (job) this.running.delete(job);
    });
    socket.on('data', (bytes) => {
      input += bytes.toString('latin1');
      if (input.length > REQUEST_BYTES_MAX) return void socket.destroy();
      const bodyAt = input.indexOf('\r\n\r\n') + 4;
      if (bodyAt < 4) return;
      const head = input.slice(0, bodyAt);
      const end = bodyAt + Number(/^content-length: *(\d+)/im.exec(head)?.[1] ?? 0);
      if (input.length < end) return;
      job = this.#serve(socket, head, input.slice(bodyAt, end));
      input = input.slice(end);
    });
  }

  /**
   * @param {net.Socket} socket
   * @param {string} head
   * @param {string} body
   * @returns {Job | undefined} unless the response is out already
   */
  #serve(socket, head, body) {
    const [method, path] = head.split(/[ ?]/, 2);
    const close = /^connection: *close/im.test(head);
    /** @type {(text: string) => undefined} */
    const respond = (text) => void send({ socket, close }, text);
    const chat = path === '/v1/chat/completions';
    if (method !== 'POST' || !(chat || path === '/v1/completions')) return respond(this.#page(path));
    let asked;
    try {
      asked = { ...JSON.parse(body) };
    } catch {
      return respond(api.errorResponse(400, 'the body is not JSON'));
    }
    if (this.fault === 'not_found') return respond(api.errorResponse(404, 'no such model'));
    if (this.fault === 'errors') return respond(api.errorResponse(500, 'internal error'));
    const tokens = Math.min(Number(asked.max_tokens) || TOKENS_DEFAULT, TOKENS_MAX);
    const dueAt = performance.now() + this.tokenMs;
    const logprobs = !chat && asked.logprobs > 0;
    const job = { socket, close, chat, stream: !!asked.stream, logprobs, tokens, made: 0, text: '', dueAt };
    if (job.stream) socket.write(api.STREAM_HEAD);
    this.running.add(job);
    return job;
  }

  /** @param {string} path */
  #page(path) {
    if (path === '/health') return api.response(200, '');
    if (path === '/v1/models') {
      const data = [{ id: this.fault === 'other_model' ? 'another' : api.MODEL, object: 'model', owned_by: 'vllm' }];
      return api.response(200, JSON.stringify({ object: 'list', data }));
    }
    if (path !== '/metrics') return api.errorResponse(404, 'not found');
    const lines = Object.entries({
      iteration_tokens_total_count: this.iterations,
      num_requests_running: this.runningAfterStep,
      num_requests_waiting: 0,
      kv_cache_usage_perc: Math.min(0.9, this.runningAfterStep / 100),
    }).map(([name, value]) => `vllm:${name}{engine="0",model_name="${api.MODEL}"} ${value}\n`);
    return api.response(200, lines.join(''), 'text/plain; version=0.0.4');
  }

  /** @param {number} now */
  #step(now) {
    if (this.fault === 'hang') return;
    for (const job of this.running) {
      if (this.fault === 'stall' && job.stream && job.made >= STALL_AFTER_TOKENS) continue;
      while (job.dueAt <= now && this.running.has(job)) this.#makeToken(job);
    }
    this.runningAfterStep = this.running.size;
  }

  /** @param {Job} job */
  #makeToken(job) {
    const token = api.tokenAt(job.made);
    this.iterations += 1;
    job.made += 1;
    job.dueAt += this.tokenMs;
    job.text += token;
    const last = job.made >= job.tokens;
    const cut = this.fault === 'truncated' && (job.stream ? job.made * 2 >= job.tokens : last);
    if (last || cut) this.running.delete(job);
    if (job.stream) {
      if (job.chat && job.made === 1) job.socket.write(api.chunk(api.ROLE_EVENT));
      const event = `data: ${api.completion(job, api.MODEL, token, last && !cut)}\n\n`;
      if (cut) job.socket.end(api.chunk(event));
      else if (last) send(job, api.chunk(event + api.DONE) + api.LAST_CHUNK);
      else job.socket.write(api.chunk(event));
    } else if (last) {
      let body = api.completion(job, api.MODEL, job.text, true);
      if (job.logprobs) body = withLogprobs(body, job.tokens, this.fault === 'damaged' ? 0.6 : 0.9);
      if (cut) job.socket.end(api.response(200, body).slice(0, -Math.floor(body.length / 2)));
      else send(job, api.response(200, body));
    }
  }
}

/**
 * Adds the two likeliest candidates of each token to a completion.
 * @param {string} body
 * @param {number} count of its tokens
 * @param {number} certainty the probability of each
 */
function withLogprobs(body, count, certainty) {
  const completion = JSON.parse(body);
  const tokens = Array.from({ length: count }, (_, i) => api.tokenAt(i));
  const candidates = tokens.map((token) => ({ [token]: Math.log(certainty), ' other': Math.log(1 - certainty) }));
  completion.choices[0].logprobs = { tokens, top_logprobs: candidates };
  return JSON.stringify(completion);
}

/**
 * Writes the last bytes of a response.
 * @param {{socket: net.Socket, close: boolean}} connection
 * @param {string} text
 */
function send({ socket, close }, text) {
  if (close) socket.end(text);
  else socket.write(text);
}

if (require.main === module) {
  const [port, tokenMs] = process.argv.slice(2).map(Number);
  new Engine({ tokenMs }).listen(port);
}

module.exports = { Engine };
