// Turns runs into tables, and judges the requirements. What was not measured is not judged.
'use strict';

const { round } = require('../lib/figures.js');
const { table } = require('../lib/tables.js');
const { CASES, GROUPS } = require('./cases.js');
const { ENGINES } = require('./engines.js');
const { GUARDS } = require('./guards.js');

const RATIO_MAX = 0.5;
const TIE_SECONDS = 1;

/**
 * tests/bench/README.md explains the fields.
 * @typedef {import('./cases.js').Cell & {error?: string, cured: boolean, down_s: number, stop_s: number, start_s: number,
 *   restarts: number, requests: number, lost: number, lost_waiting: number, load: number}} Run
 * @typedef {{case: string, engine: string, start: number, by: Record<string, Run[]>}} Row `by`: the guards that have runs
 * @typedef {{text: string, judged: number, misses: string[]}} Requirement
 */

/** @type {(values: number[]) => number} */
const sum = (values) => values.reduce((total, one) => total + one, 0);
/** @type {(runs: Run[], field?: 'down_s' | 'lost') => number} */
const mean = (runs, field = 'down_s') => sum(runs.map((run) => run[field])) / runs.length;
/** @type {(runs?: Run[]) => boolean} */
const cures = (runs) => Boolean(runs?.every((run) => run.cured));
/** @type {(one: {case?: string, engine: string, guard?: string, start: number}) => string} */
const nameOf = (one) => [one.case, one.engine, one.guard, one.start > 0 && `start ${one.start} s`].filter(Boolean).join(', ');
/** @type {(list: {start: number}[]) => number[]} */
const startsOf = (list) => [...new Set(list.map((one) => one.start))].sort((a, b) => a - b);
const FETTLES = Object.keys(GUARDS).filter((name) => GUARDS[name].isFettle);

/** A spinning hang's time includes the stop. @type {(run: Run) => number} */
const allowedFor = (run) => Number(CASES[run.case].rule?.(run)) + run.start_s + (run.case === 'spin' ? 0 : run.stop_s);

/** @type {(runs: Run[], cases: string[]) => Row[]} */
function rowsOf(runs, cases) {
  const rows = startsOf(runs).flatMap((start) => cases.flatMap((name) => Object.keys(ENGINES).map((engine) => {
    /** @type {Row} */
    const row = { case: name, engine, start, by: {} };
    for (const run of runs) if (run.case === name && run.engine === engine && run.start === start) (row.by[run.guard] ??= []).push(run);
    return row;
  })));
  return rows.filter((row) => Object.keys(row.by).length > 0);
}

/** @type {(runs: Run[]) => string} */
function downText(runs) {
  const times = runs.map((run) => (run.cured ? Math.round(run.down_s) : Infinity));
  const [low, high] = [Math.min(...times), Math.max(...times)];
  if (low === Infinity) return `over ${Math.min(...runs.map((run) => run.limit))}`;
  if (high === Infinity) return `${low} to not cured`;
  return `${Math.round(mean(runs))}${high > low ? ` (${low}-${high})` : ''}`;
}

/** @type {(runs: Run[]) => string} */
const restartText = (runs) => `${runs.filter((run) => run.restarts > 0).length} of ${runs.length}`;

/** @type {(title: string, rows: Row[], textOf: (runs: Run[]) => string) => string[]} */
function tableOf(title, rows, textOf) {
  const guards = Object.keys(GUARDS).filter((name) => rows.some((row) => row.by[name]));
  const cell = (/** @type {Run[] | undefined} */ runs) => (runs ? `${textOf(runs)}; ${Math.round(mean(runs, 'lost'))}` : '');
  const lines = rows.map((row) => [row.case, row.engine, row.start, ...guards.map((name) => cell(row.by[name]))]);
  return rows.length > 0 ? [`${title}; lost requests in a run\n${table(['case', 'engine', 'start', ...guards], lines)}`] : [];
}

/** Fettle's downtime and a rival's, over the faults that the rival cures. @param {Row[]} rows @param {string} rival */
function sumsAgainst(rows, rival) {
  return startsOf(rows).flatMap((start) => Object.keys(ENGINES).flatMap((engine) => FETTLES.flatMap((guard) => {
    const measured = rows.filter((row) => row.start === start && row.engine === engine && row.by[guard] && row.by[rival]);
    const cured = measured.filter((row) => cures(row.by[rival]));
    const [ours, theirs] = [guard, rival].map((name) => sum(cured.map((row) => mean(row.by[name]))));
    const complete = measured.length === GROUPS.faults.length;
    const exact = cured.every((row) => cures(row.by[guard]));
    return cured.length > 0 ? [{ engine, guard, start, rival, faults: cured.length, complete, exact, ours, theirs, ratio: ours / theirs }] : [];
  })));
}

