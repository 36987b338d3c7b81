// The emulated engine: the HTTP API and the faults of vLLM 0.10, around the scheduler of batcher.js. It uses no CPU
// without requests, and no file outside this folder.
//
// As a program: node engine.js PORT [OPTION[=VALUE]]...   POST /fault with a JSON string calls setFault(), GET /release
// calls release(), and with the option `drains` SIGTERM lets the running responses finish.
'use strict';

const { randomUUID } = require('node:crypto');
const { once } = require('node:events');
const fs = require('node:fs');
const http = require('node:http');
const https = require('node:https');
const { Batcher } = require('./batcher.js');
const { CONTEXT_TOKENS, HELD_TOKENS, HOLD, MODEL, UNFIT, generate, readPrompt, recite, tokensIn, tokensWritten } = require('./model.js');

const ENGINE_PROGRAM = __filename;
const TOKENS_DEFAULT = 16;
const SLOW_FACTOR = 15;
const COMMENT_EVERY_MS = 1000;
const EXIT_AFTER_MS = 2000; // from the engine's death
const CATCH_UP_MS = 200; // a late timer shortens the next steps, so the machine's load changes no speed
const STALL_AFTER_TOKENS = 2;
const TICK_MS = 10;
const UNLIMITED = { prefill: Infinity, chunk: CONTEXT_TOKENS, slots: Infinity, kv: Infinity };
/** If a chat's first message ends with `slowly`, its response has a GPU's pace, and llama.cpp's counts of tokens. */
const SLOWLY = { firstMs: 150, tokenMs: 65, timings: { cache_n: 1500, prompt_n: 500 } };
const BACKLOG = 2048;
const ENGINE_DEAD = 'EngineCore encountered an issue. See stack trace (above) for the root cause.';
const DONE = 'data: [DONE]\n\n';

const FAULTS = {
  kill: 'nothing listens, and every connection ends',
  dead: 'every request and /health get an error, and then the port closes',
  hang: "no token comes. A stream's header still does, and the gauges keep their values",
  keepalive: 'a hang in which streams get comments',
  stall: 'streams stop after two tokens',
  slow: 'tokens take 15 times as long',
  busy: '/health does not respond',
  unhealthy: '/health and completions get 500',
  errors: 'completions get 500',
  not_found: 'completions get 404',
  truncated: 'the connection closes in the middle of each response',
  garbage: 'every token is "!"',
  damaged: 'the text is the same, but its log-probabilities differ',
  other_model: 'it lists another model',
};

/**
 * @typedef {object} Options
 * @property {string} [name] is in each response's ID, and in its header x-served-by
 * @property {string} [host]
 * @property {number} [port]
 * @property {number} [tokenMs] the time of a token, at any load
 * @property {import('./batcher.js').Machine} [machine] a GPU's limits, in the place of `tokenMs`
 * @property {number} [speed] a factor
 * @property {number} [streamInterval] tokens in an event, as with vLLM's `--stream-interval`; the first is sent at once
 * @property {boolean} [generic] a server that Fettle does not recognise. It has only chats, no metrics, and recites
 * @property {boolean} [recites] every response is the TEXT of model.js
 * @property {boolean} [batches] false: the metrics show no KV cache, by which Fettle knows an engine with many slots
 * @property {string} [model]
 * @property {string} [key] the API key that it demands
 * @property {{key: Buffer, cert: Buffer}} [tls]
 * @property {boolean} [logs] prints `took ID` with the x-request-id of each completion
 * @property {Fault} [fault]
 *
 * @typedef {{request: http.IncomingMessage, body: string, response: http.ServerResponse, respond: Function}} Call
 * @typedef {keyof typeof FAULTS | ''} Fault
 * @typedef {import('./batcher.js').Job & {response: http.ServerResponse, user: string, stream: boolean, send: () => unknown}} Running
 *   `user`: the number of a user's request; empty for a probe. `send` is called for each token
 * @typedef {Running & {id: string, model: string, chat: boolean, logprobs: boolean, holds: boolean, slowly: boolean,
 *   finish: string, write: () => string, tokens: string[]}} Job
 */

/** @type {(code: number, message: string) => object} */
const errorOf = (code, message) => ({
  error: { message, type: code === 500 ? 'InternalServerError' : 'BadRequestError', param: null, code },
});
/** @type {(value: object) => string} */
const eventOf = (value) => `data: ${JSON.stringify(value)}\n\n`;

/** @type {(response: http.ServerResponse, status: number, body: object | string) => void} */
function reply(response, status, body) {
  const [type, text] = typeof body === 'string' ? ['text/plain', body] : ['application/json', JSON.stringify(body)];
  response.writeHead(status, { 'content-type': type, 'content-length': Buffer.byteLength(text) }).end(text);
}

