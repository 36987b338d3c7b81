// An emulated vLLM 0.10: its HTTP API and its faults, around the scheduler of batcher.js.
'use strict';

const { randomUUID } = require('node:crypto');
const { once } = require('node:events');
const http = require('node:http');
const { Batcher } = require('./batcher.js');
const { CONTEXT_TOKENS, MODEL, UNFIT, readPrompt, tokensIn, tokensWritten, writerOf } = require('./model.js');

const TOKENS_DEFAULT = 16;
const SLOW_FACTOR = 15;
const COMMENT_EVERY_MS = 1000;
const EXIT_AFTER_MS = 2000; // from the engine's death
const CATCH_UP_MS = 200; // a late timer shortens the next steps, so the machine's load changes no speed
const BACKLOG = 2048;
const ENGINE_DEAD = 'EngineCore encountered an issue. See stack trace (above) for the root cause.';
const DONE = 'data: [DONE]\n\n';

/**
 * @typedef {'kill' | 'dead' | 'hang' | 'keepalive' | 'slow' | 'garbage' | 'errors'} Fault
 * @typedef {import('./batcher.js').Job & {response: http.ServerResponse, user: string, stream: boolean, send: () => unknown}} Running
 *   `user`: the number of a user's request; empty for a probe. `send` is called for each token
 * @typedef {Running & {id: string, chat: boolean, logprobs: boolean, finish: string, write: () => string, tokens: string[]}} Job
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
const completionOf = ({ id, chat, stream, finish }, choice, last) => ({
  id: `${chat ? 'chat' : ''}cmpl-${id}`,
  object: chat ? `chat.completion${stream ? '.chunk' : ''}` : 'text_completion',
  created: 1766300000,
  model: MODEL,
  choices: [{ index: 0, logprobs: null, ...choice, finish_reason: last ? finish : null }],
});

/** @param {Job} job */
function wholeResponse(job) {
  const { chat, tokens, prompt, output } = job;
  const text = tokens.join('');
  const logprobs = job.logprobs ? { tokens, top_logprobs: tokens.map((one) => ({ [one]: -0.1, ' and': -2.5 })) } : null;
  return {
    ...completionOf(job, chat ? { message: { role: 'assistant', content: text } } : { text, logprobs }, true),
    usage: { prompt_tokens: prompt, total_tokens: prompt + output, completion_tokens: output },
  };
}

/**
 * The prompt, and the beginning of the response that the request supplies. As in vLLM, a last message of the
 * assistant is such a beginning only with `continue_final_message`. Otherwise a new response follows it.
 * @type {(asked: any, chat: boolean) => {text: string, prefix: string}}
 */
function contextOf(asked, chat) {
  if (!chat) return { text: String(asked.prompt), prefix: '' };
  const texts = asked.messages.map((/** @type {{content: string}} */ one) => String(one.content));
  if (!asked.continue_final_message) return { text: texts.join('\n'), prefix: '' };
  if (asked.add_generation_prompt !== false) throw new Error('continue_final_message needs add_generation_prompt: false');
  return { text: texts.slice(0, -1).join('\n'), prefix: texts.at(-1) };
}

class Server {
  port = 0;
  /** If not 0, steps end only at its multiples, so that the servers of a process wake together. The speed stays. */
  tickMs = 0;
  /** @type {Fault | null} */
  fault = null;
  /** @type {Set<string>} the number of each user's request that arrived */
  received = new Set();
  /** @type {NodeJS.Timeout | undefined} */
  #stepTimer;
  /** @type {NodeJS.Timeout | undefined} */
  #faultTimer;

  /**
   * @param {import('./batcher.js').Machine} machine
   * @param {number} [speed]
   * @param {number} [streamInterval] tokens in an event, as with vLLM's `--stream-interval`; the first is sent at once
   */
  constructor(machine, speed = 1, streamInterval = 1) {
    this.streamInterval = streamInterval;
    this.batcher = new Batcher(machine);
    this.speed = speed;
    this.http = http.createServer((request, response) => {
      let body = '';
      request.setEncoding('utf8').on('data', (text) => (body += text));
      request.on('end', () => (request.method === 'POST' ? this.post(request, body, response) : this.get(request, response)));
    });
  }

  /** @param {number} port */
  async listen(port) {
    this.port = port;
    await once(this.http.listen(port, '127.0.0.1', BACKLOG), 'listening');
  }

