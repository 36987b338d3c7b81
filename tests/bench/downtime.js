// `./dev bench downtime`: for how long are the users of one engine not served after a fault, with Fettle
// and with its rivals? Is a healthy engine left alone? tests/bench/README.md has the method.
'use strict';

const { randomInt } = require('node:crypto');
const fs = require('node:fs');
const { isDeepStrictEqual } = require('node:util');
const { CASES, GROUPS } = require('./downtime/cases.js');
const { draw } = require('./downtime/draws.js');
const { ENGINES } = require('./downtime/engines.js');
const { GUARDS, WAY_GUARDS } = require('./downtime/guards.js');
const { runCell, runsInParts, share } = require('./downtime/host.js');
const { HOSTS, hostForRivals } = require('./downtime/host_kinds.js');
const { reportOf } = require('./downtime/report.js');
const { readOptions } = require('./lib/options.js');
const { playScene } = require('./lib/scenes.js');

/**
 * @typedef {import('./downtime/cases.js').Cell} Cell
 * @typedef {import('./downtime/report.js').Run} Run
 * @typedef {{cases: string[], engines: string[], guards: string[], hosts: string[], starts?: number[], runs: number, jobs: number, limit: number,
 *   seed?: number, append?: string, resume?: boolean, report?: string, keep?: string, json: boolean}} Options
 */

const START_MAX = 240; // Ollama gives up a load after 5 minutes
const SEED_MAX = 999_999;
const USAGE = `usage: ./dev bench downtime [OPTIONS]
  --only CASE,…        faults: ${GROUPS.faults.join(', ')}
                       healthy: ${GROUPS.healthy.join(', ')}
                       or a group: ${Object.keys(GROUPS).join(', ')}
  --engines ENGINE,…   ${Object.keys(ENGINES).join(', ')}
  --guards GUARD,…     Fettle in the engine's place: ${Object.keys(WAY_GUARDS).join(', ')}, or ways for these
                       beside a unit: gateway, fettle (without the gateway)
                       beside a command: up (fettle up -- ENGINE), up_direct (users go past the gateway)
                       beside Compose: compose (from the package), compose_image (in Compose too)
                       on four hosts: member (users enter at another host)
                       one model on two hosts: parts, parts_reversed (the spec lists the worker first)
                       rivals: unit, script, monit; on two hosts: parts_unit
  --hosts HOST,…       ${Object.keys(HOSTS).join(', ')}, or all (quiet; with --report, all)
  --runs N             runs of each fault (3); a healthy case runs once
  --seed S             draws each fault's moment, a hang's place and the length of responses (a new one)
  --start S,…          the seconds in which the engine loads its model after a fault (0)
  --limit S            a fault is not cured if it lasts so long, plus two starts (360)
  --jobs N             runs at a time (30)
  --append FILE        add each run to this file, as a line of JSON
  --resume             with --append: skip the runs that the file has, with its seed, and report them too
  --report FILE        run nothing, and report the runs of this file that the filters select
  --keep FOLDER        keep each run's journal, events, alerts and lost requests there;
                       with FETTLE_NTFY=PROGRAM, the alerts as a real ntfy shows them
  --output json        the last line of stdout is one JSON object with all figures`;

/** @type {(flag: string, known: object, list?: string) => string[]} */
function namesOf(flag, known, list = Object.keys(known).join()) {
  const unknown = list.split(',').find((name) => !Object.hasOwn(known, name));
  if (unknown !== undefined) throw new Error(`--${flag} does not take '${unknown}'`);
  return [...new Set(list.split(','))];
}

/** @type {(text: string) => number} */
function startOf(text) {
  if (/^\d+$/.test(text) && Number(text) <= START_MAX) return Number(text);
  throw new Error(`--start takes whole numbers from 0 to ${START_MAX}`);
}

/** @returns {Options} */
function commandLine() {
  const text = { type: 'string' };
  const options = readOptions({
    usage: USAGE,
    cases: { ...CASES, ...GROUPS },
    own: {
      engines: text, guards: text, hosts: text, start: text, seed: text, append: text, report: text, keep: text, resume: { type: 'boolean' },
      runs: { ...text, default: '3' }, jobs: { ...text, default: '30' }, limit: { ...text, default: '360' },
    },
    take: ({ engines, guards, start, seed, append, resume, report, keep, hosts = report ? 'all' : 'quiet' }, whole) => ({
      engines: namesOf('engines', ENGINES, engines),
      guards: namesOf('guards', GUARDS, guards?.replace(/\bways\b/, Object.keys(WAY_GUARDS).join())),
      hosts: namesOf('hosts', HOSTS, hosts === 'all' ? undefined : hosts),
      starts: start?.split(',').map(startOf),
      seed: seed === undefined ? undefined : whole('seed', 0, SEED_MAX),
      jobs: whole('jobs', 1, 200),
      limit: whole('limit', 10, 3600),
      append, resume, report, keep,
    }),
  });
  return { ...options, cases: [...new Set(options.cases.flatMap((name) => GROUPS[name] ?? name))] };
}

/** @type {(guard: string, hosts: string[]) => string[]} */
const hostsOf = (guard, hosts) => (GUARDS[guard].isFettle ? hosts : [...new Set(hosts.map(hostForRivals))]);

