// The benchmark `gateway`: what does relaying a stream cost at the gateway, at HAProxy and at the router smg,
// each on one core? tests/bench/README.md has the method.
'use strict';

const fs = require('node:fs');
const { missingPeer } = require('../balancers/programs.js');
const { figuresOf, judge, medianOf, tableOf } = require('./gateway/figures.js');
const { measureMemory } = require('./gateway/memory.js');
const { PROXIES } = require('./gateway/proxies.js');
const { runOnce } = require('./gateway/run.js');
const { readOptions } = require('./lib/options.js');
const { pin } = require('./lib/usage.js');

/** Events a second in each stream, by the number of streams. No core relays 10,000 streams at a GPU's pace.
 * @type {Record<string, number>} */
const RATES = { 400: 25, 1000: 1, 2000: 1, 5000: 1, 10000: 1 };
/** The same with --steps. @type {Record<string, number>} */
const STEP_RATES = { 400: 25, 1000: 15, 2000: 7, 5000: 3, 10000: 1 };
const REQUESTS = 1000;
const DIRECT_SECONDS = 2;
const SPARE_FILES = 400;
const USAGE = `usage: ./dev bench gateway [--only STREAMS,…] [--setups SETUP,…] [--seconds S] [--runs N] [--steps] [--page] [--output text|json]
       ./dev bench gateway --memory REQUESTS
  --only STREAMS,…  ${Object.keys(RATES).join(', ')} (all)
  --setups SETUP,…  ${Object.keys(PROXIES).join(', ')} (those that are installed)
  --seconds S       measured time of each run (6)
  --runs N          runs of each size and set-up; each figure is their median (1)
  --steps           all streams get their events together, as from the steps of an engine
  --page            the web UI's first page is open meanwhile
  --memory REQUESTS instead: whether memory stays bounded over so many requests, such as 1000000
  --output json     the last line of stdout is one JSON object with all figures`;

/** @typedef {ReturnType<typeof take> & {cases: string[], runs: number, json: boolean}} Options */

/**
 * @param {Record<string, string | undefined>} values
 * @param {(name: string, low: number, high: number) => number} whole
 */
function take(values, whole) {
  const setups = values.setups?.split(',') ?? Object.keys(PROXIES).filter((name) => !missingPeer(PROXIES[name].needs));
  for (const name of setups) {
    const problem = Object.hasOwn(PROXIES, name) ? missingPeer(PROXIES[name].needs) : `'${name}' is not a set-up`;
    if (problem) throw new Error(`--setups: ${problem}`);
  }
  const memory = values.memory === undefined ? 0 : whole('memory', 1000, 1e8);
  return { setups, seconds: whole('seconds', 1, 600), steps: Boolean(values.steps), page: Boolean(values.page), memory };
}

/** A stream takes two descriptors of the proxy, and two of the load. */
function streamsMax() {
  const files = Number(/^Max open files\s+(\d+)/m.exec(fs.readFileSync('/proc/self/limits', 'utf8'))?.[1]);
  return Math.floor((files - SPARE_FILES) / 2);
}

/** The set-ups take turns, so that a change in the machine's speed meets all.
 * @param {import('./gateway/run.js').Plan} plan @param {Options} options @param {string[]} pinned */
async function measure(plan, { setups, runs }, pinned) {
  const { streams, rate } = plan;
  const direct = await runOnce(null, { ...plan, seconds: DIRECT_SECONDS }, pinned);
  /** @type {Record<string, import('./gateway/figures.js').Figures[]>} */
  const all = {};
  const failures = [];
  for (const name of Array(runs).fill(setups).flat()) {
    const label = `${streams} streams, ${PROXIES[name].title}`;
    try {
      const figures = figuresOf(plan, await runOnce(name, plan, pinned), direct);
      (all[name] ??= []).push(figures);
      console.error(`${label}: ${figures.cpu_us} µs for each event`);
    } catch (error) {
      failures.push(`${label}: ${error instanceof Error ? error.message : error}`);
    }
  }
  const proxies = Object.fromEntries(Object.entries(all).map(([name, figures]) => [name, medianOf(figures)]));
  return { streams, rate, proxies, runs: all, direct: direct.seen, failures };
}

/** @param {Options} options */
async function benchMemory({ memory, json }) {
  const { samples, text, broken } = await measureMemory(memory);
  console.log([text, ...broken.map((one) => `broken  ${one}`)].join('\n'));
  if (json) console.log(JSON.stringify({ bench: 'gateway', settings: { memory }, samples, ok: broken.length === 0, broken }));
  if (broken.length > 0) process.exitCode = 1;
}

async function main() {
  const own = { setups: { type: 'string' }, seconds: { type: 'string', default: '6' }, steps: { type: 'boolean' }, page: { type: 'boolean' }, memory: { type: 'string' } };
  const options = /** @type {Options} */ (readOptions({ usage: USAGE, cases: RATES, own, take }));
  if (options.memory > 0) return benchMemory(options);
  const [pinned, most, rows] = [pin().pinned, streamsMax(), []];
  const sizes = Object.keys(RATES).filter((size) => options.cases.includes(size)).map(Number);
  for (const size of sizes) {
    const { seconds, steps, page } = options;
    const rate = (steps ? STEP_RATES : RATES)[size];
    rows.push(await measure({ streams: Math.min(size, most), rate, seconds, requests: REQUESTS, steps, page }, options, pinned));
  }
  const { missed, unchecked } = judge(rows);
  if (sizes.some((size) => size > most)) unchecked.push(`more than ${most} streams need a higher limit of open files (ulimit -n)`);
  const broken = [...rows.flatMap((row) => row.failures), ...missed];
  console.log(`Latencies are those added to a direct connection's.\n\n${tableOf(rows)}`);
  for (const text of broken) console.log(`broken  ${text}`);
  for (const text of unchecked) console.log(`not checked  ${text}`);
  const ok = broken.length === 0;
  if (options.json) console.log(JSON.stringify({ bench: 'gateway', settings: { runs: options.runs, seconds: options.seconds, steps: options.steps, page: options.page }, rows, ok, broken, unchecked }));
  if (!ok) process.exitCode = 1;
}

main().catch((error) => {
  console.error(error.stack);
  process.exit(1);
});
