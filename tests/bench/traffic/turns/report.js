// The tables of conversations, and what the gateway must achieve in them.
'use strict';

const { round } = require('../../lib/figures.js');
const { table } = require('../../lib/tables.js');
const { SETUPS } = require('../setups.js');
const { TURN_CASES } = require('./cases.js');

/** @typedef {{case: string, fault: string | null, setups: Record<string, import('./count.js').Pooled>}} Row */

/** The set-up without Fettle that completed the most turns. @param {Row} row @returns {string | undefined} */
const bestPeerOf = ({ setups }) =>
  Object.keys(setups).filter((name) => !SETUPS[name].fettle && setups[name].turns > 0).sort((a, b) => setups[b].turns - setups[a].turns)[0];

/** Adds each set-up's turns as a ratio to the best peer's. @param {Row} row */
function withRatios(row) {
  const best = bestPeerOf(row);
  const rated = Object.entries(row.setups).map(([name, one]) => [name, { ratio: best ? round(one.turns / row.setups[best].turns, 3) : null, ...one }]);
  return { ...row, best_peer: best ?? null, setups: Object.fromEntries(rated) };
}

/** @param {Row[]} rows */
function turnTablesOf(rows) {
  /** @type {(title: string, some: Row[], head: string[], of: (one: Row['setups'][string] & {ratio: number | null}) => unknown[]) => string[]} */
  const tableOf = (title, some, head, of) => {
    const cells = some.flatMap((row) => Object.entries(withRatios(row).setups).map(([name, one], i) => [i === 0 ? row.case : '', SETUPS[name].title, ...of(one)]));
    return some.length > 0 ? [`${title}\n\n${table(['case', 'set-up', ...head], cells)}`] : [];
  };
  /** @type {(none: string, ...all: (number | null)[]) => string} */
  const times = (none, ...all) => all.map((seconds) => (seconds === null ? none : `${seconds} s`)).join(' / ');
  return [
    ...tableOf('Conversations', rows, ['turns (each run)', 'ratio to the best peer', 'failed', 'cache hits', 'first token, p50 / p90', 'of a lone call, p50', 'model loads'], (one) => [
      `${one.turns} (${one.turns_by_run.join(', ')})`, one.ratio ?? '', one.bad, one.cache_hits === null ? '' : `${round(100 * one.cache_hits)}%`,
      one.streams > 0 ? times('never', one.first_token_p50_s, one.first_token_p90_s) : '', times('', one.first_call_p50_s), one.loads || '',
    ]),
    ...tableOf('Turns that ran at the faulty server', rows.filter((row) => row.fault), ['failed', 'longest pause, median / worst', 'wrong', 'calls in part', 'calls twice'], (one) => [
      `${one.hit_failed} of ${one.streams_hit}`, one.streams_hit > 0 ? times('lost', one.pause_p50_s, one.pause_max_s) : '', one.wrong, one.partial_calls, one.repeated_calls,
    ]),
  ].join('\n');
}

/** @param {Row} row @param {import('../requirements.js').Findings} findings */
function judgeTurns(row, { missed, unchecked }) {
  const { ratioMin, failedShareMax, setups } = /** @type {import('./cases.js').Case} */ (TURN_CASES.find((one) => one.name === row.case));
  const [own, best, where] = [row.setups.gateway, bestPeerOf(row), `${row.case}, ${SETUPS.gateway.title}`];
  if (!own) return;
  const forbidden = {
    'wrong responses': own.wrong,
    'calls that arrived twice': own.repeated_calls,
    'bad verdicts': own.bad_verdicts,
    ...(failedShareMax && { 'calls that arrived in part': own.partial_calls }),
    ...(!row.fault && { 'failed turns': own.bad, alerts: own.alerts }),
  };
  for (const [what, count] of Object.entries(forbidden)) if (count > 0) missed.push(`${where}: ${what}: ${count}; none is allowed`);
  if (ratioMin) {
    const absent = setups.filter((name) => !row.setups[name]?.turns);
    if (absent.length > 0) unchecked.push(`${where}: no turns of ${absent.join(', ')} to compare`);
    if (best && own.turns < ratioMin * row.setups[best].turns) {
      missed.push(`${where}: turns: ${own.turns}; it needs ${ratioMin} times the ${row.setups[best].turns} of ${SETUPS[best].title}`);
    }
  }
  if (failedShareMax) {
    if (own.streams_hit === 0) unchecked.push(`${where}: the fault hit no turn`);
    if (own.hit_failed > failedShareMax * own.streams_hit) {
      missed.push(`${where}: ${own.hit_failed} of the ${own.streams_hit} turns at the faulty server failed; the limit is ${100 * failedShareMax}%`);
    }
  }
}

module.exports = { judgeTurns, turnTablesOf, withRatios };
