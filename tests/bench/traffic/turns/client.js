// Sends one turn, and checks its events, its reasoning, its text and its calls.
'use strict';

const http = require('node:http');
const { sum } = require('../count.js');
const { callsIn, expect, joined } = require('./apis/common.js');
const { expectedFor } = require('./conversation.js');

const SILENCE_MS = 120000;

/**
 * @typedef {import('./model.js').Message} Message
 * @typedef {object} Result
 * @property {string} failure empty if the turn was whole and right, or was abandoned
 * @property {boolean} wrong the response broke its API's rules, or ended well with other content
 * @property {Message | null} message null unless the turn was completed
 * @property {number | null} firstToken seconds; of an abandoned turn without a token, its wait so far
 * @property {number} pause the longest wait for a token that came
 * @property {number} partialCalls whose arguments are no JSON
 * @property {number} repeatedCalls
 */

/** @param {string} text */
function isJson(text) {
  try {
    return JSON.parse(text) !== undefined;
  } catch {
    return false;
  }
}

class TurnReading {
  /** @type {import('./apis/common.js').Seen} */
  seen = { blocks: [], finish: '', ended: false };
  #rest = '';
  #broken = '';

  /** @param {import('./apis/common.js').Used} api */
  constructor(api) {
    this.read = api.readerOf(this.seen);
  }

  /** @param {string} piece of the stream @returns {boolean} whether it had a token */
  take(piece) {
    const size = () => sum(this.seen.blocks, (block) => block.text.length);
    const [before, lines] = [size(), (this.#rest + piece).split('\n')];
    this.#rest = lines.pop() ?? '';
    try {
      for (const line of lines.filter((one) => !this.#broken && one.startsWith('data:'))) {
        expect(!this.seen.ended, 'two ends');
        this.read(line.slice(5).trim());
      }
    } catch (error) {
      this.#broken = error instanceof Error && error.name === 'Error' ? error.message : 'malformed event';
    }
    return size() > before;
  }

  /** @param {Message} expected @param {string} [interruption] why the response did not reach its end */
  judge(expected, interruption = '') {
    const { blocks, ended, finish } = this.seen;
    const calls = callsIn(blocks);
    const message = { role: 'assistant', reasoning: joined(blocks, 'reasoning'), text: joined(blocks, 'text'), calls };
    const [got, wanted] = [calls, expected.calls ?? []].map((list) => list.map((call) => call.name + call.arguments));
    const [difference = ''] = Object.entries({
      // Reasoning that was cut may begin anew.
      'wrong reasoning': !message.reasoning.endsWith(expected.reasoning ?? ''),
      'wrong text': message.text !== expected.text,
      'wrong calls': got.join() !== wanted.join() || new Set(calls.map((call) => call.id).filter(Boolean)).size < calls.length,
      'wrong finish': finish !== (wanted.length > 0 ? 'tool_calls' : 'stop'),
    }).find(([, differs]) => differs) ?? [];
    const failure = this.#broken || interruption || (ended ? difference : 'cut');
    return {
      failure,
      wrong: !['', 'error event', 'cut', interruption].includes(failure),
      message: failure ? null : message,
      partialCalls: calls.filter((call) => !isJson(call.arguments)).length,
      repeatedCalls: Math.max(got.length - new Set(got).size, got.length - wanted.length),
    };
  }
}

/**
 * @param {http.RequestOptions} where its signal abandons the turn
 * @param {import('./apis/common.js').Used & {path: string}} api
 * @param {import('./model.js').Chat} chat
 * @returns {Promise<Result>}
 */
function sendTurn(where, api, chat) {
  const [reading, expected] = [new TurnReading(api), expectedFor(chat)];
  /** @type {{firstToken: number | null, pause: number}} */
  const times = { firstToken: null, pause: 0 };
  let tokenAt = performance.now();
  const waited = () => (performance.now() - tokenAt) / 1000;
  return new Promise((resolve) => {
    const headers = { 'content-type': 'application/json', ...where.headers };
    const call = http.request({ ...where, host: '127.0.0.1', agent: false, method: 'POST', path: api.path, headers });
    const end = (interruption = '') => {
      clearTimeout(timer);
      const abandoned = { failure: '', wrong: false, message: null, partialCalls: 0, repeatedCalls: 0, firstToken: times.firstToken ?? waited() };
      resolve({ ...times, ...(where.signal?.aborted ? abandoned : reading.judge(expected, interruption)) });
      call.destroy();
    };
    const timer = setTimeout(end, SILENCE_MS, 'silent');
    call.on('error', () => end('no response'));
    call.on('response', (response) => {
      response.on('error', () => end('cut')).on('end', end);
      if (response.statusCode !== 200) return end(`status ${response.statusCode}`);
      response.setEncoding('utf8').on('data', (piece) => {
        if (!reading.take(piece)) return;
        times.firstToken ??= waited();
        times.pause = Math.max(times.pause, waited());
        tokenAt = performance.now();
        timer.refresh();
      });
    });
    call.end(Buffer.from(JSON.stringify(api.bodyOf(chat))));
  });
}

module.exports = { TurnReading, sendTurn };
