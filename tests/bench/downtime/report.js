// Turns runs into tables, and judges the requirements. What was not measured is not judged.
'use strict';

const { median, round } = require('../lib/figures.js');
const { table } = require('../lib/tables.js');
const { CASES, GROUPS, OF_A_PART } = require('./cases.js');
const { ENGINES } = require('./engines.js');
const { GUARDS, WAY_GUARDS } = require('./guards.js');
const { HOSTS, hostForRivals } = require('./host_kinds.js');

const RATIO_MAX = 0.5;
const TIE_SECONDS = 1;
/** The quiet host's sums that were published for 0.5.0, by guard and engine. @type {Record<string, Record<string, number>>} */
const RELEASED_TOTALS = { gateway: { llamacpp: 438, ollama: 384, vllm: 392 }, fettle: { llamacpp: 415, ollama: 423, vllm: 418 } };
const TOTAL_GROWTH_MAX = 1.1;
/** A way's median of at least so many runs may be this factor of the quickest way's, plus these seconds. */
const WAY_LIMIT = { runs: 3, factor: 1.25, seconds: 10 };
/** A model in two parts may take these seconds more for a crash than under systemd alone, and this factor of one host's time for a hang. */
const PARTS_LIMIT = { seconds: 10, factor: 1.25 };

/**
 * tests/bench/README.md explains the fields.
 * @typedef {import('./cases.js').Cell & {error?: string, cured: boolean, down_s: number, stop_s: number, start_s: number,
 *   ended_s?: number | null, restarts: number, requests: number, lost: number, lost_waiting: number, load: number}} Run
 * @typedef {{case: string, engine: string, host: string, start: number, by: Record<string, Run[]>}} Row `by`: the guards that have runs
 * @typedef {{text: string, judged: number, misses: string[]}} Requirement
 */

/** @type {(values: number[]) => number} */
const sum = (values) => values.reduce((total, one) => total + one, 0);
/** @type {(runs: Run[], field?: 'down_s' | 'lost') => number} */
const mean = (runs, field = 'down_s') => sum(runs.map((run) => run[field])) / runs.length;
/** @type {(runs?: Run[]) => boolean} */
const cures = (runs) => Boolean(runs?.every((run) => run.cured));
/** @type {(one: {case?: string, engine: string, guard?: string, host?: string, start: number}) => string} */
const nameOf = (one) => [one.case, one.engine, one.guard, one.host !== 'quiet' && one.host, one.start > 0 && `start ${one.start} s`]
  .filter(Boolean).join(', ');
/** @type {(list: {start: number}[]) => number[]} */
const startsOf = (list) => [...new Set(list.map((one) => one.start))].sort((a, b) => a - b);
const FETTLES = Object.keys(GUARDS).filter((name) => GUARDS[name].isFettle);
/** @type {(guard: string, other: string) => boolean} */
const isRivalOf = (guard, other) => !GUARDS[other].isFettle && GUARDS[other].inParts === GUARDS[guard].inParts;

/** @type {(run: Run) => number} */
const busyFor = (run) => HOSTS[run.host].busy ?? 0;
/** Until users are served. @type {(run: Run) => number} */
const allowedFor = (run) => Number(CASES[run.case].rule?.(run)) + busyFor(run) + run.start_s + (CASES[run.case].includesStop ? 0 : run.stop_s);
/** Until the faulty process has ended. A stopped one waits for no core. @type {(run: Run) => number} */
const allowedToEnd = (run) => Number(CASES[run.case].rule?.(run)) + (run.case === 'stop' ? 0 : busyFor(run));

/** @type {(runs: Run[], cases: string[]) => Row[]} */
function rowsOf(runs, cases) {
  return startsOf(runs).flatMap((start) => cases.flatMap((name) => Object.keys(HOSTS).flatMap((host) => Object.keys(ENGINES).flatMap((engine) => {
    /** @type {Row} */
    const row = { case: name, engine, host, start, by: {} };
    const alike = runs.filter((run) => run.case === name && run.engine === engine && run.start === start);
    for (const run of alike) if (run.host === (GUARDS[run.guard].isFettle ? host : hostForRivals(host))) (row.by[run.guard] ??= []).push(run);
    return alike.some((run) => run.host === host) ? [row] : [];
  }))));
}

/** A run without a cure counts as Infinity, which is null in JSON. @type {(runs: Run[]) => {median_s: number, worst_s: number}} */
function spreadOf(runs) {
  const times = runs.map((run) => (run.cured ? run.down_s : Infinity));
  return { median_s: round(median(times)), worst_s: Math.max(...times) };
}

