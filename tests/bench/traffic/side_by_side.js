// Plays jobs side by side, each in a worker process, as many as the cores allow. Measures how busy the
// machine was during each.
'use strict';

const { fork } = require('node:child_process');
const os = require('node:os');
const path = require('node:path');
const { setTimeout: sleep } = require('node:timers/promises');
const { round } = require('../lib/figures.js');
const { SETUPS } = require('./setups.js');

const STAGGER_MS = 2000; // starting a job costs more than running it
const HEAP_GROWTH = '--heap-growing-percent=50'; // else the agents' old bodies fill most of a gigabyte
const SAMPLE_MS = 5000;
/** The lag is half of what the first token may lose. One step of 250 streams in five set-ups takes 40 ms. */
const OVERLOAD = { lagP99Ms: 100, cpu: 0.95 };

/**
 * @typedef {import('./worker.js').Job} Job
 * @typedef {import('./worker.js').Report} Report
 * @typedef {{cpu_peak: number, lag_p99_ms: number | null, overloaded: boolean}} Strain
 */

/** A function that returns the busy share of all cores since its last call. */
function cpuMeter() {
  const read = () => ({
    at: performance.now(),
    idleMs: os.cpus().reduce((sum, { times }) => sum + times.idle, 0) / os.cpus().length,
  });
  let last = read();
  return () => {
    const before = last;
    last = read();
    return round(Math.max(0, 1 - (last.idleMs - before.idleMs) / (last.at - before.at)), 2);
  };
}

/** @type {(job: Job, onQuiet: () => void) => Promise<Report>} */
const playInWorker = (job, onQuiet) =>
  new Promise((resolve) => {
    const env = { TMPDIR: '/dev/shm', ...process.env };
    const worker = fork(path.join(__dirname, 'worker.js'), { env, execArgv: [...process.execArgv, HEAP_GROWTH], serialization: 'advanced' });
    worker.on('message', (message) => (message === 'quiet' ? onQuiet() : resolve(/** @type {Report} */ (message))));
    worker.on('error', (error) => resolve({ error: error.message }));
    worker.on('disconnect', () => resolve({ error: 'its process ended without a report' }));
    worker.send(job);
  });

/** @param {Job} job */
const coresOf = (job) => job.setups.reduce((sum, name) => sum + job.case.cores * (SETUPS[name].cost ?? 1), 0);

/**
 * The costliest jobs start first. A job gives its cores back with its last request; what follows is mostly waiting.
 * @param {Job[]} jobs
 * @param {number} cores for all jobs together; a single job may take more
 * @param {(job: Job, report: Report, strain: Strain) => void} onReport
 * @returns {Promise<number>} the busy share of the machine's cores, over the whole time
 */
async function playSideBySide(jobs, cores, onReport) {
  const waiting = [...jobs].sort((a, b) => coresOf(b) * b.workload.seconds - coresOf(a) * a.workload.seconds);
  const [whole, recent] = [cpuMeter(), cpuMeter()];
  /** @type {number[]} */
  const samples = [];
  const sampler = setInterval(() => samples.push(recent()), SAMPLE_MS);
  /** @type {Set<Job>} */
  const busy = new Set();
  const play = async (/** @type {Job} */ job) => {
    const from = samples.length;
    busy.add(job);
    const report = await playInWorker(job, () => busy.delete(job));
    busy.delete(job);
    const [peak, lag] = [Math.max(0, ...samples.slice(from)), 'error' in report ? null : report.lagP99Ms];
    onReport(job, report, { cpu_peak: peak, lag_p99_ms: lag, overloaded: peak > OVERLOAD.cpu || (lag ?? 0) > OVERLOAD.lagP99Ms });
  };
  const played = [];
  while (waiting.length > 0) {
    const free = [...busy].reduce((left, job) => left - coresOf(job), cores);
    const next = busy.size === 0 ? 0 : waiting.findIndex((job) => coresOf(job) <= free);
    if (next >= 0) played.push(play(waiting.splice(next, 1)[0]));
    await sleep(STAGGER_MS);
  }
  await Promise.all(played);
  clearInterval(sampler);
  return whole();
}

module.exports = { playSideBySide };