/** @type {(job: Job, choice: object, last: boolean) => object} */
const completionOf = ({ id, model, chat, stream, finish, slowly, output }, choice, last) => ({
  id: `${chat ? 'chat' : ''}cmpl-${id}`,
  object: chat ? `chat.completion${stream ? '.chunk' : ''}` : 'text_completion',
  created: 1766300000,
  model,
  choices: [{ index: 0, logprobs: null, ...choice, finish_reason: last ? finish : null }],
  timings: slowly && last ? { ...SLOWLY.timings, predicted_n: output } : undefined,
});

/** @param {Job} job @param {number} certainty the probability of each token */
function wholeResponse(job, certainty) {
  const { chat, tokens, prompt, output } = job;
  const text = tokens.join('');
  const candidates = (one) => ({ [one]: Math.log(certainty), ' and': Math.log(1 - certainty) });
  const logprobs = job.logprobs ? { tokens, top_logprobs: tokens.map(candidates) } : null;
  return {
    ...completionOf(job, chat ? { message: { role: 'assistant', content: text } } : { text, logprobs }, true),
    usage: { prompt_tokens: prompt, total_tokens: prompt + output, completion_tokens: output },
  };
}

/**
 * The prompt, and the beginning of the response that the request supplies. As in vLLM, a last message of the
 * assistant is such a beginning only with `continue_final_message`. A generic server needs no flag.
 * @type {(asked: any, chat: boolean, generic: boolean) => {text: string, prefix: string}}
 */
function contextOf(asked, chat, generic) {
  if (!chat) return { text: String(asked.prompt), prefix: '' };
  const texts = asked.messages.map((/** @type {{content: string}} */ one) => String(one.content));
  const continues = generic ? asked.messages.at(-1).role === 'assistant' : asked.continue_final_message;
  if (!continues) return { text: texts.join('\n'), prefix: '' };
  if (!generic && asked.add_generation_prompt !== false) throw new Error('continue_final_message needs add_generation_prompt: false');
  return { text: texts.slice(0, -1).join('\n'), prefix: texts.at(-1) };
}

class Engine {
  /** Serves each request. A test may wrap it, and respond to some calls itself. @type {(call: Call) => unknown} */
  script = ({ request, body, response }) => this.handle(request, body, response);
  /** Is called before each completion. @type {(prompt: string) => void} */
  onPrompt = () => {};
  /** @type {Set<string>} the number of each user's request that arrived */
  received = new Set();
  /** @type {NodeJS.Timeout | undefined} */
  #stepTimer;
  /** @type {NodeJS.Timeout | undefined} */
  #faultTimer;

  /** @param {Options} [options] */
  constructor({
    name = '', host = '127.0.0.1', port = 0, tokenMs = 0, machine, speed = 1, streamInterval = 1, generic = false,
    recites = generic, batches = true, model = generic ? 'reciter' : MODEL, key, tls, logs = false, fault = '',
  } = {}) {
    Object.assign(this, { name, host, port, speed, streamInterval, generic, recites, batches, model, key, logs });
    /** If not 0, steps end only at its multiples, so that the engines of a process wake together. The speed stays. */
    this.tickMs = machine ? 0 : TICK_MS;
    this.batcher = new Batcher(machine ?? { ...UNLIMITED, step: tokenMs / 1000 });
    this.http = (tls ? https : http).createServer({ ...tls }, (request, response) => {
      let body = '';
      request.setEncoding('utf8').on('data', (text) => (body += text));
      request.on('end', () => this.script({ request, body, response, respond: (status, content = {}) => reply(response, status, content) }));
    });
    if (!machine) this.http.keepAliveTimeout = 0; // no test's request races with the end of an idle connection
    this.setFault(fault);
  }

  async start(port = this.port) {
    this.port = port;
    await once(this.http.listen(port, this.host, BACKLOG), 'listening');
  }