/** @type {(runs: Run[]) => string} */
function downText(runs) {
  const textOf = (/** @type {number} */ time) => (time < Infinity ? Math.round(time) : `over ${Math.min(...runs.map((run) => run.limit))}`);
  const { median_s: middle, worst_s: worst } = spreadOf(runs);
  return `${textOf(middle)}${runs.length > 1 ? ` (worst of ${runs.length}: ${textOf(worst)})` : ''}`;
}

/** @type {(runs: Run[]) => string} */
function endedText(runs) {
  const ends = runs.map((run) => ({ ...run, cured: Number.isFinite(run.ended_s), down_s: Number(run.ended_s) }));
  const afterFree = Math.round(spreadOf(ends).median_s - busyFor(runs[0]));
  return `${downText(ends)}${busyFor(runs[0]) > 0 && cures(ends) ? ` [${afterFree}]` : ''}`;
}

/** @type {(runs: Run[]) => number} */
const restartedShare = (runs) => runs.filter((run) => run.restarts > 0).length / runs.length;

/** @type {(runs: Run[]) => string} */
const restartText = (runs) => `${runs.filter((run) => run.restarts > 0).length} of ${runs.length}`;

/** @type {(title: string, rows: Row[], textOf: (runs: Run[]) => string) => string[]} */
function tableOf(title, rows, textOf) {
  const guards = Object.keys(GUARDS).filter((name) => rows.some((row) => row.by[name]));
  const cell = (/** @type {Run[] | undefined} */ runs) => (runs ? `${textOf(runs)}; ${Math.round(mean(runs, 'lost'))}` : '');
  const lines = rows.map((row) => [row.case, row.host, row.engine, row.start, ...guards.map((name) => cell(row.by[name]))]);
  return rows.length > 0 ? [`${title}; lost requests in a run\n${table(['case', 'host', 'engine', 'start', ...guards], lines)}`] : [];
}

/** Fettle's downtime and a rival's, over the faults that the rival cures. @param {Row[]} rows @param {string} rival */
function sumsAgainst(rows, rival) {
  return startsOf(rows).flatMap((start) => Object.keys(ENGINES).flatMap((engine) => FETTLES.filter((guard) => isRivalOf(guard, rival)).flatMap((guard) => {
    const measured = rows.filter((row) => row.start === start && row.engine === engine && row.by[guard] && row.by[rival]);
    const cured = measured.filter((row) => cures(row.by[rival]));
    const [ours, theirs] = [guard, rival].map((name) => sum(cured.map((row) => mean(row.by[name]))));
    const complete = measured.length === GROUPS.summed.length;
    const exact = cured.every((row) => cures(row.by[guard]));
    return cured.length > 0 ? [{ engine, guard, start, rival, faults: cured.length, complete, exact, ours, theirs, ratio: ours / theirs }] : [];
  })));
}

/** @type {(one: ReturnType<typeof sumsAgainst>[number]) => string} */
const sumText = (one) => `${nameOf(one)}: ${one.exact ? '' : 'over '}${Math.round(one.ours)} s / ${Math.round(one.theirs)} s = \
${one.ratio.toFixed(2)}, in ${one.faults} faults that ${one.rival} cures${one.complete ? '' : ' (not all were measured)'}`;

/** Each guard's downtime over all the summed faults, with a quick start. @param {Row[]} rows */
function totalsOf(rows) {
  return Object.keys(ENGINES).flatMap((engine) => Object.keys(GUARDS).flatMap((guard) => {
    const measured = rows.filter((row) => row.start === 0 && row.engine === engine && row.by[guard]).map((row) => row.by[guard]);
    if (measured.length < GROUPS.summed.length) return [];
    const seconds = Math.round(sum(measured.map((runs) => mean(runs))));
    return [{ engine, guard, start: 0, seconds, exact: measured.every(cures), released: RELEASED_TOTALS[guard]?.[engine] }];
  }));
}

/** @type {(one: ReturnType<typeof totalsOf>[number]) => string} */
const totalText = (one) => `${nameOf(one)}: ${one.exact ? '' : 'over '}${one.seconds} s in the quiet host's ${GROUPS.summed.length} faults\
${one.released ? `; 0.5.0 had ${one.released} s` : ''}`;

