// The states of vLLM that record.js captures, with the trained model.
'use strict';

const fs = require('node:fs');
const path = require('node:path');
const { OpenAi, begin } = require('./capture.js');
const { MODEL, VllmServer, chat } = require('./servers.js');

/** @typedef {import('./capture.js').Request} Request */
/** @typedef {InstanceType<typeof VllmServer>} Server */
/** @typedef {import('./record.js').State<Server>} State */

/** @type {Request[]} */
const ABOUT = [['/health'], ['/version'], ['/v1/models']];
const TEXT = [...OpenAi.chat(), ...OpenAi.completions()];
const WORK = [...TEXT, ...OpenAi.embeddings(), ...OpenAi.rerank()];
const LONG = { max_tokens: 2000, temperature: 0, ignore_eos: true, stream: true };
/** @type {Request[]} */
const LONG_STREAMS = [['/v1/chat/completions', chat(0, LONG)], ['/v1/completions', { prompt: 'hi', ...LONG }]];
const SILENCE_MS = 5000;

/** @type {(requests: Request[]) => State['record']} */
const asks = (requests) => (server, capture) => capture.ask(server, requests);

/** @type {(...flags: string[]) => State['options']} */
const withFlags = (...flags) => () => ({ flags });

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

/** @type {State['record']} Requests that a hung server takes, and what it says of itself meanwhile. */
async function unanswered(server, capture) {
  const waiting = TEXT.map((request) => ({ request, ...begin(server, request) }));
  await server.place.bus.pass(SILENCE_MS);
  for (const { request, received, ended } of waiting) {
    const header = 'stream' in request[1] && request[1].stream ? 200 : 0;
    if (ended() || received.body || received.status !== header) throw new Error(`got ${JSON.stringify(received)}`);
    capture.add(request, { status: 0, body: '' });
  }
  await capture.ask(server, [['/health'], ['/v1/models'], ['/metrics']]);
}
const SILENCE = 'Status 0 stands for no end: a stream gets the header of a 200 at once, the other requests nothing.';

/** @type {State['options']} A copy of the model whose last norm is NaN: in any float type, all bits set. */
function withNan(folder) {
  const model = path.join(folder, 'damaged');
  fs.cpSync(VllmServer.model(), model, { recursive: true });
  const file = path.join(model, 'model.safetensors');
  const bytes = fs.readFileSync(file);
  const lengthBytes = 8;
  const data = lengthBytes + Number(bytes.readBigUInt64LE());
  const [from, to] = JSON.parse(bytes.toString('utf8', lengthBytes, data))['model.norm.weight'].data_offsets;
  fs.writeFileSync(file, bytes.fill(0xff, data + from, data + to));
  return { model };
}

/** @type {Request[]} */
const LOGPROBS = [
  ['/v1/completions', { prompt: 'hi', max_tokens: 3, temperature: 0, logprobs: 5 }],
  ['/v1/chat/completions', chat(3, { temperature: 0, logprobs: true, top_logprobs: 5 })],
];

/** @type {Record<string, State>} */
const STATES = {
  ready: {
    comment: 'SmolLM2-135M-Instruct. The counters are from after the four requests for text.',
    record: asks([...ABOUT, ...WORK, ['/metrics']]),
  },
  logprobs: { comment: 'Log-probabilities of SmolLM2-135M-Instruct.', record: asks(LOGPROBS) },
  busy: {
    comment: 'With --max-num-seqs 3, during five long requests.',
    options: withFlags('--max-num-seqs', '3'),
    async record(server, capture) {
      for (let i = 0; i < 5; i += 1) begin(server, LONG_STREAMS[0]);
      await server.until('three requests run and two wait', async () =>
        /requests_running\{.*\} 3\.0\n[^]*requests_waiting\{.*\} 2\.0\n/.test((await server.ask('/metrics')).body));
      await capture.ask(server, [['/health'], ['/metrics']]);
    },
  },
  uncounted: {
    comment: 'With --disable-log-stats.',
    options: withFlags('--disable-log-stats'),
    record: asks([['/metrics']]),
  },
  api_key: {
    comment: 'With --api-key, asked without the key.',
    options: withFlags('--api-key', 'secret'),
    record: asks([...ABOUT, ...WORK, ['/metrics']]),
  },
  aliases: {
    comment: 'With a second name in --served-model-name.',
    options: withFlags('--served-model-name', MODEL, 'assistant'),
    record: asks([...ABOUT, ...OpenAi.chat('assistant')]),
  },
  embeddings: {
    comment: 'With --runner pooling --convert embed.',
    options: withFlags('--runner', 'pooling', '--convert', 'embed'),
    record: asks([...ABOUT, ...WORK]),
  },
  nan: {
    comment: 'NaN in the weights. It then writes token 0, which has no text in this model.',
    options: withNan,
    record: asks([['/health'], ...TEXT]),
  },
  hung: {
    comment: `SIGSTOP of EngineCore in the middle of one response; four more requests follow.\n# ${SILENCE}`,
    async record(server, capture) {
      await writing(server, [LONG_STREAMS[0]]);
      await server.hang();
      await unanswered(server, capture);
    },
  },
  hung_idle: {
    comment: `SIGSTOP of EngineCore after a response has ended; four requests follow.\n# ${SILENCE}`,
    async record(server, capture) {
      await server.ask(...TEXT[0]);
      await server.hang();
      await unanswered(server, capture);
    },
  },
  sleeping: {
    comment: 'After POST /sleep, which needs VLLM_SERVER_DEV_MODE=1. On a CPU no memory is freed.',
    options: () => ({ env: ['VLLM_SERVER_DEV_MODE=1'] }),
    record: (server, capture) =>
      capture.ask(server, [['/sleep', {}], ['/is_sleeping'], ['/health'], ['/metrics']]),
  },
  breaks: {
    comment: 'SIGKILL of EngineCore in the middle of two streams, with VLLM_KEEP_ALIVE_ON_ENGINE_DEATH=1.',
    options: () => ({ env: ['VLLM_KEEP_ALIVE_ON_ENGINE_DEATH=1'] }),
    async record(server, capture) {
      const streams = await writing(server, LONG_STREAMS);
      process.kill(server.engineCore(), 'SIGKILL');
      await server.until('the streams have ended', () => streams.every((one) => one.ended()));
      streams.forEach(({ received }, index) => capture.add(LONG_STREAMS[index], received));
    },
  },
  dead: {
    comment: 'After SIGKILL of EngineCore. Without VLLM_KEEP_ALIVE_ON_ENGINE_DEATH=1 it exits within seconds.',
    options: () => ({ env: ['VLLM_KEEP_ALIVE_ON_ENGINE_DEATH=1'] }),
    async record(server, capture) {
      process.kill(server.engineCore(), 'SIGKILL');
      await server.until('/health fails', async () => (await server.ask('/health')).status !== 200);
      await capture.ask(server, [...ABOUT, ...TEXT]);
    },
  },
};

module.exports = { STATES };