  /** As a killed process. It can start again. */
  stop() {
    this.#stopSteps();
    clearTimeout(this.#faultTimer);
    for (const job of this.jobs) this.batcher.remove(job);
    this.http.close();
    this.http.closeAllConnections();
  }

  /** The requests that run or wait. */
  get jobs() {
    return /** @type {Running[]} */ ([...this.batcher.running, ...this.batcher.waiting]);
  }

  /** The responses that wait for release(). */
  get held() {
    return this.jobs.filter((job) => job.holds && job.paused);
  }

  release() {
    for (const job of this.held) this.#resume(job);
  }

  /** @param {Fault} fault replaces the last one; '' is none */
  setFault(fault) {
    if (fault && !FAULTS[fault]) throw new Error(`the engine has no fault '${fault}': use one of ${Object.keys(FAULTS).join(', ')}`);
    if (this.fault === 'stall') for (const job of this.jobs) job.paused = false;
    this.fault = fault;
    clearTimeout(this.#faultTimer);
    if (this.#stands) this.#stopSteps();
    this.#wake();
    if (fault === 'kill') this.stop();
    if (fault === 'keepalive') {
      const comment = () => this.jobs.forEach((job) => job.stream && job.response.write(':\n\n'));
      this.#faultTimer = setInterval(comment, COMMENT_EVERY_MS);
    }
    if (fault === 'dead') {
      const error = errorOf(500, ENGINE_DEAD);
      for (const { stream, response } of this.jobs) {
        if (stream) response.end(eventOf(error) + DONE);
        else reply(response, 500, error);
      }
      this.#faultTimer = setTimeout(() => this.stop(), EXIT_AFTER_MS);
    }
  }

  get #stands() {
    return ['kill', 'dead', 'hang', 'keepalive'].includes(this.fault);
  }

  /** @type {Engine['post']} */
  handle(request, body, response) {
    const { url, method, headers } = request;
    if (this.name) response.setHeader('x-served-by', this.name);
    if (url === '/fault') return response.end(() => this.setFault(JSON.parse(body)));
    if (url === '/release') return response.end(() => this.release());
    if (this.key && url !== '/health' && headers.authorization !== `Bearer ${this.key}`) return reply(response, 401, { error: 'Unauthorized' });
    return method === 'POST' ? this.post(request, body, response) : this.get(request, response);
  }

  /** @param {http.IncomingMessage} request @param {http.ServerResponse} response */
  get({ url }, response) {
    const { fault, generic } = this;
    if (url.split('?')[0] === '/health') return fault === 'busy' || reply(response, ['dead', 'unhealthy'].includes(fault) ? 500 : 200, '');
    if (url === '/v1/models') {
      const id = fault === 'other_model' ? 'another' : this.model;
      const model = generic ? { id } : { id, object: 'model', owned_by: 'vllm', root: id, max_model_len: CONTEXT_TOKENS };
      return reply(response, 200, { object: 'list', data: [model] });
    }
    if (url !== '/metrics' || generic) return reply(response, 404, { detail: 'Not Found' });
    const { iterations, running, waiting, kv } = this.batcher.gauges;
    const series = Object.entries({
      iteration_tokens_total_count: iterations,
      num_requests_running: running,
      num_requests_waiting: waiting,
      ...(this.batches && { kv_cache_usage_perc: kv }),
      mm_cache_queries_total: 0, // of newer versions: no request has had a picture
    });
    reply(response, 200, series.map(([name, value]) => `vllm:${name}{engine="0",model_name="${this.model}"} ${value}\n`).join(''));
  }

  /** @param {http.IncomingMessage} request @param {string} body @param {http.ServerResponse} response */
  post({ url, headers }, body, response) {
    const chat = url === '/v1/chat/completions';
    if (!chat && (url !== '/v1/completions' || this.generic)) return reply(response, 404, { detail: 'Not Found' });
    let asked, text, prefix;
    try {
      asked = JSON.parse(body);
      ({ text, prefix } = contextOf(asked, chat, this.generic));
    } catch (error) {
      return reply(response, 400, errorOf(400, `the body is not a request for a completion: ${error}`));
    }
    if (this.logs) fs.writeSync(1, `took ${headers['x-request-id']}\n`);
    this.onPrompt(text);
    const user = readPrompt(text).id;
    this.received.add(user);
    // There is no prefix cache, so a request that moves here is read in full, with its text so far.
    const prompt = tokensIn(text) + tokensWritten(prefix);
    const { left, write } = (this.recites ? recite : generate)(text, prefix);
    const output = Math.min(Math.max(1, left), asked.max_tokens ?? (left < Infinity ? Infinity : TOKENS_DEFAULT));
    if (!Number.isInteger(output) || output < 1 || prompt + output > CONTEXT_TOKENS) {
      return reply(response, 400, errorOf(400, `This model's maximum context length is ${CONTEXT_TOKENS} tokens.`));
    }
    if (this.fault === 'dead') return reply(response, 500, errorOf(500, ENGINE_DEAD));
    if (this.fault === 'not_found') return reply(response, 404, errorOf(404, 'no such model'));
    if (['errors', 'unhealthy'].includes(this.fault) || text.startsWith(UNFIT)) return reply(response, 500, errorOf(500, 'internal error'));
    /** @type {Job} */
    const job = {
      prompt, output, read: 0, made: 0, tokens: [], response, user, chat, model: this.model,
      id: `${this.name && `${this.name}-`}${randomUUID().replaceAll('-', '')}`,
      stream: Boolean(asked.stream),
      logprobs: Boolean(asked.logprobs),
      holds: text === HOLD && !prefix,
      slowly: chat && String(asked.messages[0]?.content).endsWith('slowly'),
      finish: output < left ? 'length' : 'stop',
      write: left > 0 ? write : () => '',
      send: () => this.#send(job),
    };
    if (job.stream) response.writeHead(200, { 'content-type': 'text/event-stream; charset=utf-8' }).flushHeaders();
    if (job.slowly) this.#pause(job, SLOWLY.firstMs * (1 + 2 * Math.random() ** 3));
    this.enqueue(job);
  }

  /** @param {Running} job */
  enqueue(job) {
    job.response.on('close', () => {
      this.batcher.remove(job);
      this.#wake();
    });
    this.batcher.waiting.add(job);
    this.#wake();
  }

  #pause(job, durationMs) {
    job.paused = true;
    setTimeout(() => this.#resume(job), durationMs);
  }

  #resume(job) {
    job.paused = false;
    this.#wake();
  }

  #wake() {
    if (!this.#stepTimer && !this.#stands) this.#step(performance.now());
  }

  #stopSteps() {
    clearTimeout(this.#stepTimer);
    this.#stepTimer = undefined;
  }

  /** @param {number} from when the step begins */
  #step(from) {
    const step = this.batcher.plan();
    this.#stepTimer = undefined;
    if (!step) return this.batcher.updateGauges();
    const until = from + (1000 * step.seconds * (this.fault === 'slow' ? SLOW_FACTOR : 1)) / this.speed;
    const finish = () => {
      for (const job of this.batcher.finish(step)) /** @type {Running} */ (job).send();
      this.#step(Math.max(until, performance.now() - CATCH_UP_MS));
    };
    if (this.tickMs && until <= performance.now()) return finish();
    const due = this.tickMs ? Math.ceil(until / this.tickMs) * this.tickMs : until;
    this.#stepTimer = setTimeout(finish, Math.max(1, due - performance.now()));
  }

