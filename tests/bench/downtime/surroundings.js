// Inside a host: the engine's processes, the GPU that NVML shows, and the competition for a core.
'use strict';

const { execFile } = require('node:child_process');
const fs = require('node:fs');
const os = require('node:os');
const { setTimeout: sleepMs } = require('node:timers/promises');
const { NvmlDouble } = require('../../support/js/nvml_double.js');
const { runToEnd } = require('../../support/js/processes.js');
const device = require('./device.js');
const { ENGINE_NICE, SHARED } = require('./engines.js');

const POLL_MS = 500;
const FULL_LOAD = 96; // percent
const ENGINE_MIB = 18_000;
/** The engine and its competitor are equally weak, so that they take little from the other hosts. */
const CROWDED_NICE = 15;

/** @type {(command: string) => Promise<string>} */
const sh = (command) => runToEnd('sh', ['-c', command]);

/** @type {<T>(action: () => T) => T | undefined} */
function unlessGone(action) {
  try {
    return action();
  } catch (error) {
    if (/ENOENT|ESRCH/.test(String(error))) return undefined;
    throw error;
  }
}

/** @type {(pid: number) => boolean} */
const isAlive = (pid) => fs.existsSync(`/proc/${pid}/exe`);
/** @returns {number} */
const mainPid = () => Number(fs.readFileSync(device.MAIN_PID, 'utf8'));
/** @type {(pid: number) => number[]} */
const threadsOf = (pid) => unlessGone(() => fs.readdirSync(`/proc/${pid}/task`).map(Number)) ?? [];
/** @returns {number[]} the main process, and the one that computes */
const enginePids = () => [...new Set([mainPid(), device.pid()])].filter(isAlive);

/** @returns {{all: string, last: string}} as taskset takes them */
function cores() {
  const [, all, last] = /^Cpus_allowed_list:\s*(.*?(\d+))$/m.exec(fs.readFileSync('/proc/self/status', 'utf8')) ?? [];
  return { all, last };
}

/** @type {(unit: string, command: string) => Promise<number>} its pid */
const startUnit = async (unit, command) => Number(await sh(`systemd-run -q -p Type=exec --unit ${unit} ${command} && systemctl show -P MainPID ${unit}`));

/** Gives the host a GPU whose load follows the emulated device. @param {import('./host_kinds.js').Gpu} gpu */
async function attachGpu({ others = [], pidOffset = 0, unlisted = false }) {
  for (const file of device.NODES) fs.writeFileSync(file, '');
  const nvml = new NvmlDouble('/run', 1);
  const variables = Object.entries({ ...nvml.env, LD_LIBRARY_PATH: `${SHARED}/nvml` });
  fs.writeFileSync('/run/nvml.env', variables.map(([name, value]) => `${name}=${value}\n`).join(''));
  const neighbours = await Promise.all(others.map(async (other) => {
    fs.copyFileSync('/bin/sleep', `/srv/${other.name}`);
    return { ...other, pid: await startUnit(other.name, `-p StandardInput=file:${device.NODES[0]} /srv/${other.name} infinity`) };
  }));
  const rest = others.reduce((left, other) => left - other.percent, FULL_LOAD);
  let shown = '';
  setInterval(() => {
    const own = [device.pid()].filter(isAlive).map((pid) => ({ pid: pid + pidOffset, mib: ENGINE_MIB, percent: device.works() ? rest : 0 }));
    if (shown !== JSON.stringify(own)) nvml.setProcesses(0, [...neighbours, ...own], { unlisted: Number(unlisted) });
    shown = JSON.stringify(own);
  }, POLL_MS);
}

/** Sets the cores and the priority of a process, which may end meanwhile. @type {(pid: number, list: string, nice: number) => Promise<unknown>} */
function schedule(pid, list, nice) {
  unlessGone(() => fs.writeFileSync(`/proc/${pid}/autogroup`, String(nice)));
  for (const thread of threadsOf(pid)) unlessGone(() => os.setPriority(thread, nice));
  return new Promise((resolve) => execFile('taskset', ['-acp', list, String(pid)], resolve));
}

/** @type {(thread: number) => number | undefined} the seconds that it has waited for a core */
const waitOf = (thread) => unlessGone(() => Number(fs.readFileSync(`/proc/${thread}/schedstat`, 'utf8').split(' ')[1]) / 1e9);

/**
 * Makes the engine, and any that replaces it, share one core with a busy loop.
 * @param {number} seconds
 * @returns {Promise<number>} the most seconds that one of the engine's threads waited meanwhile
 */
async function crowdCores(seconds) {
  const [{ all, last }, end] = [cores(), performance.now() + 1000 * seconds];
  const competitor = await startUnit('competitor', "sh -c 'while :; do :; done'");
  await schedule(competitor, last, CROWDED_NICE);
  const firstWaits = new Map();
  let longest = 0;
  for (; performance.now() < end; await sleepMs(POLL_MS)) {
    for (const pid of enginePids()) {
      if (!firstWaits.has(pid) || unlessGone(() => os.getPriority(pid)) !== CROWDED_NICE) await schedule(pid, last, CROWDED_NICE);
      for (const thread of threadsOf(pid)) {
        const wait = waitOf(thread) ?? 0;
        if (!firstWaits.has(thread)) firstWaits.set(thread, wait);
        longest = Math.max(longest, wait - firstWaits.get(thread));
      }
    }
    device.setGreedy(true);
  }
  device.setGreedy(false);
  process.kill(competitor);
  await Promise.all(enginePids().map((pid) => schedule(pid, all, ENGINE_NICE)));
  return longest;
}

module.exports = { attachGpu, cores, crowdCores, enginePids, isAlive, mainPid };
