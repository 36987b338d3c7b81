// Records what the real engines compute for the agreement check's questions, healthy and damaged.
// agreement_test.cc and trained_agreement_test.cc in tests/core/detect read the files, and print the distances.
// Usage: node measure_agreement.js [--trained] [--only SERIES] [FILE [ROUNDS]]
//   --trained  the models of trained/models.sh instead of the generated ones
//   SERIES     llamacpp, ollama, llamacpp-embeddings, or with --trained vllm
//   ROUNDS     how many results to take under load
'use strict';

const fs = require('node:fs');
const path = require('node:path');
const { parseArgs } = require('node:util');
const { Scene, ROOT, freePort } = require('../support/js/scene.js');
const { SERVERS, MODEL } = require('./servers.js');
const { overwriteWeights, quantise, writeLayeredModel } = require('./layered_model.js');
const { startMapped } = require('./mapped_server.js');
const { copyModel, damageModel, publishedModel } = require('./trained/models.js');

/** @typedef {import('./servers.js').EngineServer} EngineServer */
/** @typedef {{token: string, logprob: number, top_logprobs: {token: string, logprob: number}[]}} Choice */
/**
 * @typedef {object} Model
 * @property {(file: string) => string} write
 * @property {[string, (weights: string) => void | Promise<void>][]} damages by name; each replaces the one before
 */

const HEADER = fs.readFileSync(path.join(ROOT, 'lib/core/detect/agreement.h'), 'utf8');
const QUESTIONS = [...HEADER.matchAll(/^ {4}"(.*)",$/gm)].map((match) => match[1]);
const [TOKENS, CANDIDATES, CLIENTS] = [3, 5, 3];
const { values: { trained, only }, positionals } = parseArgs({
  allowPositionals: true, options: { trained: { type: 'boolean' }, only: { type: 'string' } },
});
const RECORDED = path.join(ROOT, `tests/core/detect/${trained ? 'trained' : 'measured'}_results.txt`);
const [FILE = RECORDED, ROUNDS = '3'] = positionals;

/** @type {string[]} */
const lines = [];

/**
 * @param {EngineServer} server
 * @param {string} target
 * @param {object} body
 * @returns {Promise<any>}
 */
async function post(server, target, body) {
  const response = await server.ask(target, { model: MODEL, ...body });
  if (response.status !== 200) throw new Error(`${target}: status ${response.status}: ${response.body}`);
  return JSON.parse(response.body);
}

/** @type {Record<string, (server: EngineServer, prompt: string, tokens: number) => Promise<Choice[]>>} */
const WRITES = {
  llamacpp: async (server, prompt, tokens) => (await post(server, '/v1/completions',
    { prompt, max_tokens: tokens, temperature: 0, logprobs: CANDIDATES })).choices[0].logprobs.content,
  ollama: async (server, prompt, tokens) => (await post(server, '/api/generate', {
    prompt, raw: true, stream: false, logprobs: true, top_logprobs: CANDIDATES,
    options: { num_predict: tokens, temperature: 0 },
  })).logprobs,
  vllm: async (server, prompt, tokens) => {
    const { logprobs } = (await post(server, '/v1/completions',
      { prompt, max_tokens: tokens, temperature: 0, logprobs: CANDIDATES })).choices[0];
    return logprobs.tokens.map((/** @type {string} */ chosen, /** @type {number} */ i) => ({
      token: chosen,
      top_logprobs: Object.entries(logprobs.top_logprobs[i]).map(([token, logprob]) => ({ token, logprob })),
    }));
  },
};

/** @type {(embeds: boolean) => Model} */
function generatedModel(embeds) {
  /** @type {[string, import('./layered_model.js').Variant][]} */
  const variants = (embeds ? [0.1, 0.2, 0.5] : [0.01, 0.02, 0.05, 0.1, 0.2, 0.5])
    .map((noise) => [`noise-${noise}`, { noise }]);
  variants.push(['other-model', { seed: 2 }]);
  if (!embeds) variants.push(['letters', { letters: true }]);
  return {
    write: (file) => writeLayeredModel(file, { embeds }),
    damages: variants.map(([name, variant]) => [name, (weights) => overwriteWeights(weights, { embeds, ...variant })]),
  };
}

/** @type {(embeds: boolean, seeds: number[]) => Model} Each size of noise is drawn with each seed. */
function trainedModel(embeds, seeds) {
  const kind = embeds ? 'embeddings' : 'chat';
  return {
    write: (file) => copyModel(kind, file),
    damages: (embeds ? [0.05, 0.1, 0.2] : [0.01, 0.02, 0.05, 0.1]).flatMap((noise) =>
      seeds.map((seed) => [`noise-${noise}-${seed}`, (weights) => damageModel(kind, weights, noise, seed)])),
  };
}

/** @type {(token: string) => string} A trained model has tokens that differ only in white space. */
const word = (token) => `_${encodeURIComponent(trained ? token : token.trim())}`;

/** One engine with one kind of model. A line is `NAME QUESTION FORM VALUES…`. */
class Series {
  /**
   * @param {string} engine
   * @param {boolean} embeds
   */
  constructor(engine, embeds) {
    this.engine = engine;
    this.embeds = embeds;
    this.name = `${engine}${embeds ? '-embeddings' : ''}`;
    this.model = trained ? trainedModel(embeds, engine === 'llamacpp' ? [1, 2, 3] : [1]) : generatedModel(embeds);
  }

