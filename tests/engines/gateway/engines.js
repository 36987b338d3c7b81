// Starts a real engine with the trained instruction model, and asks it directly, without the gateway.
'use strict';

const assert = require('node:assert');
const fs = require('node:fs');
const path = require('node:path');
const { runToEnd } = require('../../support/js/processes.js');
const { LlamaServer, OllamaServer, VllmServer, MODEL, OPTIONAL_METRICS, programOf } = require('../servers.js');
const { original } = require('../trained/models.js');

/** @typedef {import('../servers.js').Place} Place */
/** @typedef {LlamaServer | OllamaServer | VllmServer} Server */
/** @typedef {import('./questions.js').Question} Question */
/**
 * @typedef {object} Sequel what the model writes after a text
 * @property {string} text
 * @property {number} promptTokens
 * @property {{text: string, lead: number}[]} tokens `lead`: in log probability, over the second best token
 */

const SLOTS = 4;
const CONVERT_MS = 120000;
const NO_SPINNING = 'OMP_WAIT_POLICY=PASSIVE';
// ChatML that leaves a last assistant message open, as the templates of Ollama's library do.
const OLLAMA_TEMPLATE = `{{- range $i, $m := .Messages }}<|im_start|>{{ $m.Role }}
{{ $m.Content }}{{ if ne (len (slice $.Messages $i)) 1 }}<|im_end|>
{{ else if ne $m.Role "assistant" }}<|im_end|>
<|im_start|>assistant
{{ end }}{{ end }}`;

class TrainedOllama extends OllamaServer {
  /** Creates the model once, because a restarted Ollama finds it. With the default penalty it is not greedy. */
  async create(/** @type {string} */ name, /** @type {string} */ model) {
    const file = path.join(this.home, 'Modelfile');
    fs.writeFileSync(file, `${OllamaServer.modelfile(model, OLLAMA_TEMPLATE)}PARAMETER repeat_penalty 1\n`);
    await runToEnd('env', OllamaServer.command(this, ['create', name, '-f', file]), CONVERT_MS);
    this.model = null;
  }
}

/**
 * conda-forge's llama.cpp is three times as fast with float32 as with float16.
 * @param {Place} place
 * @returns {Promise<string>}
 */
async function modelForLlama(place) {
  const tool = path.join(programOf('llamacpp'), '../llama-quantize');
  if (!fs.existsSync(tool)) return original('chat');
  const file = path.join(place.folder, 'float32.gguf');
  if (!fs.existsSync(file)) await runToEnd(tool, [original('chat'), file, 'F32', '1'], CONVERT_MS);
  return file;
}

/** @type {(place: Place, engine: string, name: string, port: number) => Promise<Server>} It is not started yet. */
async function trainedServer(place, engine, name, port) {
  if (engine === 'vllm') return new VllmServer(place, { name, port });
  if (engine === 'ollama') {
    const env = [NO_SPINNING, 'OLLAMA_KEEP_ALIVE=-1', `OLLAMA_NUM_PARALLEL=${SLOTS}`, 'OLLAMA_CONTEXT_LENGTH=2048'];
    return new TrainedOllama(place, { name, port, model: original('chat'), env });
  }
  const flags = ['--parallel', String(SLOTS), ...OPTIONAL_METRICS, '--poll', '0'];
  return new LlamaServer(place, { name, port, model: await modelForLlama(place), flags, env: [NO_SPINNING] });
}

/** @type {(server: Server, target: string, body: object) => Promise<any>} */
async function post(server, target, body) {
  const response = await server.ask(target, { model: MODEL, ...body });
  assert.strictEqual(response.status, 200, response.body);
  return JSON.parse(response.body);
}

/** @type {(question: Question) => string} The prompt as the model gets it. */
function rawPrompt({ api, body }) {
  if (api === 'completions') return body.prompt;
  const turns = body.messages.map(({ role, content }) => `<|im_start|>${role}\n${content}<|im_end|>\n`);
  return `${turns.join('')}<|im_start|>assistant\n`;
}

/** @type {(logprobs: number[]) => number} */
function leadOf(logprobs) {
  const [best, second = -Infinity] = [...logprobs].sort((a, b) => b - a);
  return best - second;
}

/** @type {(entries?: any[]) => Sequel['tokens']} */
const tokensOf = (entries = []) =>
  entries.map((one) => ({ text: one.token, lead: leadOf(one.top_logprobs.map((top) => top.logprob)) }));

/**
 * What the model writes after `text` of its answer. The prompt is raw, so neither the gateway's way to
 * continue nor the engine's template has a part in it.
 * @param {Server} server
 * @param {Question} question
 * @param {string} text
 * @param {number} tokens
 * @returns {Promise<Sequel>}
 */
async function sequelOf(server, question, text, tokens) {
  const prompt = rawPrompt(question) + text;
  if (server instanceof OllamaServer) {
    const options = { temperature: 0, num_predict: tokens };
    const said = await post(server, '/api/generate',
      { prompt, raw: true, stream: false, logprobs: true, top_logprobs: 2, options });
    return { text: said.response, promptTokens: said.prompt_eval_count, tokens: tokensOf(said.logprobs) };
  }
  const said = await post(server, '/v1/completions', { prompt, temperature: 0, max_tokens: tokens, logprobs: 2 });
  const [{ text: sequel, logprobs }] = said.choices;
  const fromVllm = logprobs?.tokens?.map((token, index) =>
    ({ text: token, lead: leadOf(Object.values(logprobs.top_logprobs[index])) }));
  return { text: sequel, promptTokens: said.usage.prompt_tokens, tokens: fromVllm ?? tokensOf(logprobs?.content) };
}

module.exports = { SLOTS, sequelOf, trainedServer };
