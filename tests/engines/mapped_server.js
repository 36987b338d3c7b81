// Starts a real engine with four slots that computes from the mapped file of its weights, so that a
// write to that file damages the running server.
'use strict';

const fs = require('node:fs');
const path = require('node:path');
const { runToEnd } = require('../support/js/processes.js');
const { LlamaServer, OllamaServer, MODEL } = require('./servers.js');

/**
 * @typedef {object} Options
 * @property {string} name
 * @property {number} port
 * @property {string} model a GGUF file
 * @property {boolean} [embeds]
 * @property {number} [threads]
 * @property {boolean} [nice] it runs at a low priority
 * @property {string[]} [flags] more arguments of llama-server
 */
/** @typedef {import('./servers.js').Place} Place */
/** @typedef {{server: LlamaServer | OllamaServer, weights: string}} Mapped */

const SLOTS = 4;
const CONTEXT = 2048;
// Threads that spin for each other make a server many times slower where cores are shared.
const NO_SPINNING = 'OMP_WAIT_POLICY=PASSIVE';
// Each server has a session of its own, and Linux may share the processor by session.
const NICE = ['sh', '-c', '{ echo 5 >/proc/self/autogroup; } 2>/dev/null; exec nice -n 5 "$@"', 'sh'];

/** @type {(nice?: boolean) => string[]} The last arguments of env(1) before the program. */
const launcher = (nice) => [NO_SPINNING, ...(nice ? NICE : [])];

/**
 * Ollama keeps a copy of the model, and on a CPU maps it only if it is told to.
 * @param {Place} place
 * @param {Options} options
 * @returns {Promise<Mapped>}
 */
async function startOllama(place, { name, port, model, embeds, threads, nice }) {
  const env = ['OLLAMA_KEEP_ALIVE=-1', `OLLAMA_NUM_PARALLEL=${SLOTS}`, ...launcher(nice)];
  const server = new OllamaServer(place, { name, port, model: null, env });
  await server.start();
  const file = path.join(server.home, 'Modelfile');
  const parameters = { num_thread: threads, use_mmap: true, num_ctx: embeds ? 256 : CONTEXT };
  const more = Object.entries(parameters).map(([key, value]) => `PARAMETER ${key} ${value}\n`);
  fs.writeFileSync(file, OllamaServer.modelfile(model).replace(/^PARAMETER.*\n/m, more.join('')));
  await runToEnd('env', OllamaServer.command(server, ['create', MODEL, '-f', file]));
  await server.ask(embeds ? '/api/embed' : '/api/generate', { model: MODEL }); // loads it
  const { modelfile } = JSON.parse((await server.ask('/api/show', { model: MODEL })).body);
  const [, weights] = /^FROM (.*)$/m.exec(modelfile) ?? [];
  return { server, weights };
}

/**
 * @param {Place} place
 * @param {string} engine
 * @param {Options} options
 * @returns {Promise<Mapped>} `weights` is the file that the server has mapped
 */
async function startMapped(place, engine, { threads = 1, ...options }) {
  if (engine === 'ollama') return startOllama(place, { ...options, threads });
  const flags = ['--threads', String(threads), '--parallel', String(SLOTS), '--metrics', '--poll', '0',
    '--ctx-size', String(SLOTS * CONTEXT), ...(options.embeds ? ['--embeddings'] : []), ...(options.flags ?? [])];
  const server = new LlamaServer(place, { ...options, flags, env: launcher(options.nice) });
  await server.start();
  return { server, weights: options.model };
}

module.exports = { startMapped };
