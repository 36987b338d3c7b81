// The states of SGLang that pypi/record.js captures.
'use strict';

const { begin } = require('../capture.js');
const { LONG_STREAMS, TEXT, unanswered, writing } = require('../pypi/steps.js');

const ADMIN_KEY = 'secret';

/** @type {import('../pypi/record.js').Run} */
const RUN = {
  options: { flags: ['--max-running-requests', '2', '--max-queued-requests', '2', '--admin-api-key', ADMIN_KEY] },
  states: {
    loading: {
      comment: 'It listens once the model is loaded, and then warms up.',
      async record(server, capture) {
        await server.untilHealth(503);
        capture.add(['/health'], { status: 503, body: '' });
      },
    },
    ready_cpu: {
      comment: 'SmolLM2-135M-Instruct, with --enable-metrics --weight-version step-400.',
      async record(server, capture) {
        // The first request starts a process that writes the page, and may get 503.
        await server.until('it has metrics', async () => (await server.ask('/metrics')).status === 200);
        await capture.ask(server, [['/health'], ['/model_info'], ['/v1/models'], ...TEXT, ['/metrics']]);
      },
    },
    busy: {
      comment: 'The same server, in the middle of one long response.',
      async record(server, capture) {
        const [stream] = await writing(server, [LONG_STREAMS[0]]);
        await server.until('the memory in use shows', async () =>
          /^sglang:token_usage\{.*\} 0\.0*[1-9]/m.test((await server.ask('/metrics')).body));
        await capture.ask(server, [['/metrics']]);
        stream.cancel();
      },
    },
    full: {
      comment: 'With --max-running-requests 2 --max-queued-requests 2, during four long requests.',
      async record(server, capture) {
        const streams = [...await writing(server, LONG_STREAMS), ...LONG_STREAMS.map((one) => begin(server, one))];
        const chunks = () => streams[0].received.body.split('data:').length;
        const before = chunks();
        await server.until('the scheduler has taken them', () => chunks() > before + 5);
        await capture.ask(server, [...TEXT, ['/health']]);
        for (const stream of streams) stream.cancel();
      },
    },
    paused: {
      comment: 'After POST /pause_generation. Status 0: no body within 5 s; /health gives 503 after 20 s.',
      async record(server, capture) {
        await server.ask('/pause_generation', {}, { authorization: `Bearer ${ADMIN_KEY}` });
        await unanswered(server, capture, TEXT);
        const start = performance.now();
        const { status } = await server.ask('/health');
        if (status !== 503 || performance.now() - start < 20000) throw new Error(`/health gave ${status}, or too soon`);
        capture.add(['/health'], { status: 0, body: '' });
      },
    },
  },
};

module.exports = { RUN, CAPTURES: 'sglang' };
