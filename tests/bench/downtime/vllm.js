// The traffic benchmark's emulated vLLM as a program, on the device of device.js. As in vLLM, a child
// process named EngineCore uses the CPU, and the port opens only after the load. With two ranks, the worker loads
// while the head waits.
'use strict';

const { fork } = require('node:child_process');
const fs = require('node:fs');
const { setTimeout: sleep } = require('node:timers/promises');
const { parseArgs } = require('node:util');
const { Engine } = require('../../support/js/engine/engine.js');
const device = require('./device.js');
const { ENGINES, GGUF } = require('./engines.js');
const { meetHead, meetWorker } = require('./ranks.js');

const SLICE_MS = 200;

const cpuMs = () => Object.values(process.cpuUsage()).reduce((sum, one) => sum + one) / 1000;

/** Each message asks for so many milliseconds of CPU. @param {string} title */
function runCore(title) {
  process.title = title;
  process.on('SIGTERM', () => {}); // it ends with its parent
  process.on('message', (ms) => {
    const [enough, end] = [cpuMs() + Number(ms), performance.now() + SLICE_MS];
    while (cpuMs() < enough && performance.now() < end);
  });
}

/** As in device.cc, a load reads data, and its memory grows. @param {number} seconds */
async function readWeights(seconds) {
  const file = fs.openSync(GGUF, 'r');
  for (const parts = []; parts.length < seconds; await sleep(1000)) {
    parts.unshift(Buffer.alloc(1 << 20, 1));
    fs.readSync(file, parts[0], { position: 0 });
  }
  fs.closeSync(file);
}

/** @type {(pid: number) => boolean} */
const isStopped = (pid) => /\) T /.test(fs.readFileSync(`/proc/${pid}/stat`, 'utf8'));

/** @param {string} title */
function startCore(title) {
  process.title = `vllm ${process.argv.slice(2).join(' ')}`;
  const core = fork(__filename, ['core', title]);
  device.beginLoad(Number(core.pid));
  return core;
}

/** A rank above 0. @param {string} head its address */
async function work(head) {
  const core = startCore('VLLM::Worker_TP1');
  const compute = () => core.send(device.state().cpuShare * SLICE_MS);
  setInterval(() => device.state().hung && device.state().cpuShare > 0 && compute(), SLICE_MS);
  process.on('SIGTERM', () => device.state().hung || process.exit(0));
  await meetHead(head, readWeights, () => !device.state().hung && !isStopped(Number(core.pid)) && (compute(), true));
}

/** @param {string} host @param {number} port @param {boolean} hasWorker @param {string} [key] */
async function serve(host, port, hasWorker, key) {
  const core = startCore('VLLM::EngineCore');
  let [state, waits] = [device.state(), false];
  const { step, prefill, load } = state;
  const server = new Engine({ host, key, machine: { step, prefill, chunk: 2048, slots: ENGINES.vllm.slots, kv: 500_000 } });
  const follow = () => {
    server.speed = 1 / state.slowdown;
    const stands = state.hung || waits || isStopped(Number(core.pid));
    const fault = (stands && 'hang') || (state.garbage && 'garbage') || '';
    if (fault !== server.fault) server.setFault(fault);
  };
  fs.watch(device.FOLDER, () => {
    state = device.state();
    follow();
  });
  // A hung vLLM closes its port at SIGTERM, and does not exit.
  process.on('SIGTERM', () => (server.fault === 'hang' ? server.http.close() : process.exit(0)));
  const askWorker = hasWorker ? await meetWorker(load, (now) => {
    waits = now;
    follow();
  }) : () => {};
  server.http.on('request', ({ method }) => method === 'POST' && !state.hung && askWorker());
  setInterval(() => {
    follow();
    const steps = server.jobs.length > 0 && server.fault !== 'hang';
    if (steps) askWorker();
    if ((server.port === 0 || state.hung || steps) && state.cpuShare > 0) core.send(state.cpuShare * SLICE_MS);
  }, SLICE_MS);
  if (!hasWorker) await readWeights(load);
  await server.start(port);
}

const text = /** @type {const} */ ({ type: 'string' });
const { values: flags, positionals } = parseArgs({
  allowPositionals: true,
  options: { host: text, port: text, 'api-key': text, nnodes: text, 'node-rank': text, 'master-addr': text, headless: { type: 'boolean' } },
});
if (positionals[0] === 'core') runCore(positionals[1]);
else if (flags.headless) work(String(flags['master-addr']));
else serve(String(flags.host), Number(flags.port), flags.nnodes === '2', flags['api-key']);
