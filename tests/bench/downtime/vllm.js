// The traffic benchmark's emulated vLLM as a program, on the device of device.js. As in vLLM, a child
// process named EngineCore uses the CPU, and the port opens only after the load.
'use strict';

const { fork } = require('node:child_process');
const fs = require('node:fs');
const { setTimeout: sleep } = require('node:timers/promises');
const { parseArgs } = require('node:util');
const { Engine } = require('../../support/js/engine/engine.js');
const device = require('./device.js');
const { ENGINES, GGUF } = require('./engines.js');

const SLICE_MS = 200;

const cpuMs = () => Object.values(process.cpuUsage()).reduce((sum, one) => sum + one) / 1000;

/** Each message asks for so many milliseconds of CPU. */
function runCore() {
  process.title = 'VLLM::EngineCore';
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

async function serve() {
  const { host, port } = parseArgs({ allowPositionals: true, options: { host: { type: 'string' }, port: { type: 'string' } } }).values;
  process.title = `vllm ${process.argv.slice(2).join(' ')}`;
  const core = fork(__filename, ['core']);
  device.beginLoad(Number(core.pid));
  let state = device.state();
  const { step, prefill, load } = state;
  const server = new Engine({ host, machine: { step, prefill, chunk: 2048, slots: ENGINES.vllm.slots, kv: 500_000 } });
  setInterval(() => {
    const works = server.port === 0 || state.hung || server.jobs.length > 0;
    if (works && state.cpuShare > 0) core.send(state.cpuShare * SLICE_MS);
  }, SLICE_MS);
  fs.watch(device.FOLDER, () => {
    state = device.state();
    server.speed = 1 / state.slowdown;
    if (state.hung) server.setFault('hang');
    if (state.garbage) server.setFault('garbage');
  });
  // A hung vLLM closes its port at SIGTERM, and does not exit.
  process.on('SIGTERM', () => (state.hung ? server.http.close() : process.exit(0)));
  await readWeights(load);
  await server.start(Number(port));
}

if (process.argv[2] === 'core') runCore();
else serve();