/** @type {(rows: Row[]) => string[]} */
const rivalSpares = (rows) => rows.flatMap((row) => FETTLES.filter((guard) => row.by[guard]).flatMap((guard) => {
  const winners = Object.entries(row.by).filter(([name, runs]) => isRivalOf(guard, name) && restartedShare(runs) < restartedShare(row.by[guard]));
  const theirs = winners.map(([name, runs]) => `${name} ${restartText(runs)}`).join(', ');
  return theirs ? [`${nameOf({ ...row, guard })}: restarted in ${restartText(row.by[guard])}; ${theirs}`] : [];
}));

/** @type {(rows: Row[]) => string[]} */
const rivalWins = (rows) => rows.flatMap((row) => FETTLES.filter((guard) => row.by[guard]).flatMap((guard) => {
  const ours = cures(row.by[guard]) ? spreadOf(row.by[guard]).median_s : Infinity;
  const winners = Object.entries(row.by).filter(([name, runs]) => isRivalOf(guard, name) && cures(runs) && spreadOf(runs).median_s < ours - TIE_SECONDS);
  const theirs = winners.map(([name, runs]) => `${name} ${downText(runs)} s`).join(', ');
  return theirs ? [`${nameOf({ ...row, guard })}: ${downText(row.by[guard])} s; ${theirs}`] : [];
}));

/** @type {<T>(text: string, judged: T[], missOf: (one: T) => string | false) => Requirement} */
const requirement = (text, judged, missOf) => ({ text, judged: judged.length, misses: judged.flatMap((one) => missOf(one) || []) });

/** Each way's median and its limit, in the common faults that all ways have run often enough. @param {Run[]} runs */
function waysOf(runs) {
  const ways = Object.keys(WAY_GUARDS);
  return rowsOf(runs, GROUPS.common).filter(({ by }) => ways.every((guard) => by[guard]?.length >= WAY_LIMIT.runs)).flatMap(({ by, ...row }) => {
    const medians = ways.map((guard) => spreadOf(by[guard]).median_s);
    const allowed = round(WAY_LIMIT.factor * Math.min(...medians) + WAY_LIMIT.seconds);
    return ways.map((guard, i) => ({ ...row, guard, seconds: medians[i], allowed }));
  });
}

/**
 * The medians of a model in two parts and their limits, where the runs to compare with were made. If systemd alone does not cure a
 * crash on two hosts, its time on one counts.
 * @type {(runs: Run[], kind: keyof typeof OF_A_PART) => ReturnType<typeof waysOf>}
 */
function partsOf(runs, kind) {
  const rows = rowsOf(runs.filter((run) => !run.error), GROUPS.parts).filter((row) => row.host === 'quiet');
  return rows.flatMap(({ by, ...row }) => {
    const fault = CASES[row.case].atWorker ?? row.case;
    const oneHost = rows.find((one) => one.case === fault && one.engine === row.engine && one.start === row.start)?.by ?? {};
    const other = (kind === 'hangs' ? [oneHost.gateway] : [by.parts_unit, by.parts_unit && oneHost.unit]).find(cures);
    if (!OF_A_PART[kind].includes(fault) || !other) return [];
    const time = spreadOf(other).median_s;
    const allowed = round(kind === 'hangs' ? PARTS_LIMIT.factor * time : time + PARTS_LIMIT.seconds);
    return FETTLES.filter((guard) => GUARDS[guard].inParts && by[guard]).map((guard) => ({ ...row, guard, seconds: spreadOf(by[guard]).median_s, allowed }));
  });
}

/** @type {(way: ReturnType<typeof waysOf>[number]) => string | false} */
function slowWay(way) {
  if (way.seconds === Infinity) return `${nameOf(way)}: not cured`;
  return way.seconds > way.allowed && `${nameOf(way)}: ${way.seconds} s, allowed ${way.allowed} s`;
}

