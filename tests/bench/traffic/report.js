// The sums and ratios of a run, and its tables as the manual has them.
'use strict';

const { round } = require('../lib/figures.js');
const { table } = require('../lib/tables.js');
const { sum } = require('./count.js');
const { SETUPS } = require('./setups.js');

/**
 * @typedef {import('./requirements.js').Row} Row
 * @typedef {{bad: number, bad_running: number, bad_after: number, ratio?: number | null, ratio_after?: number | null}} Sum
 */

/**
 * The bad requests of each set-up. Fettle's get a ratio to the best peer: the set-up without Fettle that has the
 * fewest. It is null if that has none, or if no peer played.
 * @param {Row[]} rows with the same set-ups
 * @returns {Record<string, Sum>}
 */
function sumOf(rows) {
  const names = Object.keys(rows[0].setups);
  /** @type {(name: string, key: 'bad' | 'bad_running' | 'bad_after') => number} */
  const total = (name, key) => sum(rows, (row) => row.setups[name][key]);
  /** @type {(name: string, key: 'bad' | 'bad_after') => number | null} */
  const ratio = (name, key) => {
    const best = Math.min(...names.filter((one) => !SETUPS[one].fettle).map((peer) => total(peer, key)));
    return best > 0 && best < Infinity ? round(total(name, key) / best, 2) : null;
  };
  return Object.fromEntries(names.map((name) => [name, {
    bad: total(name, 'bad'),
    bad_running: total(name, 'bad_running'),
    bad_after: total(name, 'bad_after'),
    ...(SETUPS[name].fettle && { ratio: ratio(name, 'bad'), ratio_after: ratio(name, 'bad_after') }),
  }]));
}

/** @param {Row[]} rows of faults */
function sumsOf(rows) {
  const by = (/** @type {(row: Row) => string} */ keyOf) =>
    Object.fromEntries([...new Set(rows.map(keyOf))].map((key) => [key, sumOf(rows.filter((row) => keyOf(row) === key))]));
  return {
    by_fault: by((row) => String(row.fault)),
    by_traffic: by((row) => row.case.split('/')[0]),
    all: rows.length > 0 ? sumOf(rows) : {},
  };
}

/** @type {(one: Sum) => string} */
const badCell = ({ bad, bad_running: running, bad_after: after }) =>
  `${bad} (${[running, after, ...(bad > running + after ? [bad - running - after] : [])].join(' + ')})`;
/** @type {(seconds: number | null) => string} */
const time = (seconds) => (seconds === null ? 'never' : `${seconds} s`);

/** @param {Row[]} rows of faults @returns {[string, string][]} */
function faultTables(rows) {
  const names = Object.keys(rows[0].setups);
  const titles = names.map((name) => SETUPS[name].title);
  const { by_fault: byFault, by_traffic: byTraffic, all } = sumsOf(rows);
  const ratios = (/** @type {'ratio' | 'ratio_after'} */ key) => names.map((name) => all[name][key] ?? '');
  const sums = [
    ...[...Object.entries(byFault), ['**sum**', all], ...Object.entries(byTraffic).map(([key, one]) => [`of that, ${key} traffic`, one])]
      .map(([label, one]) => [label, ...Object.values(one).map(badCell)]),
    ['ratio to the best peer', ...ratios('ratio')],
    ['the same, of those that began after', ...ratios('ratio_after')],
  ];
  const cells = (/** @type {(one: Row['setups'][string]) => string} */ of) => rows.map((row) => [row.case, ...Object.values(row.setups).map(of)]);
  const cases = cells((one) => `${badCell(one)}${one.watched ? `, ${time(one.out_after_s)}` : ''}`);
  const pauses = cells((one) => (one.streams_hit > 0 ? [one.pause_p50_s, one.pause_max_s].map((s) => (s === null ? 'lost' : `${s} s`)).join(' / ') : ''));
  return [
    ['Each case: bad requests, and the time until the faulty server is out of traffic', table(['case', ...titles], cases)],
    ['The longest pause of each stream that ran at the faulty server: median / worst', table(['case', ...titles], pauses)],
    ['Bad requests for each fault: all (ran when it began + began after it [+ ended before it])', table(['fault', ...titles], sums)],
  ];
}

/** @param {Row[]} rows of healthy fleets @returns {[string, string]} */
function healthyTable(rows) {
  const cells = rows.flatMap((row) => Object.entries(row.setups).map(([name, one], i) => {
    const { title, fettle, without = '' } = SETUPS[name];
    const [p90, usual] = [one.first_token_p90_s, row.setups[without]?.first_token_p90_s];
    return [
      i === 0 ? row.case : '', title, `${one.bad} of ${one.requests}`, one.watched ? `${round(100 * one.diverted_share, 2)}%` : '',
      ...(fettle ? [one.bad_verdicts, one.alerts] : ['', '']),
      one.streams > 0 ? `${time(one.first_token_p50_s)} / ${time(p90)}` : '', p90 && usual ? round(p90 / usual, 2) : '',
    ];
  }));
  const head = ['fleet', 'set-up', 'lost', 'diverted', 'bad verdicts', 'alerts', 'first token, p50 / p90', 'ratio of p90'];
  return ['Healthy fleets', table(head, cells)];
}

/** @param {Row[]} rows */
function tablesOf(rows) {
  const [faults, healthy] = [rows.filter((row) => row.fault), rows.filter((row) => !row.fault)];
  const tables = [...(faults.length > 0 ? faultTables(faults) : []), ...(healthy.length > 0 ? [healthyTable(healthy)] : [])];
  return tables.map(([title, text]) => `${title}\n\n${text}`).join('\n');
}

module.exports = { sumsOf, tablesOf };