  /**
   * @param {EngineServer} server
   * @param {string} prompt
   * @param {number} tokens
   * @returns {Promise<string[]>}
   */
  async ask(server, prompt, tokens) {
    if (this.embeds) {
      const { data } = await post(server, '/v1/embeddings', { input: prompt });
      return [`embedding ${data[0].embedding.map((/** @type {number} */ one) => Math.round(one * 1e4)).join(' ')}`];
    }
    return (await WRITES[this.engine](server, prompt, tokens)).map(({ token, top_logprobs: top }) =>
      `token ${word(token)} ${top.map((one) => `${word(one.token)} ${one.logprob.toFixed(4)}`).join(' ')}`);
  }

  /**
   * @param {string} name
   * @param {EngineServer} server
   * @param {boolean} [cached] each question is sent twice, and the second result counts
   */
  async take(name, server, cached = false) {
    for (const [number, question] of QUESTIONS.entries()) {
      if (cached) await this.ask(server, question, TOKENS);
      for (const line of await this.ask(server, question, TOKENS)) {
        lines.push(`${this.name}/${name} ${number} ${line}`);
      }
    }
  }

  /**
   * @param {EngineServer} server
   * @param {string} name
   */
  async underLoad(server, name) {
    let running = true;
    const clients = Array.from({ length: CLIENTS }, async (_, client) => {
      for (let i = 0; running; i += 1) await this.ask(server, `${i} ${'and so on '.repeat(1 + (i + client) % 7)}`, 24);
    });
    for (let round = 1; round <= Number(ROUNDS); round += 1) await this.take(`${name}-${round}`, server);
    running = false;
    await Promise.all(clients);
  }

  /**
   * Runs `body` with a fresh server.
   * @param {{type?: 'Q8_0' | 'Q4_0', threads?: number, flags?: string[]}} options
   * @param {(server: EngineServer, weights: string) => Promise<void>} body
   */
  async with({ type, threads, flags }, body) {
    await Scene.play(async (/** @type {Scene} */ scene) => {
      const plain = this.model.write(path.join(scene.folder, 'model.gguf'));
      const model = type ? quantise(plain, type) : plain;
      const options = { name: 'a', port: await freePort(), model, threads, flags, embeds: this.embeds };
      const { server, weights } = await startMapped(scene, this.engine, options);
      await body(server, weights);
    });
  }

  /** @param {EngineServer} server */
  async healthy(server) {
    lines.push(`# ${await /** @type {InstanceType<typeof SERVERS.ollama>} */ (server).version()}`);
    await this.take('first', server);
    if (!this.embeds) await this.take('cached', server, true);
    await this.underLoad(server, 'load');
  }

  async all() {
    const { embeds } = this;
    await this.with({}, async (server, weights) => {
      await this.healthy(server);
      for (const [name, damage] of this.model.damages) {
        await damage(weights);
        await this.take(name, server);
      }
    });
    await this.with({ threads: 2 }, (server) => this.take('two-threads', server));
    for (const type of /** @type {const} */ (['Q8_0', 'Q4_0'])) {
      await this.with({ type }, async (server) => {
        await this.take(type, server);
        if (!embeds) await this.underLoad(server, `${type}-load`);
      });
    }
    if (this.engine !== 'llamacpp' || embeds) return;
    await this.with({ flags: ['--flash-attn', 'off'] }, (server) => this.take('no-flash-attention', server));
    await this.with({ flags: ['-ctk', 'bf16', '-ctv', 'bf16'] }, (server) => this.take('bf16-cache', server));
  }
}

/** vLLM maps no file that could be damaged. It shows the rounding of bfloat16, in which GPUs compute. */
class VllmSeries extends Series {
  /**
   * Runs `body` with a fresh server.
   * @param {string} dtype
   * @param {(server: EngineServer) => Promise<void>} body
   */
  async withType(dtype, body) {
    await Scene.play(async (/** @type {Scene} */ scene) => {
      const options = { name: 'a', port: await freePort(), model: publishedModel('chat') };
      const server = new SERVERS.vllm(scene, { ...options, flags: ['--dtype', dtype, '--max-model-len', '512'] });
      await server.start();
      await body(server);
    });
  }

  async all() {
    await this.withType('float32', (server) => this.healthy(server));
    await this.withType('bfloat16', async (server) => {
      await this.take('bf16', server);
      await this.underLoad(server, 'bf16-load');
    });
  }
}

async function main() {
  const all = [new Series('llamacpp', false), new Series('ollama', false), new Series('llamacpp', true),
    ...(trained ? [new VllmSeries('vllm', false)] : [])];
  const chosen = all.filter(({ name }) => !only || name === only);
  if (chosen.length === 0) throw new Error(`--only ${only}: expected ${all.map(({ name }) => name).join(', ')}`);
  if (only && FILE === RECORDED) throw new Error('--only needs a FILE, because the tests read every series');
  const models = trained ? 'the models of trained/models.sh' : 'the model of layered_model.js';
  lines.push(`# Recorded by tests/engines/measure_agreement.js, on a CPU, with ${models}.`);
  lines.push(...QUESTIONS.map((question) => `? ${question}`));
  for (const series of chosen) await series.all();
  fs.writeFileSync(FILE, `${lines.join('\n')}\n`);
}

main().catch((error) => {
  console.error(error.stack);
  process.exitCode = 1;
});
