// The users: each sends one request at its time, checks every token, and never tries again.
'use strict';

const http = require('node:http');
const { MODEL, promptOf, textOf } = require('./model.js');

/** A stream's user gives up after so long without a token. A comment is no token. */
const PATIENCE = { firstTokenS: 60, pauseS: 30 };
const CHECK_MS = 250;

/**
 * @typedef {import('./workload.js').Request} Request
 * @typedef {object} Outcome
 * @property {Request} request
 * @property {number} began seconds since the start of the traffic, as is `ended`
 * @property {number} ended
 * @property {string} failure empty if the response was whole, right and in time
 * @property {number | null} firstToken seconds that a stream waited for it; null if none came
 */

/** What a response has said so far. */
class Reading {
  text = '';
  finished = false;
  error = false;
  #rest = '';

  /** @param {string} json a whole response, or an event's data */
  take(json) {
    try {
      const [choice] = JSON.parse(json).choices;
      this.text += (choice?.delta ?? choice?.message)?.content ?? '';
      this.finished ||= Boolean(choice?.finish_reason);
    } catch {
      this.error = true;
    }
  }

  /** @param {string} piece of an event stream */
  takeEvents(piece) {
    const lines = (this.#rest + piece).split('\n');
    this.#rest = lines.pop() ?? '';
    for (const line of lines) if (line.startsWith('data:') && !line.startsWith('data: [DONE]')) this.take(line.slice(5));
  }

  /** @param {string} expected */
  failure(expected) {
    if (this.error) return 'error event';
    if (!this.finished) return 'cut';
    return this.text === expected ? '' : 'wrong text';
  }
}

/**
 * @param {number} port
 * @param {Request} request
 * @param {() => number} clock in seconds
 * @param {typeof PATIENCE} [patience]
 * @returns {Promise<Outcome>}
 */
function send(port, request, clock, patience = PATIENCE) {
  const { id, client, stream, output } = request;
  const prompt = promptOf(id, request.prompt, request.unfit);
  const [reading, began] = [new Reading(), clock()];
  /** @type {Outcome} */
  const outcome = { request, began, ended: began, failure: '', firstToken: null };
  let tokenAt = began;
  return new Promise((resolve) => {
    const headers = { 'content-type': 'application/json', 'x-request-id': id };
    const where = { host: '127.0.0.1', port, localAddress: `127.0.1.${1 + client}`, agent: false };
    const call = http.request({ ...where, method: 'POST', path: '/v1/chat/completions', headers });
    const end = (/** @type {string} */ failure) => {
      clearInterval(timer);
      resolve({ ...outcome, ended: clock(), failure });
      call.destroy();
    };
    const timer = setInterval(() => {
      const limit = outcome.firstToken === null ? patience.firstTokenS : patience.pauseS;
      if (stream && clock() - tokenAt > limit) end('silent');
      else if (clock() - began > request.deadline) end('late');
    }, CHECK_MS);
    call.on('error', () => end('no response'));
    call.on('response', (response) => {
      let body = '';
      response.on('error', () => end('cut'));
      if (response.statusCode !== 200) return end(`status ${response.statusCode}`);
      response.setEncoding('utf8').on('data', (piece) => {
        if (!stream) return void (body += piece);
        const before = reading.text.length;
        reading.takeEvents(piece);
        if (reading.text.length === before) return;
        tokenAt = clock();
        outcome.firstToken ??= tokenAt - began;
      });
      response.on('end', () => {
        if (!stream) reading.take(body);
        end(reading.failure(textOf(prompt, output)));
      });
    });
    call.end(JSON.stringify({ model: MODEL, messages: [{ role: 'user', content: prompt }], max_tokens: output, stream }));
  });
}

module.exports = { send };