/** @type {(cell: Cell) => boolean} */
function canRun({ case: name, engine, guard, host }) {
  if (GUARDS[guard].inParts) return host === 'quiet' && GROUPS.parts.includes(name) && runsInParts(engine);
  if (CASES[name].atWorker) return false;
  const isPlain = !GUARDS[guard].inCompose && !GUARDS[guard].inCluster;
  if (host !== 'quiet' && !isPlain) return false;
  if (ENGINES[engine].isEmulated && (CASES[name].real || host !== 'quiet' || !isPlain)) return false;
  return !(CASES[name].disturbs && HOSTS[host].busy);
}

/** The longest come first. @type {(options: Options, seed: number) => Cell[]} */
function cellsOf({ cases, engines, guards, hosts, starts = [0], runs, limit }, seed) {
  const cells = cases.flatMap((name) => engines.flatMap((engine) => guards.flatMap((guard) => {
    const isFault = GROUPS.faults.includes(name);
    const length = isFault && GUARDS[guard].interval > 0 ? runs : 1;
    return (isFault ? starts : [0]).map((start) => ({ case: name, engine, guard, start, limit: limit + 2 * start, seed }))
      .flatMap((cell) => Array.from({ length }, (_, i) => ({ ...cell, ...draw(cell, i, length) })));
  }))).flatMap((cell) => hostsOf(cell.guard, hosts).map((host) => ({ ...cell, host }))).filter(canRun);
  const length = (/** @type {Cell} */ cell) => CASES[cell.case].seconds + 2 * cell.start;
  return cells.sort((a, b) => length(b) - length(a));
}

/**
 * Hosts are set up one after the other, so that they disturb the running cases little.
 * @type {(cells: Cell[], options: Options) => Promise<Run[]>}
 */
const measure = (cells, { jobs, keep, append }) => playScene(async (/** @type {import('../support/js/scene.js').Scene} */ scene) => {
  if (process.getuid?.() !== 0) throw new Error('the benchmark needs root, to boot hosts in namespaces');
  if (keep) fs.mkdirSync(keep, { recursive: true });
  if (append) fs.appendFileSync(append, '');
  await share(scene.folder, cells);
  /** @type {Run[]} */
  const runs = [];
  /** @type {(cell: Cell, onSetUp: () => void) => Promise<void>} */
  const record = async (cell, onSetUp) => {
    const figures = await runCell(cell, { shared: scene.folder, keep, onSetUp }).catch((error) => ({ error: error.message }));
    onSetUp();
    if (scene.bus.failure) return;
    const run = /** @type {Run} */ ({ ...cell, ...figures });
    console.error(`${runs.push(run)}/${cells.length} ${JSON.stringify(run)}`);
    if (append) fs.appendFileSync(append, `${JSON.stringify(run)}\n`);
  };
  for (const disturbs of [false, true]) {
    const running = new Set();
    for (const cell of cells.filter((one) => Boolean(CASES[one.case].disturbs) === disturbs)) {
      if (running.size >= jobs) await Promise.race(running);
      await new Promise((resolve) => {
        const job = record(cell, () => resolve(null)).then(() => running.delete(job));
        running.add(job);
      });
    }
    await Promise.all(running);
  }
  if (scene.bus.failure) throw scene.bus.failure;
  return runs;
});

/** @type {(file: string, options: Options) => Run[]} */
function readRuns(file, { cases, engines, guards, hosts, starts }) {
  return fs.readFileSync(file, 'utf8').split('\n').flatMap((line, index) => {
    if (line === '') return [];
    try {
      const run = { host: 'quiet', ...JSON.parse(line) };
      const figures = ['start', 'restarts', 'lost', 'lost_waiting', ...(CASES[run.case].rule ? ['down_s', 'stop_s', 'start_s'] : [])];
      if (run.error || figures.every((field) => Number.isFinite(run[field]))) return [run];
    } catch {
      // reported below
    }
    throw new Error(`${file}:${index + 1}: this is not a run that --append wrote`);
  }).filter((run) => cases.includes(run.case) && engines.includes(run.engine) && guards.includes(run.guard) &&
    hostsOf(run.guard, hosts).includes(run.host) && (starts?.includes(run.start) ?? true));
}

/** @type {(options: Options) => Promise<Run[]>} */
async function runsOf(options) {
  const { report, resume, append = '' } = options;
  if (report) return readRuns(report, options);
  if (resume && !append) throw new Error('--resume needs --append FILE');
  const made = resume && fs.existsSync(append) ? readRuns(append, options) : [];
  const seed = options.seed ?? made.at(-1)?.seed ?? randomInt(SEED_MAX);
  const cells = cellsOf(options, seed);
  if (cells.length === 0) throw new Error('none of these cases runs at such an engine, guard and host; see tests/bench/README.md');
  console.error(`--seed ${seed}`);
  const isMade = (/** @type {Cell} */ cell) => made.some((run) => isDeepStrictEqual({ ...run, ...cell }, run));
  return [...made, ...await measure(cells.filter((cell) => !isMade(cell)), options)];
}

async function main() {
  const options = commandLine();
  const runs = await runsOf(options);
  if (runs.length === 0) throw new Error(`${options.report} has no run that the filters select`);
  const { text, ...figures } = reportOf(runs);
  console.log(text);
  if (options.json) console.log(JSON.stringify({ bench: 'downtime', runs, ...figures }));
  if (!figures.ok) process.exitCode = 1;
}

main().catch((error) => {
  console.error(error.message);
  process.exitCode = 1;
});
