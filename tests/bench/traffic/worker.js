// A process that plays one run of one case, in all its set-ups at once: they share its delays. Its parent
// sends a Job, gets 'quiet' when the last request has been sent, and then a Report.
'use strict';

const { once } = require('node:events');
const { monitorEventLoopDelay } = require('node:perf_hooks');
const { figuresOf, timelineOf } = require('./count.js');
const { Fleet } = require('./fleet.js');
const { SETUPS } = require('./setups.js');
const { turnFiguresOf } = require('./turns/count.js');
const { ConversingFleet } = require('./turns/fleet.js');

const LAG_RESOLUTION_MS = 20;
const ERROR_CHARACTERS_MAX = 400;

/**
 * @typedef {object} Job
 * @property {import('./cases.js').Case | import('./turns/cases.js').Case} case
 * @property {import('./workload.js').Workload | import('./turns/workload.js').Workload} workload
 * @property {string[]} setups
 * @property {string} [keep] a folder
 *
 * @typedef {{figures: Record<string, import('./count.js').Figures>, lagP99Ms: number} | {error: string}} Report
 */

/** @type {(fleets: Fleet[], job: Job) => Promise<Report>} */
async function play(fleets, { workload, setups }) {
  for (const fleet of fleets) await fleet.start();
  const lag = monitorEventLoopDelay({ resolution: LAG_RESOLUTION_MS });
  lag.enable();
  setTimeout(() => (lag.disable(), process.send?.('quiet', () => {})), 1000 * workload.seconds);
  const figures = await Promise.all(fleets.map(async (fleet, i) => {
    const recording = await fleet.play(workload);
    /** @type {(name: string, list: object[]) => void} */
    const log = (name, list) => fleet.scene.write(`logs/${name}.jsonl`, list.map((one) => `${JSON.stringify(one)}\n`).join(''));
    log('timeline', timelineOf(recording));
    if (!(fleet instanceof ConversingFleet)) return [setups[i], figuresOf(recording)];
    log('turns', recording.outcomes);
    return [setups[i], turnFiguresOf(recording)];
  }));
  return { figures: Object.fromEntries(figures), lagP99Ms: Math.max(0, Math.round(lag.percentile(99) / 1e6 - LAG_RESOLUTION_MS)) };
}

async function main() {
  const [job] = /** @type {[Job]} */ (await once(process, 'message'));
  const fleets = job.setups.map((name) => new ('converses' in job.case ? ConversingFleet : Fleet)(job.case, SETUPS[name]));
  const interrupted = new Promise((_, reject) => {
    for (const event of ['SIGINT', 'SIGTERM', 'disconnect']) process.on(event, () => reject(new Error('interrupted')));
  });
  const report = await Promise.race([play(fleets, job), interrupted]).catch((error) => {
    for (const fleet of fleets) fleet.scene.bus.fail(error);
    return { error: error.message.replace(/\s+/g, ' ').slice(0, ERROR_CHARACTERS_MAX) };
  });
  await Promise.all(fleets.map((fleet, i) => fleet.close(job.keep && `${job.keep}/${job.setups[i]}`)));
  process.send?.(report, () => process.exit(0));
}

main();