/** @type {(all: Run[], sums: ReturnType<typeof sumsAgainst>, totals: ReturnType<typeof totalsOf>) => Requirement[]} */
function requirementsOf(all, sums, totals) {
  const runs = all.filter((run) => !run.error && GUARDS[run.guard].isFettle);
  const late = (/** @type {Run} */ run) => (!run.cured || run.down_s > allowedFor(run)) &&
    `${nameOf(run)}: ${run.cured ? '' : 'over '}${run.down_s} s, allowed ${round(allowedFor(run))} s`;
  const endsLate = (/** @type {Run} */ run) => (run.ended_s ?? Infinity) > allowedToEnd(run) &&
    `${nameOf(run)}: ${run.ended_s ?? `over ${run.limit}`} s, allowed ${allowedToEnd(run)} s`;
  const withEnd = (/** @type {string} */ name) => runs.filter((run) => run.case === name && run.ended_s !== undefined && !GUARDS[run.guard].inParts);
  const faults = runs.filter((run) => CASES[run.case].rule);
  return [
    requirement('each run could be made', all, (run) => Boolean(run.error) && `${nameOf(run)}: ${run.error}`),
    requirement("each fault is cured within its rule's time, plus the stop and the start", faults.filter((run) => !GUARDS[run.guard].inParts), late),
    requirement('a stopped engine is ended within 30 s', withEnd('stop'), endsLate),
    requirement("a spinning engine is ended within its host's time", withEnd('spin'), endsLate),
    requirement(`the quiet host's total is at most ${TOTAL_GROWTH_MAX} times that of 0.5.0`, totals.filter((one) => one.released),
      (one) => (!one.exact || one.seconds > TOTAL_GROWTH_MAX * one.released) && totalText(one)),
    requirement(`the sum is at most ${RATIO_MAX} of the script's, with a quick start`,
      sums.filter((one) => one.rival === 'script' && one.complete && one.start === 0), (one) => (!one.exact || one.ratio > RATIO_MAX) && sumText(one)),
    requirement(`each way's median is at most ${WAY_LIMIT.factor} times the quickest way's, plus ${WAY_LIMIT.seconds} s`, waysOf(runs), slowWay),
    requirement('a model in two parts is served again', faults.filter((run) => GUARDS[run.guard].inParts), (run) => !run.cured && nameOf(run)),
    requirement(`there, a crash takes at most ${PARTS_LIMIT.seconds} s longer than under systemd alone`, partsOf(all, 'crashes'), slowWay),
    requirement(`there, a hang takes at most ${PARTS_LIMIT.factor} times as long as on one host`, partsOf(all, 'hangs'), slowWay),
    requirement('no healthy engine is restarted', runs.filter((run) => !CASES[run.case].rule), (run) => run.restarts > 0 && nameOf(run)),
    requirement('behind the gateway, no request of a waiting client fails', runs.filter((run) => GUARDS[run.guard].port),
      (run) => run.lost_waiting > 0 && `${nameOf(run)}: ${run.lost_waiting}`),
  ];
}

/** @type {(one: Requirement) => string[]} */
function verdictLines({ text, judged, misses }) {
  if (judged === 0) return [`not measured  ${text}`];
  return [`${misses.length > 0 ? 'MISSED' : 'met'} (${misses.length || judged} of ${judged})  ${text}`, ...misses.map((miss) => `    ${miss}`)];
}

/** @param {Run[]} given a run without a host is of the quiet one */
function reportOf(given) {
  const all = given.map((run) => ({ ...run, host: run.host ?? 'quiet' }));
  const runs = all.filter((run) => !run.error);
  const [faults, healthy] = [rowsOf(runs, GROUPS.faults), rowsOf(runs, GROUPS.healthy)];
  const summed = rowsOf(runs, GROUPS.summed).filter((row) => row.host === 'quiet');
  const ends = rowsOf(runs.filter((run) => run.ended_s !== undefined), ['spin', 'stop', 'start_spins', 'first_start_spins']);
  const sums = ['script', 'monit'].flatMap((rival) => sumsAgainst(summed, rival));
  const [totals, wins] = [totalsOf(summed), [...rivalWins(faults), ...rivalSpares(healthy)]];
  const [requirements, loads] = [requirementsOf(all, sums, totals), runs.map((run) => run.load)];
  const seeds = [...new Set(runs.flatMap((run) => run.seed ?? []))];
  const downtimes = faults.flatMap(({ by, ...row }) => Object.entries(by).map(([guard, made]) => ({ ...row, guard, runs: made.length, ...spreadOf(made) })));
  const text = [
    ...tableOf('Seconds until users are served: median (worst)', faults, downText),
    ...tableOf('Seconds until the faulty process has ended: median (worst) [after the CPUs are free]', ends, endedText),
    ...tableOf('Runs with a restart of the healthy engine', healthy, restartText),
    ...wins.map((win) => `a rival wins  ${win}`),
    ...sums.map((one) => `sum  ${sumText(one)}`),
    ...totals.map((one) => `total  ${totalText(one)}`),
    ...(runs.length > 0 ? [`${runs.length} runs, at load averages from ${Math.min(...loads)} to ${Math.max(...loads)}`] : []),
    ...seeds.map((seed) => `drawn with --seed ${seed}`),
    ...requirements.flatMap(verdictLines),
  ].join('\n');
  return { text, downtimes, sums, totals, rival_wins: wins, requirements, ok: requirements.every((one) => one.misses.length === 0) };
}

module.exports = { reportOf };
