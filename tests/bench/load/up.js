// A real engine under `fettle up`, and the cases that measure what that costs without requests.
'use strict';

const fs = require('node:fs');
const path = require('node:path');
const { LlamaServer, OllamaServer } = require('../../engines/servers.js');
const { writeModel } = require('../../engines/tiny_model.js');
const { Request, TINY_MODEL } = require('../../support/js/client.js');
const { engineCommand } = require('../../support/js/engine/engine.js');
const { runToEnd } = require('../../support/js/processes.js');
const { freePort } = require('../../support/js/scene.js');
const { User } = require('../../support/js/up_user.js');
const { OLLAMA_TEMPLATE } = require('../downtime/engines.js');
const { until } = require('../lib/until.js');
const { cpuMsOf, ticksMsOf, wakeUpsOf } = require('../lib/usage.js');

/**
 * @typedef {import('../../support/js/scene.js').Scene} Scene
 * @typedef {import('../load.js').Figure} Figure
 */

const READY_MS = 120000;
/** The tiny model loads at once. Each start but the first takes this much longer. */
const LATER_START_SECONDS = 5;
const [SETTLE_MS, REST_MS] = [60000, 60000];
const OUTPUT_MB = 200;

/** The engine is ready, and the proof for continuing its chats has a result. @param {Scene} scene @param {string} engine */
async function startUp(scene, engine) {
  const user = new User(scene);
  const server = { port: await freePort(), home: user.home, model: writeModel(path.join(user.home, 'tiny.gguf')), flags: [], env: [] };
  const pidFile = path.join(user.home, 'engine.pid');
  const script = `delay=0; [ ! -e ${pidFile} ] || delay=${LATER_START_SECONDS}; echo $$ > ${pidFile}; sleep $delay; exec env "$@"`;
  const run = await user.up(['--', 'sh', '-c', script, 'sh', ...(engine === 'ollama' ? OllamaServer : LlamaServer).command(server)]);
  const ask = (/** @type {number} */ port, /** @type {object} */ more = {}) => new Request(scene.bus, { ...TINY_MODEL, port, tokens: 2, ...more });
  if (engine === 'ollama') {
    const file = scene.write('Modelfile', OllamaServer.modelfile(server.model, OLLAMA_TEMPLATE));
    await until(scene.bus, 'Ollama has the model', () => runToEnd('env', OllamaServer.command(server, ['create', 'tiny', '-f', file]), READY_MS).then(() => true));
  }
  await until(scene.bus, 'the engine serves', async () => (await ask(Number(user.port)).done).ok, READY_MS);
  await run.says(/go on after a crash|a crash cuts/, READY_MS);
  return { user, run, ask, port: Number(user.port), enginePort: server.port, enginePid: () => Number(fs.readFileSync(pidFile, 'utf8')) };
}

/** Those of Fettle, without the engine's. @param {User} user @returns {number[]} */
function ownProcesses(user) {
  const isOwn = (/** @type {number} */ pid) => fs.readlinkSync(`/proc/${pid}/exe`).startsWith(user.bin);
  return fs.readdirSync('/proc').map(Number).filter((pid) => {
    try {
      return isOwn(pid);
    } catch {
      return false; // it has ended, or is another user's
    }
  });
}

/** @type {(scene: Scene, engine: string) => Promise<Figure[]>} */
async function rest(scene, engine) {
  const { user } = await startUp(scene, engine);
  await scene.bus.pass(SETTLE_MS);
  const pids = ownProcesses(user);
  const [cpu, wakeUps] = [ticksMsOf(...pids), wakeUpsOf(...pids)];
  await scene.bus.pass(REST_MS);
  return [
    { name: '% of a core', value: (100 * (ticksMsOf(...pids) - cpu)) / REST_MS, limit: 0.2 },
    { name: 'wake-ups a second', value: (1000 * (wakeUpsOf(...pids) - wakeUps)) / REST_MS, limit: 20 },
  ];
}

/** An engine prints lines of 100 bytes as fast as it can. @type {(scene: Scene) => Promise<Figure[]>} */
async function output(scene) {
  const user = new User(scene);
  const [node, , ...options] = engineCommand({ port: await freePort(), generic: true });
  const flood = `yes ${'x'.repeat(99)} | head -c ${OUTPUT_MB}000000`;
  const script = `(until [ -e go ]; do sleep 0.1; done; ${flood}; touch done; sleep 600) & exec "$@"`;
  const discard = ['sh', '-c', 'exec "$@" > /dev/null', 'sh'];
  const port = await freePort();
  user.start(['up', '--listen', String(port), '--ui-port', String(await freePort()), '--', 'sh', '-c', script, 'sh', node, 'engine.js', ...options], {}, discard);
  await until(scene.bus, 'the engine serves', async () => (await new Request(scene.bus, { port, model: 'reciter' }).done).ok, READY_MS);
  const pids = ownProcesses(user);
  const before = cpuMsOf(...pids);
  fs.writeFileSync(path.join(user.home, 'go'), '');
  await until(scene.bus, 'the output has ended', () => fs.existsSync(path.join(user.home, 'done')), READY_MS);
  return [{ name: 'ms of CPU for each MB', value: (cpuMsOf(...pids) - before) / OUTPUT_MB }];
}

module.exports = { output, rest, startUp };
