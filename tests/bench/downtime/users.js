// The users of one host. They check the whole text of each response, and never retry.
'use strict';

const http = require('node:http');
const device = require('./device.js');
const { TOKENS_MIN } = require('./draws.js');

const PATIENCE_SECONDS = 60;
const TOOLS = [{ type: 'function', function: { name: 'edit', description: 'edits', parameters: { type: 'object', properties: {} } } }];

/**
 * @typedef {object} Question
 * @property {number} [tokens] of the response
 * @property {number} [prompt] its tokens
 * @property {boolean} [stream] a stream also has tools, as an agent's does
 * @property {boolean} [waits] the client never gives up
 * @property {boolean} [counts] false for a request that only measures
 * @property {string} [address] IP:PORT
 * @property {() => void} [onText] called for each event of a stream that has text
 *
 * @typedef {object} Request
 * @property {number} sent
 * @property {boolean} waits
 * @property {boolean} counts
 * @property {'open' | 'right' | 'nonsense' | 'failed'} result
 * @property {number} [ended]
 * @property {number} [loads] of the device, at the end
 * @property {string} [why] it is not right
 */

/** @returns {number} the seconds of the monotonic clock, which systemd uses too */
const now = () => Number(process.hrtime.bigint()) / 1e9;

/** @type {(body: string, stream: boolean, expected: string) => Request['result']} */
function resultOf(body, stream, expected) {
  try {
    const events = stream ? body.match(/(?<=^data: )\{.*/gm) ?? [] : [body];
    const choices = events.flatMap((event) => JSON.parse(event).choices);
    const text = choices.map((choice) => (choice.delta ?? choice.message).content ?? '').join('').trim();
    if (text.includes('!')) return 'nonsense';
    return text === expected && choices.some((choice) => choice.finish_reason) ? 'right' : 'failed';
  } catch {
    return 'failed';
  }
}

class Users {
  /** @type {Request[]} */
  requests = [];
  /** @type {NodeJS.Timeout | undefined} */
  #timer;

  /** @param {import('./engines.js').Engine} engine @param {string} address IP:PORT */
  constructor(engine, address) {
    this.engine = engine;
    this.address = address;
  }

  /** Sends a request every `seconds`: in turn a stream whose client waits, and an unstreamed one. @param {number} seconds @param {number} tokens */
  begin(seconds, tokens) {
    let waits = false;
    this.#timer = setInterval(() => {
      waits = !waits;
      this.ask({ stream: waits, waits, tokens });
    }, 1000 * seconds);
  }

  end() {
    clearInterval(this.#timer);
  }

  /** @param {Question} question @returns {Promise<Request>} when it has ended */
  async ask({ tokens = TOKENS_MIN, prompt = 8, stream = false, waits = true, counts = true, address = this.address, onText }) {
    /** @type {Request} */
    const request = { sent: now(), waits, counts, result: 'open' };
    const content = this.engine.prompt(this.requests.push(request), prompt);
    const asked = { model: this.engine.model, messages: [{ role: 'user', content }], max_tokens: tokens, temperature: 0 };
    let body = '';
    try {
      /** @type {http.IncomingMessage} */
      const response = await new Promise((resolve, reject) => {
        const signal = waits ? undefined : AbortSignal.timeout(1000 * PATIENCE_SECONDS);
        const options = { method: 'POST', agent: false, signal, headers: { 'content-type': 'application/json' } };
        http.request(`http://${address}/v1/chat/completions`, options, resolve).on('error', reject)
          .end(JSON.stringify({ ...asked, ...(stream && { stream, tools: TOOLS }) }));
      });
      for await (const part of response.setEncoding('utf8')) {
        body += part;
        part.match(/"content":"[^"]/g)?.forEach(() => onText?.());
      }
      request.result = resultOf(body, stream, this.engine.response(content, tokens));
    } catch (error) {
      request.result = 'failed';
      body += error;
    }
    if (request.result !== 'right') request.why = body.slice(-500);
    return Object.assign(request, { ended: now(), loads: device.loads() });
  }
}

module.exports = { PATIENCE_SECONDS, Users, now, resultOf };
