// The states of llama-server that record.js captures.
'use strict';

const { execFileSync } = require('node:child_process');
const fs = require('node:fs');
const path = require('node:path');
const { OpenAi, begin } = require('./capture.js');
const { MODEL, chat } = require('./servers.js');
const { writeLayeredModel } = require('./layered_model.js');
const { writeModel } = require('./tiny_model.js');

/** @typedef {import('./capture.js').Request} Request */
/** @typedef {InstanceType<typeof import('./servers.js').LlamaServer>} Server */
/** @typedef {import('./record.js').State<Server>} State */

/** @type {Request[]} */
const ABOUT = [['/health'], ['/v1/models'], ['/props']];
const TEXT = [...OpenAi.chat(), ...OpenAi.completions()];
const WORK = [...TEXT, ...OpenAi.embeddings(), ...OpenAi.rerank()];
const REASONING_TEMPLATE = `{% for message in messages %}{{ message.role }}: \
{% if message.reasoning_content %}<think>{{ message.reasoning_content }}</think>{% endif %}\
{{ message.content }}
{% endfor %}{% if add_generation_prompt %}assistant: <think>{% endif %}`;

/** @type {(requests: Request[]) => State['record']} */
const asks = (requests) => (server, capture) => capture.ask(server, requests);

/** @type {(model: Parameters<typeof writeModel>[1], ...flags: string[]) => State['options']} */
const serves = (model, ...flags) => (folder) =>
  ({ model: writeModel(path.join(folder, `${MODEL}.gguf`), model), flags });

/** @type {State['options']} */
function router(folder) {
  const models = path.join(folder, 'models');
  fs.mkdirSync(models);
  for (const name of ['other', MODEL]) writeModel(path.join(models, `${name}.gguf`));
  return { model: null, flags: ['--models-dir', models, '--models-max', '1', '--metrics'] };
}

/** @type {Request[]} None of these makes a router load a model. */
const ABOUT_ROUTER = [...ABOUT, ['/metrics'], [`/props?model=${MODEL}&autoload=false`],
  [`/metrics?model=${MODEL}&autoload=false`], ['/metrics?model=other&autoload=false']];

/** @type {(variant: import('./layered_model.js').Variant) => State} */
const withLogprobs = (variant) => ({
  comment: `Log-probabilities of the layered model${variant.letters ? ', which writes random letters' : ''}.`,
  options: (folder) => ({ model: writeLayeredModel(path.join(folder, `${MODEL}.gguf`), variant) }),
  record: asks([
    ['/v1/completions', { prompt: 'hi', max_tokens: 3, temperature: 0, logprobs: 5 }],
    ['/v1/chat/completions', chat(3, { temperature: 0, logprobs: true, top_logprobs: 5 })],
  ]),
});

/** @type {(what: string, body: object, sign: RegExp) => State} */
const slotsDuring = (what, body, sign) => ({
  comment: `With one slot and without --metrics, during ${what}.`,
  options: serves({}, '--parallel', '1', '--ctx-size', '8192'),
  async record(server, capture) {
    begin(server, ['/v1/completions', body]);
    await server.until('the request runs', async () => sign.test((await server.ask('/slots')).body));
    await capture.ask(server, [['/slots'], ['/props'], ['/metrics']]);
  },
});

