// The states of Triton that pypi/record.js captures.
'use strict';

const { request } = require('../../support/js/http.js');
const { TOKENS, begin } = require('../capture.js');
const { MODEL } = require('../servers.js');

/** @typedef {import('../capture.js').Request} Request */

/** @type {(tokens: number) => Request} */
const generate = (tokens) => [`/v2/models/${MODEL}/generate`, { text_input: 'hi', max_tokens: tokens, temperature: 0 }];
/** @type {Request[]} */
const HEALTH = [['/v2/health/live'], ['/v2/health/ready'], [`/v2/models/${MODEL}/ready`]];
const LONG_TOKENS = 100;

/** @type {(server: {metricsPort: number}) => Promise<{status: number, body: string}>} */
const metrics = (server) => request({ port: server.metricsPort, path: '/metrics', timeoutMs: 30000 });

/** @type {import('../pypi/record.js').Run} */
const RUN = {
  options: { config: 'dynamic_batching {default_queue_policy {max_queue_size: 2}}' },
  states: {
    ready: {
      comment: 'SmolLM2-135M-Instruct in the Python backend. /metrics is from the metrics port.',
      async record(server, capture) {
        await capture.ask(server, [...HEALTH, ['/v2/models/another/ready'], generate(TOKENS)]);
        capture.add(['/metrics'], await metrics(server));
      },
    },
    full: {
      comment: 'With max_queue_size 2, while one long request runs and two wait.',
      async record(server, capture) {
        /** @type {ReturnType<typeof begin>[]} */
        const sent = [];
        for (const tokens of [LONG_TOKENS, 1, 1]) {
          sent.push(begin(server, generate(tokens)));
          await server.place.bus.pass(500);
        }
        await capture.ask(server, [...HEALTH, generate(TOKENS)]);
        await server.until('the requests have ended', () => sent.every((one) => one.ended()));
      },
    },
    dead: {
      comment: "After SIGKILL of the model's process, and one request.",
      async record(server, capture) {
        process.kill(server.worker(), 'SIGKILL');
        await server.ask(...generate(TOKENS));
        await capture.ask(server, [...HEALTH, generate(TOKENS)]);
      },
    },
  },
};

module.exports = { RUN, CAPTURES: 'triton_python' };
