// The states of the newest vLLM that pypi/record.js captures.
'use strict';

const { begin } = require('../capture.js');
const { LONG_STREAMS, TEXT, unanswered, writing } = require('../pypi/steps.js');

/** @type {import('../pypi/record.js').Run} */
const RUN = {
  options: { flags: ['--max-num-seqs', '2', '--max-num-queued-reqs', '5'], env: ['VLLM_KEEP_ALIVE_ON_ENGINE_DEATH=1'] },
  states: {
    ready: {
      comment: 'SmolLM2-135M-Instruct. The counters are from after the four requests for text.',
      record: (server, capture) => capture.ask(server, [['/health'], ['/version'], ['/v1/models'], ...TEXT, ['/metrics']]),
    },
    sleeping: {
      comment: 'After POST /sleep, which needs VLLM_SERVER_DEV_MODE=1. Status 0: no body within 5 s.',
      async record(server, capture) {
        await capture.ask(server, [['/sleep', {}], ['/is_sleeping'], ['/health'], ['/metrics']]);
        await unanswered(server, capture, TEXT);
        await server.ask('/wake_up', {});
      },
    },
    full: {
      comment: 'With --max-num-seqs 2 --max-num-queued-reqs 5, during five long requests.',
      async record(server, capture) {
        await server.ask(...TEXT[3]); // the requests of the last state have ended by then
        const streams = Array.from({ length: 5 }, () => begin(server, LONG_STREAMS[0]));
        await server.until('two requests run and three wait', async () =>
          /requests_running\{.*\} 2\.0\n[^]*requests_waiting\{.*\} 3\.0\n/.test((await server.ask('/metrics')).body));
        await capture.ask(server, [['/health'], ['/metrics'], ...TEXT]);
        for (const stream of streams) stream.cancel();
      },
    },
    hung_idle: {
      comment: 'SIGSTOP of an idle EngineCore; four requests follow. Status 0: no body within 5 s.',
      async record(server, capture) {
        await server.until('no request runs', async () =>
          /requests_running\{.*\} 0\.0\n/.test((await server.ask('/metrics')).body));
        process.kill(server.worker(), 'SIGSTOP');
        await unanswered(server, capture, TEXT);
        await capture.ask(server, [['/health'], ['/metrics']]);
        process.kill(server.worker(), 'SIGCONT');
      },
    },
    dead: {
      comment: 'SIGKILL of EngineCore in the middle of two streams, with VLLM_KEEP_ALIVE_ON_ENGINE_DEATH=1.',
      async record(server, capture) {
        await server.ask(...TEXT[3]);
        const streams = await writing(server, LONG_STREAMS);
        process.kill(server.worker(), 'SIGKILL');
        await server.until('the streams have ended', () => streams.every((one) => one.ended()));
        streams.forEach(({ received }, index) => capture.add(LONG_STREAMS[index], received));
        await capture.ask(server, [['/health'], ['/v1/models'], TEXT[1], TEXT[3]]);
      },
    },
  },
};

module.exports = { RUN, CAPTURES: 'vllm_newest' };