/** @type {Record<string, State>} */
const STATES = {
  logprobs: withLogprobs({}),
  logprobs_damaged: withLogprobs({ letters: true }),
  ready: {
    comment: 'A chat model, with --metrics. The counters are from after the four requests for text.',
    options: serves({}, '--metrics'),
    record: asks([...ABOUT, ...WORK, ['/metrics'], ['/slots']]),
  },
  busy: {
    comment: 'With --parallel 3 and --metrics, during five long requests.',
    options: serves({ megabytes: 24 }, '--metrics', '--parallel', '3'),
    async record(server, capture) {
      for (let i = 0; i < 5; i += 1) begin(server, ['/v1/chat/completions', chat(2500)]);
      await server.until('three requests run and two wait', async () =>
        /requests_processing 3\n[^]*requests_deferred 2\n/.test((await server.ask('/metrics')).body));
      await capture.ask(server, [['/health'], ['/metrics']]);
    },
  },
  uncounted: {
    comment: 'Without --metrics, and with --no-slots.',
    options: serves({}, '--no-slots'),
    record: asks([['/metrics'], ['/slots']]),
  },
  reading: slotsDuring('a long prompt', { prompt: 'abcdefg '.repeat(900), max_tokens: 1 }, /"is_processing":true/),
  writing: slotsDuring('a long response', { prompt: 'hi', max_tokens: 5000 }, /"n_decoded":\d\d/),
  loading: {
    comment: 'The load does not end: the model file is a FIFO.',
    neverReady: true,
    options(folder) {
      const model = path.join(folder, `${MODEL}.gguf`);
      execFileSync('mkfifo', [model]);
      return { model, flags: ['--metrics'] };
    },
    async record(server, capture) {
      await server.until('it listens', () => server.ask('/health').then(() => true, () => false));
      await capture.ask(server, [...ABOUT, ['/metrics'], ...WORK]);
    },
  },
  breaks: {
    comment: 'An error inside a stream: two requests fill the KV cache that their slots share.',
    options: serves({ megabytes: 24 }, '--ctx-size', '256', '--parallel', '2', '--kv-unified'),
    async record(server, capture) {
      const content = 'x'.repeat(95);
      /** @type {Request[]} */
      const requests = [
        ['/v1/chat/completions', chat(100, { stream: true, messages: [{ role: 'user', content }] })],
        ['/v1/completions', { prompt: 'x'.repeat(117), max_tokens: 100, stream: true }],
      ];
      for (const request of requests) {
        const [response] = await Promise.all([server.ask(...request), server.ask(...request)]);
        if (!response.body.includes('data: {"error"')) throw new Error(`no error in ${response.body}`);
        capture.add(request, response);
      }
    },
  },
  sleeping: {
    comment: 'Asleep by --sleep-idle-seconds. These requests do not wake it; /metrics and /slots would.',
    options: serves({}, '--metrics', '--sleep-idle-seconds', '1'),
    async record(server, capture) {
      const sleeps = async () => JSON.parse((await server.ask('/props')).body).is_sleeping;
      await server.until('it sleeps', sleeps);
      await capture.ask(server, ABOUT);
      if (server.log().includes('exiting sleeping')) throw new Error('a request woke the server');
    },
  },
  api_key: {
    comment: 'With --api-key, asked without the key.',
    options: serves({}, '--metrics', '--api-key', 'secret'),
    record: asks([...ABOUT, ['/metrics'], ...WORK]),
  },
  aliases: {
    comment: 'With a second --alias.',
    options: serves({}, '--alias', 'assistant'),
    record: asks([...ABOUT, ...OpenAi.chat()]),
  },
  reasoning: {
    comment: 'The chat template opens <think>, so all tokens are reasoning.',
    options: serves({}, '--jinja', '--chat-template', REASONING_TEMPLATE),
    record: asks(OpenAi.chat()),
  },
  nan: { comment: 'A chat model with NaN in its weights.', options: serves({ fault: 'nan' }), record: asks(TEXT) },
  embeddings: {
    comment: 'A BERT, with --embeddings and --metrics.',
    options: serves({ embeds: true }, '--metrics', '--embeddings'),
    record: asks([...ABOUT, ...WORK, ['/metrics']]),
  },
  embeddings_nan: {
    comment: 'A BERT with NaN in its weights, with --embeddings.',
    options: serves({ embeds: true, fault: 'nan' }, '--embeddings'),
    record: asks([...ABOUT, ...OpenAi.embeddings()]),
  },
  rerank: {
    comment: 'A BERT, with --reranking and --metrics.',
    options: serves({ embeds: true }, '--metrics', '--reranking'),
    record: asks([...ABOUT, ...WORK, ['/metrics']]),
  },
  router_idle: {
    comment: 'A router (--models-dir, --models-max 1) with two models. Neither is loaded.',
    options: router,
    record: asks([...ABOUT_ROUTER, ...OpenAi.chat('missing')]),
  },
  router: {
    comment: 'A router (--models-dir, --models-max 1) with two models. The second one is loaded.',
    options: router,
    record: asks([...TEXT, ...ABOUT_ROUTER]),
  },
};

module.exports = { STATES };
