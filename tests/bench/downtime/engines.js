// The engines: how a host starts each, what users ask it, and what it must respond.
'use strict';

const path = require('node:path');
const { WORDS } = require('../../engines/tiny_model.js');
const emulated = require('../../support/js/engine/model.js');

const SHARED = '/opt/shared'; // where a host sees the files that all hosts have in common
const ENGINE_PORT = 8001;
/** The hosts of a model in two parts, as SystemdHost.connect() numbers them. */
const [HEAD_IP, WORKER_IP] = ['10.77.0.1', '10.77.0.2'];
const RANKS = ['--nnodes', '2', '--master-addr', HEAD_IP, '--node-rank'];
/** An engine that waited for the other hosts' processes would have a busy neighbour in every case. */
const ENGINE_NICE = -15;
const GGUF = `${SHARED}/tiny.gguf`;
const ENGINE_HOME = '/srv/engine';
const PRELOAD = `LD_PRELOAD=${SHARED}/device.so OMP_NUM_THREADS=1 MKL_NUM_THREADS=1 OPENBLAS_NUM_THREADS=1`;
/** It accepts tools, and leaves a last message of the assistant open. */
const OLLAMA_TEMPLATE = `{{ if .Tools }}tools {{ end }}{{ range .Messages }}{{ if eq .Role "user" }}user: {{ .Content }}
assistant:{{ else }}{{ .Content }}{{ range .ToolCalls }}<call>{{ .Function.Name }}{{ end }}{{ end }}{{ end }}`;

/**
 * @typedef {object} Launch how an owner starts the engine. No word needs quotes
 * @property {string[]} words the first is a program's name
 * @property {string[]} variables as NAME=VALUE
 *
 * @typedef {object} Parts how it runs on two hosts
 * @property {string[]} head more words for its command
 * @property {Launch} worker
 * @property {(program: string) => string} workerProgram by the head's
 *
 * @typedef {object} Engine
 * @property {Parts} [parts]
 * @property {string} model
 * @property {boolean} [isEmulated] it runs only on quiet hosts, outside Compose, and in the cases that need no real engine
 * @property {number} slots the requests that it runs at once
 * @property {(ip: string, machine: import('./cases.js').Machine) => Launch} launch it listens at `ip`
 * @property {(program: string) => string} onDevice for env(1): runs the real program on the emulated device
 * @property {(program: string) => string} [prepare] a shell command that must succeed once after the first start
 * @property {(id: number, tokens: number) => string} prompt of about that length
 * @property {(prompt: string, tokens: number) => string} response
 */

/** @type {Pick<Engine, 'model' | 'onDevice' | 'prompt' | 'response'>} */
const TINY = {
  model: 'tiny',
  onDevice: (program) => `${PRELOAD} ${program}`,
  prompt: (id, tokens) => String(id).padEnd(tokens, '?'),
  response: (_, tokens) => Array.from({ length: tokens }, (_one, i) => WORDS[i % WORDS.length]).join(' '),
};

/** @type {Record<string, Engine>} */
const ENGINES = {
  llamacpp: {
    ...TINY,
    slots: 4,
    launch: (ip) => ({
      words: ['llama-server', '--model', GGUF, '--alias', 'tiny', '--host', ip, '--port', String(ENGINE_PORT), '--threads', '1', '--offline'],
      variables: [],
    }),
    parts: {
      head: ['--rpc', `${WORKER_IP}:50052`, '--gpu-layers', '99'],
      worker: { words: ['ggml-rpc-server', '--host', '0.0.0.0', '--threads', '1'], variables: [] },
      workerProgram: (program) => path.join(path.dirname(program), 'ggml-rpc-server'),
    },
  },
  ollama: {
    ...TINY,
    slots: 1,
    launch: (ip, { context }) => ({
      words: ['ollama', 'serve'],
      variables: [`OLLAMA_HOST=${ip}:${ENGINE_PORT}`, 'OLLAMA_NO_CLOUD=1', ...(context ? [`OLLAMA_CONTEXT_LENGTH=${context}`] : [])],
    }),
    prepare: (program) => `HOME=/srv OLLAMA_HOST=127.0.0.1:${ENGINE_PORT} OLLAMA_NO_CLOUD=1 ${program} create tiny -f ${SHARED}/Modelfile`,
  },
  vllm: {
    isEmulated: true,
    model: emulated.MODEL,
    slots: 8,
    launch: (ip) => ({ words: ['vllm', 'serve', emulated.MODEL, '--host', ip, '--port', String(ENGINE_PORT)], variables: [] }),
    parts: {
      head: [...RANKS, '0'],
      worker: { words: ['vllm', 'serve', emulated.MODEL, ...RANKS, '1', '--headless'], variables: [] },
      workerProgram: (program) => program,
    },
    onDevice: (program) => `${program} ${SHARED}/tests/bench/downtime/vllm.js`,
    prompt: (id, tokens) => `${String(id).padEnd(tokens * emulated.BYTES_PER_TOKEN - 1, ' lorem')}?`,
    response: (prompt, tokens) => emulated.textOf(prompt, tokens).trim(),
  },
};

module.exports = { ENGINES, ENGINE_HOME, ENGINE_NICE, ENGINE_PORT, GGUF, OLLAMA_TEMPLATE, SHARED };
