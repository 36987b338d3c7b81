// The states of Ollama that record.js captures.
'use strict';

const path = require('node:path');
const { OpenAi, TOKENS, begin, bothWays } = require('./capture.js');
const { MODEL } = require('./servers.js');
const { writeLayeredModel } = require('./layered_model.js');
const { writeModel } = require('./tiny_model.js');

/** @typedef {import('./capture.js').Request} Request */
/** @typedef {InstanceType<typeof import('./servers.js').OllamaServer>} Server */
/** @typedef {import('./record.js').State<Server>} State */

const ENDLESS = 30000;
const REASONING_TEMPLATE = `{{ range .Messages }}{{ .Role }}: \
{{ if .Thinking }}<think>{{ .Thinking }}</think>{{ end }}{{ .Content }}
{{ end }}assistant: {{ if or .Think (not .IsThinkSet) }}<think>{{ end }}`;

/** @type {(options?: object, more?: object) => Request[]} */
function native(options = {}, more = {}) {
  const common = { model: MODEL, options: { num_predict: TOKENS, temperature: 0, ...options }, ...more };
  return [
    ...bothWays('/api/chat', { ...common, messages: [{ role: 'user', content: 'hi' }] }),
    ...bothWays('/api/generate', { ...common, prompt: 'hi' }),
  ];
}

/** @type {Request[]} */
const ABOUT = [['/api/version'], ['/api/ps'], ['/api/tags'], ['/v1/models'], ['/api/show', { model: MODEL }]];
const TEXT = [...native(), ...OpenAi.chat(), ...OpenAi.completions()];
/** @type {Request[]} */
const EMBED = [['/api/embed', { model: MODEL, input: 'hi' }], ...OpenAi.embeddings()];

/** @type {(request: Request) => Request} The same, with more tokens than a test waits for. */
const endless = ([target, body]) =>
  [target, { ...body, max_tokens: ENDLESS, options: { num_predict: ENDLESS } }];

/** @type {(requests: Request[]) => State['record']} */
const asks = (requests) => (server, capture) => capture.ask(server, requests);

/** @type {(model: Parameters<typeof writeModel>[1], ...env: string[]) => State['options']} */
const serves = (model, ...env) => (folder) =>
  ({ model: writeModel(path.join(folder, `${MODEL}.gguf`), model), env });

/** @type {(variant: import('./layered_model.js').Variant) => State} */
const withLogprobs = (variant) => ({
  comment: `Log-probabilities of the layered model${variant.letters ? ', which writes random letters' : ''}.`,
  options: (folder) => ({ model: writeLayeredModel(path.join(folder, `${MODEL}.gguf`), variant) }),
  record: asks([
    ...native({ num_predict: 3 }, { logprobs: true, top_logprobs: 5 }).filter((_, i) => i % 2 === 1),
    ['/v1/completions', { model: MODEL, prompt: 'hi', max_tokens: 3, temperature: 0, logprobs: 5 }],
  ]),
});

/** @type {Record<string, State>} */
const STATES = {
  logprobs: withLogprobs({}),
  logprobs_damaged: withLogprobs({ letters: true }),
  ready: {
    comment: 'Two chat models are on its disk. The second one is loaded.',
    async record(server, capture) {
      await server.place.bus.pass(1000); // Ollama lists the newest model first, by whole seconds
      await server.create('other', writeModel(path.join(server.home, 'other.gguf'), { megabytes: 2 }));
      await capture.ask(server, [...TEXT, ...EMBED, ...ABOUT]);
    },
  },
  idle: { comment: 'A chat model is on its disk, and is not loaded.', record: asks(ABOUT) },
  empty: {
    comment: 'No model is on its disk.',
    options: () => ({ model: null }),
    record: asks([...ABOUT, ...TEXT, ...EMBED]),
  },
  num_ctx: {
    comment: 'A user loaded the model with num_ctx 2048 and keep_alive -1.',
    async record(server, capture) {
      const [target, body] = native({ num_ctx: 2048 })[1];
      await server.ask(target, { ...body, keep_alive: -1 });
      await capture.ask(server, [['/api/ps']]);
    },
  },
  breaks: {
    comment: 'The runner is killed in the middle of each stream.',
    options: serves({ megabytes: 96 }),
    async record(server, capture) {
      for (const request of TEXT.filter((_, i) => i % 2 === 0).map(endless)) {
        const stream = begin(server, request);
        await server.until('the stream has begun', () => stream.received.body.includes('keeper'));
        for (const runner of server.runners()) process.kill(runner, 'SIGKILL');
        await server.until('the stream has ended', stream.ended);
        capture.add(request, stream.received);
      }
    },
  },
  full: {
    comment: 'More requests wait than OLLAMA_MAX_QUEUE allows, for a model that has no room.',
    options: serves({}, 'OLLAMA_MAX_QUEUE=1', 'OLLAMA_MAX_LOADED_MODELS=1'),
    async record(server, capture) {
      await server.create('other', writeModel(path.join(server.home, 'other.gguf'), { megabytes: 24 }));
      const stream = begin(server, endless(OpenAi.chat('other')[0]));
      await server.until('the stream has begun', () => stream.received.status === 200);
      // The scheduler holds the first request that needs room; the second one fills the queue.
      for (let i = 0; i < 3; i += 1) {
        begin(server, TEXT[1]);
        await server.place.bus.pass(500);
      }
      await capture.ask(server, TEXT);
    },
  },
  reasoning: {
    comment: 'The template opens <think>, so all tokens are reasoning.',
    async record(server, capture) {
      await server.create(MODEL, String(server.model), REASONING_TEMPLATE);
      await capture.ask(server, [...TEXT, ...ABOUT]);
    },
  },
  embeddings: {
    comment: 'A BERT is loaded.',
    options: serves({ embeds: true }),
    record: asks([...EMBED, ...TEXT, ...ABOUT]),
  },
  embeddings_nan: {
    comment: 'A BERT with NaN in its weights is loaded.',
    options: serves({ embeds: true }),
    async record(server, capture) {
      // Newer releases refuse to create such a model, so its file is damaged afterwards.
      const { modelfile } = JSON.parse((await server.ask('/api/show', { model: MODEL })).body);
      writeModel(modelfile.match(/^FROM (.*)$/m)[1], { embeds: true, fault: 'nan' });
      await capture.ask(server, [...EMBED, ...ABOUT]);
    },
  },
};

module.exports = { STATES };
