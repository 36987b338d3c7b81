// The files that control the emulated device of a host. device.cc and vllm.js read them.
'use strict';

const fs = require('node:fs');

const FOLDER = '/run/device';
/** The host's /proc, in which a container's process finds its pid on the host. */
const HOST_PROC = '/host/proc';
/** The start script writes the first two, and looks for the others. */
const [STARTS, MAIN_PID, NO_START, START_HANGS] = ['starts', 'main_pid', 'no_start', 'start_hangs'].map((name) => `${FOLDER}/${name}`);
/** On a host with a GPU, the process that computes holds these open. */
const NODES = ['/dev/nvidiactl', '/dev/nvidia0'];
const LOAD_WINDOW_MS = 1000;
const CPU_SHARE = 0.03; // of a core, while the device works
const FOR_EVER = 1e6;
/** Each fault's factor for the time of a step, its share of a core, and 1 if the device computes nonsense. */
const FAULTS = {
  hang: [FOR_EVER, 0, 0],
  spin: [FOR_EVER, CPU_SHARE, 0],
  slow: [10, CPU_SHARE, 0],
  garbage: [1, CPU_SHARE, 1],
  crowded: [8, 1, 0],
};

/** @type {(name: string, numbers: number[]) => void} */
function write(name, numbers) {
  fs.mkdirSync(FOLDER, { recursive: true });
  fs.writeFileSync(`${FOLDER}/new`, `${numbers.join(' ')}\n`);
  fs.renameSync(`${FOLDER}/new`, `${FOLDER}/${name}`);
}

/** @type {(name: string) => number[]} */
const read = (name) => (fs.existsSync(`${FOLDER}/${name}`) ? fs.readFileSync(`${FOLDER}/${name}`, 'utf8').split(' ').map(Number) : []);

/** `load`: the seconds that a new process takes to load the model. @type {(machine: import('./cases.js').Machine, load: number) => void} */
const configure = ({ step, prefill }, load) => write('settings', [step, prefill, load, CPU_SHARE]);

/**
 * The fault lasts until another process loads the model.
 * @param {keyof typeof FAULTS} fault
 * @param {number} [wakeup] a hang strikes when the thread that computes has woken another so often; 0: within a step
 */
const fail = (fault, wakeup = 0) => write('fault', [...FAULTS[fault], wakeup]);

const recover = () => fs.rmSync(`${FOLDER}/fault`, { force: true });

/** While that holds, work and spins ask for a whole core. @type {(greedy: boolean) => void} */
const setGreedy = (greedy) => (greedy ? write('greedy', []) : fs.rmSync(`${FOLDER}/greedy`, { force: true }));

const spinAtNextLoad = () => write('load_spins', []);

/**
 * The next large batch first compiles its kernels. The file has the compiler's KiB of memory at each second.
 * @param {string} capture in compilers/; if it is too short, it repeats and its growth adds up
 * @param {number} seconds
 */
function requireCompilation(capture, seconds) {
  const rows = fs.readFileSync(`${__dirname}/compilers/${capture}.csv`, 'utf8').trim().split('\n').slice(2);
  const sizes = rows.map((row) => Math.max(0, Number(row.split(',')[1])));
  write('compilation', Array.from({ length: seconds }, (_, i) => sizes[i % sizes.length] + Math.floor(i / sizes.length) * sizes[sizes.length - 1]));
}

const isCompiled = () => !fs.existsSync(`${FOLDER}/compilation`);

/** @returns {number} the process that last took the device, or 0 */
const pid = () => read('pid')[0] ?? 0;

/** That process touches its file while the device works. @returns {boolean} */
const works = () => Date.now() - fs.statSync(`${FOLDER}/pid`).mtimeMs < LOAD_WINDOW_MS;

/** @param {number} owner the process that computes */
function beginLoad(owner) {
  write('pid', [owner]);
  recover();
  fs.appendFileSync(`${FOLDER}/loads`, '.');
}

/** @returns {number} how many processes have begun to load the model */
const loads = () => fs.statSync(`${FOLDER}/loads`, { throwIfNoEntry: false })?.size ?? 0;

function state() {
  const [step, prefill, load, usualShare] = read('settings');
  const [slowdown = 1, cpuShare = usualShare, garbage = 0] = read('fault');
  return { step, prefill, load, slowdown, cpuShare, garbage: garbage === 1, hung: slowdown === FOR_EVER };
}

module.exports = {
  CPU_SHARE, FOLDER, HOST_PROC, MAIN_PID, NODES, NO_START, STARTS, START_HANGS,
  beginLoad, configure, fail, isCompiled, loads, pid, recover, requireCompilation, setGreedy, spinAtNextLoad, state, works,
};
