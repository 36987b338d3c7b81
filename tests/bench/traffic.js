// The benchmark `traffic`: what do users lose under realistic traffic, with a fault and without, with
// Fettle and without? tests/bench/README.md has the method.
'use strict';

const os = require('node:os');
const path = require('node:path');
const { missingPeer } = require('../balancers/programs.js');
const { round } = require('./lib/figures.js');
const { readOptions } = require('./lib/options.js');
const { CASES, FAULTS, HEALTHY_CHAT, TRAFFICS, select, traceCases } = require('./traffic/cases.js');
const { pool } = require('./traffic/count.js');
const { sumsOf, tablesOf } = require('./traffic/report.js');
const { judge } = require('./traffic/requirements.js');
const { SETUPS } = require('./traffic/setups.js');
const { playSideBySide } = require('./traffic/side_by_side.js');
const { readTrace } = require('./traffic/trace.js');
const { TURN_CASES } = require('./traffic/turns/cases.js');
const { poolTurns } = require('./traffic/turns/count.js');
const { judgeTurns, turnTablesOf, withRatios } = require('./traffic/turns/report.js');
const { conversationsOf } = require('./traffic/turns/workload.js');
const { paceOf, workloadOf } = require('./traffic/workload.js');

const SHARE_OF_CORES = 0.3;
const USAGE = `usage: ./dev bench traffic [--only CASE,…] [--setups SETUP,…] [--runs N] [--seed S] [--trace FILE]
                           [--pace X] [--scale X] [--cores X] [--keep FOLDER] [--output text|json]
  --only CASE,…     TRAFFIC/CONDITION, a traffic, a condition, "faults", "healthy", "routing" or "rescues" (all)
                    traffic: ${Object.keys(TRAFFICS).join(', ')}; with --trace: trace
                    faults: ${FAULTS.join(', ')}
                    healthy: equal; under chat also ${Object.keys(HEALTHY_CHAT).join(', ')}
${['routing', 'rescues'].map((group) => `                    ${group}: ${select(TURN_CASES, [group]).map((one) => one.name).join(', ')}`).join('\n')}
  --setups SETUP,…  ${Object.keys(SETUPS).join(', ')}
                    (those that the case needs, and that are installed)
  --runs N          runs of each case, each with other traffic; the figures are pooled (1)
  --seed S          of the first run (1)
  --trace FILE      replay this trace: Azure's CSV, Mooncake's JSON lines, or a CSV with the
                    header seconds,prompt_tokens,output_tokens
  --pace X          multiplies the trace's rate (1, or what three servers can carry)
  --scale X         multiplies the length of each case (1); below 1 only for a quick look
  --cores X         cores to fill with fleets (${100 * SHARE_OF_CORES}% of the machine's)
  --keep FOLDER     keep logs, events, and a timeline of bad requests and changes of traffic
  --output json     the last line of stdout is one JSON object with all figures`;

/**
 * @typedef {import('./traffic/worker.js').Job} Job
 * @typedef {ReturnType<typeof take> & {runs: number, json: boolean}} Options
 */

/**
 * @param {Record<string, string | undefined>} values
 * @param {(name: string, low: number, high: number) => number} whole
 */
function take(values, whole) {
  /** @type {(name: string, low: number, high: number, otherwise: number) => number} */
  const number = (name, low, high, otherwise) => {
    if (values[name] === undefined) return otherwise;
    if (Number(values[name]) >= low && Number(values[name]) <= high) return Number(values[name]);
    throw new Error(`--${name} is a number from ${low} to ${high}`);
  };
  const setups = values.setups?.split(',');
  const unknown = setups?.find((name) => !Object.hasOwn(SETUPS, name));
  if (unknown !== undefined) throw new Error(`--setups: '${unknown}' is not a set-up`);
  const missing = setups?.map((name) => missingPeer(SETUPS[name].needs)).find(Boolean);
  if (missing) throw new Error(`--setups: ${missing}`);
  if (values.pace !== undefined && values.trace === undefined) throw new Error('--pace needs --trace');
  const trace = values.trace === undefined ? undefined : readTrace(values.trace);
  const pace = trace && number('pace', 0.001, 100, paceOf(trace));
  const cases = pace ? traceCases(pace) : [...CASES, ...TURN_CASES];
  return {
    cases: values.only === undefined ? cases : select(cases, values.only.split(',')),
    setups, trace, pace,
    traceFile: values.trace,
    seed: whole('seed', 0, 2 ** 31),
    scale: number('scale', 0.01, 20, 1),
    cores: number('cores', 0.01, 1000, SHARE_OF_CORES * os.availableParallelism()),
    keep: values.keep && path.resolve(values.keep),
  };
}