  /** Sends or keeps the job's newest token. @param {Job} job */
  #send(job) {
    job.tokens.push(this.fault === 'garbage' ? '!' : job.write());
    const last = job.made === job.output;
    if (this.fault === 'truncated' && 2 * job.made > job.output) {
      job.paused = true;
      if (!job.stream) job.response.write('{"id":');
      return process.nextTick(() => job.response.socket?.end()); // after the writes of this tick
    }
    job.paused = (job.holds && job.made === HELD_TOKENS) || (this.fault === 'stall' && job.stream && job.made >= STALL_AFTER_TOKENS);
    if (job.slowly && !last) this.#pause(job, SLOWLY.tokenMs);
    if (!job.stream) return last && reply(job.response, 200, wholeResponse(job, this.fault === 'damaged' ? 0.6 : 0.9));
    if (!last && job.made > 1 && job.tokens.length < this.streamInterval) return;
    const text = job.tokens.splice(0).join('');
    const role = job.chat && job.made === 1 ? eventOf(completionOf(job, { delta: { role: 'assistant', content: '' } }, false)) : '';
    const events = role + eventOf(completionOf(job, job.chat ? { delta: { content: text } } : { text }, last));
    if (last) job.response.end(events + DONE);
    else job.response.write(events);
  }
}

/** The command that runs an engine as a program. @param {Options & {drains?: boolean}} options */
const engineCommand = ({ port, ...options }) =>
  [process.execPath, ENGINE_PROGRAM, String(port), ...Object.entries(options).map(([name, value]) => `${name}=${value}`)];

function main([port, ...words]) {
  const valueOf = (text = 'true') => (/^(true|false|\d+)$/.test(text) ? JSON.parse(text) : text);
  const options = Object.fromEntries(words.map((word) => word.split('=')).map(([name, text]) => [name, valueOf(text)]));
  const engine = new Engine(options);
  engine.start(Number(port));
  if (!options.drains) return;
  // The port closes right after the loop has accepted what waited there, so that no connection is lost in its queue.
  process.on('SIGTERM', () => setImmediate(() => {
    engine.http.close(() => process.exit(0));
    setInterval(() => engine.jobs.length === 0 && engine.http.closeIdleConnections(), TICK_MS);
  }));
}

if (require.main === module) main(process.argv.slice(2));

module.exports = { DONE, ENGINE_PROGRAM, Engine, engineCommand, errorOf, reply };