  close() {
    clearTimeout(this.#stepTimer);
    clearTimeout(this.#faultTimer);
    this.http.close();
    this.http.closeAllConnections();
  }

  /** The requests that run or wait. */
  get jobs() {
    return /** @type {Running[]} */ ([...this.batcher.running, ...this.batcher.waiting]);
  }

  /** A fault never ends. @param {Fault} fault */
  fail(fault) {
    this.fault = fault;
    if (this.#stands) clearTimeout(this.#stepTimer);
    if (fault === 'kill') this.close();
    if (fault === 'slow') this.speed /= SLOW_FACTOR;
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
      this.#faultTimer = setTimeout(() => this.close(), EXIT_AFTER_MS);
    }
  }

  get #stands() {
    return ['kill', 'dead', 'hang', 'keepalive'].includes(this.fault ?? '');
  }

  /** @param {http.IncomingMessage} request @param {http.ServerResponse} response */
  get({ url }, response) {
    if (url === '/health') return reply(response, this.fault === 'dead' ? 500 : 200, '');
    if (url === '/v1/models') {
      const model = { id: MODEL, object: 'model', owned_by: 'vllm', root: MODEL, max_model_len: CONTEXT_TOKENS };
      return reply(response, 200, { object: 'list', data: [model] });
    }
    if (url !== '/metrics') return reply(response, 404, { detail: 'Not Found' });
    const { iterations, running, waiting, kv } = this.batcher.gauges;
    const series = Object.entries({
      iteration_tokens_total_count: iterations,
      num_requests_running: running,
      num_requests_waiting: waiting,
      kv_cache_usage_perc: kv,
      mm_cache_queries_total: 0, // of newer versions: no request has had a picture
    });
    reply(response, 200, series.map(([name, value]) => `vllm:${name}{engine="0",model_name="${MODEL}"} ${value}\n`).join(''));
  }

  /** @param {http.IncomingMessage} request @param {string} body @param {http.ServerResponse} response */
  post({ url }, body, response) {
    const chat = url === '/v1/chat/completions';
    if (!chat && url !== '/v1/completions') return reply(response, 404, { detail: 'Not Found' });
    let asked, text, prefix;
    try {
      asked = JSON.parse(body);
      ({ text, prefix } = contextOf(asked, chat));
    } catch (error) {
      return reply(response, 400, errorOf(400, `the body is not a request for a completion: ${error}`));
    }
    const { id: user, output: whole } = readPrompt(text);
    this.received.add(user);
    // There is no prefix cache, so a request that moves here is read in full, with its text so far.
    const written = tokensWritten(prefix);
    const [prompt, left] = [tokensIn(text) + written, whole - written];
    const output = Math.min(Math.max(1, left), asked.max_tokens ?? (user ? Infinity : TOKENS_DEFAULT));
    if (!Number.isInteger(output) || output < 1 || prompt + output > CONTEXT_TOKENS) {
      return reply(response, 400, errorOf(400, `This model's maximum context length is ${CONTEXT_TOKENS} tokens.`));
    }
    if (this.fault === 'dead') return reply(response, 500, errorOf(500, ENGINE_DEAD));
    if (this.fault === 'errors' || text.startsWith(UNFIT)) return reply(response, 500, errorOf(500, 'internal error'));
    const [stream, logprobs] = [Boolean(asked.stream), Boolean(asked.logprobs)];
    const [id, finish] = [randomUUID().replaceAll('-', ''), output < left ? 'length' : 'stop'];
    const write = left > 0 ? writerOf(text, prefix) : () => '';
    /** @type {Job} */
    const job = { prompt, output, read: 0, made: 0, response, id, user, chat, stream, logprobs, finish, write, tokens: [], send: () => this.#send(job) };
    if (stream) response.writeHead(200, { 'content-type': 'text/event-stream; charset=utf-8' }).flushHeaders();
    this.enqueue(job);
  }

  /** @param {Running} job */
  enqueue(job) {
    job.response.on('close', () => this.batcher.remove(job));
    this.batcher.waiting.add(job);
    if (!this.#stepTimer && !this.#stands) this.#step(performance.now());
  }

  /** @param {number} from when the step begins */
  #step(from) {
    const step = this.batcher.plan();
    this.#stepTimer = undefined;
    if (!step) return;
    const until = from + (1000 * step.seconds) / this.speed;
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
    if (!job.stream) return last && reply(job.response, 200, wholeResponse(job));
    if (!last && job.made > 1 && job.tokens.length < this.streamInterval) return;
    const text = job.tokens.splice(0).join('');
    const role = job.chat && job.made === 1 ? eventOf(completionOf(job, { delta: { role: 'assistant', content: '' } }, false)) : '';
    const events = role + eventOf(completionOf(job, job.chat ? { delta: { content: text } } : { text }, last));
    if (last) job.response.end(events + DONE);
    else job.response.write(events);
  }
}

module.exports = { Server, errorOf, reply };