/** @param {Options} options @returns {(Job & {seed: number})[]} */
function jobsOf({ cases, setups, runs, seed, scale, trace, keep }) {
  const seeds = Array.from({ length: runs }, (_, run) => seed + run);
  const installed = Object.keys(SETUPS).filter((name) => !missingPeer(SETUPS[name].needs));
  /** @type {(name: string, one: Job['case']) => boolean} */
  const plays = (name, one) => ('converses' in one ? one.setups.includes(name) : SETUPS[name].plays.includes(one.fault ? 'faults' : 'healthy'));
  return cases.flatMap((one) => seeds.map((own) => ({
    case: one,
    seed: own,
    workload: 'converses' in one ? conversationsOf(one, { seed: own, scale }) : workloadOf(one, { seed: own, scale, trace }),
    setups: installed.filter((name) => setups?.includes(name) ?? plays(name, one)),
    keep: keep && path.join(keep, one.name.replace('/', '-'), `seed-${own}`),
  })));
}

/** @param {Options} options */
async function play(options) {
  const jobs = jobsOf(options);
  /** @type {Map<Job, {report: import('./traffic/worker.js').Report, strain: import('./traffic/side_by_side.js').Strain}>} */
  const results = new Map();
  console.error(`cases: ${options.cases.length}, runs of each: ${options.runs}${options.pace ? `, at ${options.pace} times the trace's rate` : ''}. A run takes some minutes.`);
  const cpuMean = await playSideBySide(jobs, options.cores, (job, report, strain) => {
    results.set(job, { report, strain });
    const said = 'error' in report ? report.error : `bad requests: ${job.setups.map((name) => `${name} ${report.figures[name].bad}`).join(', ')}`;
    console.error(`${results.size}/${jobs.length} ${job.case.name}: ${said}${strain.overloaded ? ' (overloaded)' : ''}`);
  });
  const played = jobs.flatMap((job) => [results.get(job) ?? []].flat().map((result) => ({ job, ...result })));
  const rowsOf = (/** @type {boolean} */ converses) => options.cases.filter((one) => 'converses' in one === converses).flatMap((one) => {
    const runs = played.flatMap(({ job, report }) => (job.case === one && 'figures' in report ? [report.figures] : []));
    if (runs.length === 0) return [];
    const setups = Object.fromEntries(Object.keys(runs[0]).map((name) => [name, (converses ? poolTurns : pool)(runs.map((run) => run[name]))]));
    return [{ case: one.name, fault: one.fault ?? null, setups }];
  });
  return {
    rows: rowsOf(false),
    conversations: rowsOf(true),
    unplayed: played.flatMap(({ job, report }) => ('error' in report ? [`${job.case.name}, seed ${job.seed}: not played: ${report.error}`] : [])),
    machine: {
      cores: os.availableParallelism(),
      cpu_mean: cpuMean,
      minutes: round(performance.now() / 60000),
      runs: played.map(({ job, strain }) => ({ case: job.case.name, seed: job.seed, ...strain })),
    },
  };
}

async function main() {
  const strings = ['only', 'setups', 'trace', 'pace', 'scale', 'cores', 'keep'].map((name) => [name, { type: 'string' }]);
  const own = { ...Object.fromEntries(strings), seed: { type: 'string', default: '1' } };
  const options = /** @type {Options} */ (readOptions({ usage: USAGE, own, take }));
  const { rows, conversations, unplayed, machine } = await play(options);
  const { missed, unchecked } = judge(rows);
  for (const row of conversations) judgeTurns(row, { missed, unchecked });
  if (options.scale < 1) unchecked.push('with --scale below 1, a healthy fleet may end before a warning is due');
  if (!options.setups) unchecked.push(...Object.values(SETUPS).flatMap(({ needs }) => missingPeer(needs) || []));
  const broken = [...unplayed, ...missed];
  const overloaded = machine.runs.filter((run) => run.overloaded);
  console.log([tablesOf(rows), turnTablesOf(conversations)].filter(Boolean).join('\n'));
  for (const text of broken) console.log(`broken  ${text}`);
  for (const text of unchecked) console.log(`not checked  ${text}`);
  console.log(`${machine.minutes} minutes; ${machine.cores} cores, ${Math.round(100 * machine.cpu_mean)}% busy`);
  if (overloaded.length > 0) {
    console.log(`OVERLOADED: do not trust the figures of ${[...new Set(overloaded.map((run) => run.case))].join(', ')}. Stop other work, or lower --cores.`);
  }
  const ok = broken.length === 0;
  if (options.json) {
    const { runs, seed, scale, cores, traceFile = null, pace = null } = options;
    const faults = rows.filter((row) => row.fault);
    const figures = { faults, sums: sumsOf(faults), healthy: rows.filter((row) => !row.fault), conversations: conversations.map(withRatios) };
    const settings = { runs, seed, scale, cores, trace: traceFile, pace };
    console.log(JSON.stringify({ bench: 'traffic', settings, ...figures, machine, overloaded: overloaded.length > 0, ok, broken, unchecked }));
  }
  if (!ok) process.exitCode = 1;
}

main().catch((error) => {
  console.error(error.stack);
  process.exit(1); // the workers then end their fleets
});
