// The files that control the emulated device of a host. device.cc and vllm.js read them.
'use strict';

const fs = require('node:fs');

const FOLDER = '/run/device';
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

/** The fault lasts until another process loads the model. @type {(fault: keyof typeof FAULTS) => void} */
const fail = (fault) => write('fault', FAULTS[fault]);

const recover = () => fs.rmSync(`${FOLDER}/fault`, { force: true });

function beginLoad() {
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

module.exports = { FOLDER, beginLoad, configure, fail, loads, recover, state };
