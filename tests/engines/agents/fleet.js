// Starts real engines with a scripted model, and `fettle up` in front of them.
'use strict';

const assert = require('node:assert');
const fs = require('node:fs');
const path = require('node:path');
const { eventually } = require('../../support/js/eventually.js');
const { request } = require('../../support/js/http.js');
const { BIN, freePort } = require('../../support/js/scene.js');
const { Server: NewestVllm } = require('../newest_vllm/server.js');
const { LlamaServer, MODEL, OPTIONAL_METRICS, OllamaServer, chat } = require('../servers.js');
const { Relay } = require('./relay.js');
const { template } = require('./script.js');

/** @typedef {import('../../support/js/scene.js').Scene} Scene */

const PROOF_MS = 300000;
const SAVE_MS = 1000; // no event says that the gateway has saved the last proof
/** With a small context, Qwen Code asks for a single token. */
const LLAMA_FLAGS = [...OPTIONAL_METRICS, '--poll', '0', '--ctx-size', '32768'];
const VLLM_FLAGS = ['--enable-auto-tool-choice', '--tool-call-parser', 'hermes', '--reasoning-parser', 'qwen3'];

/**
 * @param {Scene} scene
 * @param {string} engine llamacpp, ollama or newest_vllm
 * @param {string} name
 * @param {import('./rule_model.js').RuleModel} model
 * @returns {Promise<import('../servers.js').EngineServer>}
 */
async function startEngine(scene, engine, name, model) {
  const options = { name, port: await freePort() };
  const file = path.join(scene.folder, `model-${name}`);
  if (engine === 'ollama') {
    const ollama = new OllamaServer(scene, { ...options, model: null, env: ['OLLAMA_KEEP_ALIVE=-1'] });
    await ollama.start();
    await ollama.create(MODEL, model.writeGguf(file), template('gotmpl'));
    await ollama.ask('/api/generate', { model: MODEL }); // loads it
    return ollama;
  }
  const server = engine === 'llamacpp'
    ? new LlamaServer(scene, { ...options, model: model.writeGguf(file), flags: LLAMA_FLAGS })
    : new NewestVllm(scene, { ...options, model: model.writeFolder(file), flags: VLLM_FLAGS });
  await server.start();
  return server;
}

/** @type {(scene: Scene, target: number) => Promise<Relay>} */
async function startRelay(scene, target) {
  const relay = new Relay(await freePort(), target);
  await relay.listen();
  scene.atEnd(() => relay.close());
  return relay;
}

/**
 * Starts it as the process `up`, and returns when the proofs have ended.
 * @param {Scene} scene
 * @param {Relay[]} nodes
 * @returns {Promise<{port: number, service: any, output: () => string}>} `service`: as the gateway has saved it
 */
async function fettleUp(scene, nodes) {
  const [port, uiPort] = [await freePort(), await freePort()];
  const folder = path.join(scene.folder, 'up');
  const { log } = scene.processes.start('up', 'env', [`FETTLE_UP_DIR=${folder}`, path.join(BIN, 'fettle'), 'up', '--verbose',
    '--listen', `127.0.0.1:${port}`, '--ui-port', String(uiPort), ...nodes.map(({ url }) => url)]);
  const output = () => fs.readFileSync(log, 'utf8');
  const untilPrinted = (/** @type {RegExp} */ line) => eventually(() => assert.match(output(), line), PROOF_MS);
  await untilPrinted(/a stream cut in[^]*\/v1\/responses/);
  if (output().includes('/api/chat')) { // Ollama's /v1 gets its last proofs once a client has used it
    await request({ port, method: 'POST', path: '/v1/chat/completions', body: JSON.stringify(chat()), timeoutMs: PROOF_MS });
    await untilPrinted(/\/v1\/responses +\w+ +yes +yes/);
  }
  await scene.bus.pass(SAVE_MS);
  const { configure: service } = JSON.parse(fs.readFileSync(path.join(folder, 'run/gateway.json'), 'utf8').split('\n')[0]);
  return { port, service, output };
}

module.exports = { fettleUp, startEngine, startRelay };
