// `./dev engines --record`: writes tests/probes/engines/ENGINE/STATE.http from the real programs.
// A state is an entry of ENGINE_states.js.
// Usage: node record.js ENGINE[/STATE]…
'use strict';

const { Scene, freePort } = require('../support/js/scene.js');
const { Capture } = require('./capture.js');
const { SERVERS, VllmServer } = require('./servers.js');

/**
 * @template Server
 * @typedef {object} State
 * @property {string} comment how the state comes about, for the top of the file
 * @property {(folder: string) => Partial<import('./servers.js').Options>} [options] of the server
 * @property {boolean} [neverReady] its health path will not pass
 * @property {(server: Server, capture: Capture) => Promise<void>} record
 */

/** @type {Record<string, Record<string, State<any>>>} */
const STATES = {
  llamacpp: require('./llamacpp_states.js').STATES,
  ollama: require('./ollama_states.js').STATES,
  vllm: require('./vllm_states.js').STATES,
};

/**
 * @param {string} engine
 * @returns {Promise<string>}
 */
async function versionOf(engine) {
  let version = '';
  await Scene.play(async (/** @type {Scene} */ scene) => {
    const server = new SERVERS[engine](scene, { name: 'a', port: await freePort() });
    await server.start();
    version = await server.version();
  });
  return version;
}

/** @param {string} wanted ENGINE, or ENGINE/STATE */
async function record(wanted) {
  const [engine, only] = wanted.split('/');
  const states = Object.entries(STATES[engine] ?? {}).filter(([name]) => !only || name === only);
  if (states.length === 0) throw new Error(`'${wanted}' is no engine, and no state of one`);
  if (engine === 'vllm' && !VllmServer.hasTrainedModel()) {
    throw new Error("vLLM's captures need the trained model: run ./dev engines --only vllm with access to huggingface.co");
  }
  const version = await versionOf(engine);
  for (const [name, state] of states) {
    await Scene.play(async (/** @type {Scene} */ scene) => {
      const options = { name: 'a', port: await freePort(), ...state.options?.(scene.folder) };
      const server = new SERVERS[engine](scene, options);
      await (state.neverReady ? server.spawn() : server.start());
      const capture = new Capture({ engine, version, folder: scene.folder }, name, state.comment);
      await state.record(server, capture);
      capture.write();
    });
  }
}

async function main() {
  for (const wanted of process.argv.slice(2)) await record(wanted);
}

main().catch((error) => {
  console.error(error.stack);
  process.exitCode = 1;
});
