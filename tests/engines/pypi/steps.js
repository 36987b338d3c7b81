// Steps that the states of several engines share.
'use strict';

const { OpenAi, begin } = require('../capture.js');

/** @typedef {import('../capture.js').Request} Request */
/** @typedef {InstanceType<typeof import('./server.js').PypiServer>} Server */
/** @typedef {InstanceType<typeof import('../capture.js').Capture>} Capture */

const SILENCE_MS = 5000;
const TEXT = [...OpenAi.chat(), ...OpenAi.completions()];
/** @type {Request[]} */
const LONG_STREAMS = [TEXT[0], TEXT[2]].map(([target, body]) => [target, { ...body, max_tokens: 1000, ignore_eos: true }]);

/**
 * Begins the streams, and waits until each has some text.
 * @param {Server} server
 * @param {Request[]} requests
 */
async function writing(server, requests) {
  const streams = requests.map((request) => begin(server, request));
  await server.until('each stream has text', () =>
    streams.every(({ received }) => /"(content|text)":"[^"]/.test(received.body)));
  return streams;
}

/**
 * Adds requests that get no body, with the status 0 that stands for this.
 * @param {Server} server
 * @param {Capture} capture
 * @param {Request[]} requests
 */
async function unanswered(server, capture, requests) {
  const sent = requests.map((request) => ({ request, ...begin(server, request) }));
  await server.place.bus.pass(SILENCE_MS);
  for (const { request, received, ended, cancel } of sent) {
    if (ended() || received.body) throw new Error(`${request[0]} got ${JSON.stringify(received)}`);
    capture.add(request, { status: 0, body: '' });
    cancel();
  }
}

module.exports = { LONG_STREAMS, TEXT, unanswered, writing };