/** @type {(one: ReturnType<typeof sumsAgainst>[number]) => string} */
const sumText = (one) => `${nameOf(one)}: ${one.exact ? '' : 'over '}${Math.round(one.ours)} s / ${Math.round(one.theirs)} s = \
${one.ratio.toFixed(2)}, in ${one.faults} faults that ${one.rival} cures${one.complete ? '' : ' (not all were measured)'}`;

/** @type {(rows: Row[]) => string[]} */
const rivalWins = (rows) => rows.flatMap((row) => FETTLES.filter((guard) => row.by[guard]).flatMap((guard) => {
  const ours = cures(row.by[guard]) ? mean(row.by[guard]) : Infinity;
  const winners = Object.entries(row.by).filter(([name, runs]) => !GUARDS[name].isFettle && cures(runs) && mean(runs) < ours - TIE_SECONDS);
  const theirs = winners.map(([name, runs]) => `${name} ${downText(runs)} s`).join(', ');
  return theirs ? [`${nameOf({ ...row, guard })}: ${downText(row.by[guard])} s; ${theirs}`] : [];
}));

/** @type {<T>(text: string, judged: T[], missOf: (one: T) => string | false) => Requirement} */
const requirement = (text, judged, missOf) => ({ text, judged: judged.length, misses: judged.flatMap((one) => missOf(one) || []) });

/** @type {(all: Run[], sums: ReturnType<typeof sumsAgainst>) => Requirement[]} */
function requirementsOf(all, sums) {
  const runs = all.filter((run) => !run.error && GUARDS[run.guard].isFettle);
  const late = (/** @type {Run} */ run) => (!run.cured || run.down_s > allowedFor(run)) &&
    `${nameOf(run)}: ${run.cured ? '' : 'over '}${run.down_s} s, allowed ${round(allowedFor(run))} s`;
  return [
    requirement('each run could be made', all, (run) => Boolean(run.error) && `${nameOf(run)}: ${run.error}`),
    requirement("each fault is cured within its rule's time, plus the stop and the start", runs.filter((run) => CASES[run.case].rule && run.case !== 'spin'), late),
    requirement('a spinning hang takes at most 60 s plus the start', runs.filter((run) => run.case === 'spin'), late),
    requirement(`the sum is at most ${RATIO_MAX} of the script's, with a quick start`,
      sums.filter((one) => one.rival === 'script' && one.complete && one.start === 0), (one) => (!one.exact || one.ratio > RATIO_MAX) && sumText(one)),
    requirement('no healthy engine is restarted', runs.filter((run) => !CASES[run.case].rule), (run) => run.restarts > 0 && nameOf(run)),
    requirement('behind the gateway, no request of a waiting client fails', runs.filter((run) => run.guard === 'gateway'),
      (run) => run.lost_waiting > 0 && `${nameOf(run)}: ${run.lost_waiting}`),
  ];
}

/** @type {(one: Requirement) => string[]} */
function verdictLines({ text, judged, misses }) {
  if (judged === 0) return [`not measured  ${text}`];
  return [`${misses.length > 0 ? 'MISSED' : 'met'} (${misses.length || judged} of ${judged})  ${text}`, ...misses.map((miss) => `    ${miss}`)];
}

/** @param {Run[]} all */
function reportOf(all) {
  const runs = all.filter((run) => !run.error);
  const faults = rowsOf(runs, GROUPS.faults);
  const sums = ['script', 'monit'].flatMap((rival) => sumsAgainst(faults, rival));
  const [wins, requirements, loads] = [rivalWins(faults), requirementsOf(all, sums), runs.map((run) => run.load)];
  const text = [
    ...tableOf('Seconds until users are served: mean (range)', faults, downText),
    ...tableOf('Runs with a restart of the healthy engine', rowsOf(runs, GROUPS.healthy), restartText),
    ...wins.map((win) => `a rival wins  ${win}`),
    ...sums.map((one) => `sum  ${sumText(one)}`),
    ...(runs.length > 0 ? [`${runs.length} runs, at load averages from ${Math.min(...loads)} to ${Math.max(...loads)}`] : []),
    ...requirements.flatMap(verdictLines),
  ].join('\n');
  return { text, sums, rival_wins: wins, requirements, ok: requirements.every((one) => one.misses.length === 0) };
}

module.exports = { reportOf };
