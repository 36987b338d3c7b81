// What Fettle must achieve. Each is judged on the pooled runs.
'use strict';

const { round } = require('../lib/figures.js');
const { sum } = require('./count.js');
const { SETUPS } = require('./setups.js');

const DIVERTED_SHARE_MAX = 0.002;
const FIRST_TOKEN = { factor: 1.1, seconds: 0.2 };
const HANG = { streams: 20, seconds: 3 };
const GARBAGE_SHARE_MAX = 0.2;
const HANGS = ['hang', 'keepalive'];
const HALVED = [...HANGS, 'slow'].map((fault) => `chat/${fault}`);
/** The faults of which the gateway saves every request, with the limit of the median pause under chat traffic.
 * @type {Record<string, number>} */
const SAVED_WITHIN_S = { kill: 3, dead: 3, hang: 6, keepalive: 6 };

/**
 * @typedef {import('./count.js').Pooled} Pooled
 * @typedef {{case: string, fault: string | null, setups: Record<string, Pooled>}} Row
 * @typedef {{missed: string[], unchecked: string[]}} Findings
 */

/** @type {(row: Row, name: string, findings: Findings) => void} */
function judgeHealthy(row, name, { missed, unchecked }) {
  const { title, without = '' } = SETUPS[name];
  const [own, alone] = [row.setups[name], row.setups[without]];
  const miss = (/** @type {string} */ text) => missed.push(`${row.case}, ${title}: ${text}`);
  if (own.bad_verdicts > 0) miss(`bad verdicts: ${own.bad_verdicts}; none is allowed`);
  if (own.alerts > 0) miss(`alerts: ${own.alerts}; none is allowed`);
  if (own.diverted_share > DIVERTED_SHARE_MAX) {
    miss(`diverted for ${round(100 * own.diverted_share, 3)}% of node time; the limit is ${100 * DIVERTED_SHARE_MAX}%`);
  }
  if (!alone) return void unchecked.push(`${row.case}, ${title}: lost requests and the first token need the set-up ${without}`);
  if (own.bad > alone.bad) miss(`lost requests: ${own.bad}, and ${alone.bad} without Fettle`);
  const [p90, usual] = [own.first_token_p90_s ?? Infinity, alone.first_token_p90_s ?? Infinity];
  if (usual === Infinity) unchecked.push(`${row.case}, ${title}: the first token has no p90 without Fettle`);
  if (p90 > round(Math.max(usual * FIRST_TOKEN.factor, usual + FIRST_TOKEN.seconds), 3)) {
    miss(`first token at p90 after ${p90} s, and ${usual} s without Fettle; the limit is 10% or 0.2 s more`);
  }
}

/** @type {(rows: Row[], name: string, findings: Findings) => void} */
function judgeHangs(rows, name, { missed, unchecked }) {
  const { title } = SETUPS[name];
  const runs = rows.flatMap((row) => (row.setups[name]?.runs ?? []).map((run) => ({ ...run, case: row.case })));
  const large = runs.filter((run) => (run.streams_at_fault ?? 0) >= HANG.streams);
  if (runs.length > 0 && large.length === 0) unchecked.push(`${title}: no hang had ${HANG.streams} streams`);
  for (const run of large.filter((one) => (one.out_after_s ?? Infinity) > HANG.seconds)) {
    const when = run.out_after_s === null ? 'never diverted' : `diverted after ${run.out_after_s} s`;
    missed.push(`${run.case}, ${title}: a hang with ${run.streams_at_fault} streams was ${when}; the limit is ${HANG.seconds} s`);
  }
}

/** @type {(rows: Row[], findings: Findings) => void} */
function judgeAgainstExpert(rows, { missed, unchecked }) {
  const both = rows.filter(({ setups }) => setups.fettle && setups.expert);
  if (both.length < rows.length) unchecked.push('bad requests after a fault need the set-ups fettle and expert');
  const compare = (/** @type {string} */ what, /** @type {Row[]} */ some, /** @type {boolean} */ half) => {
    const [own, expert] = ['fettle', 'expert'].map((name) => sum(some, (row) => row.setups[name].bad_after));
    if (own <= (half ? expert / 2 : expert)) return;
    missed.push(`${what}, ${SETUPS.fettle.title}: bad requests that began after the fault: ${own}; the limit is ${half ? 'half of ' : ''}the expert's ${expert}`);
  };
  for (const row of both.filter((one) => HALVED.includes(one.case))) compare(row.case, [row], true);
  compare('the sum of the other faults', both.filter((row) => !HALVED.includes(row.case)), false);
}

/** @type {(rows: Row[], findings: Findings) => void} */
function judgeGateway(rows, { missed, unchecked }) {
  const { title } = SETUPS.gateway;
  const others = rows.filter(({ fault }) => fault && !SAVED_WITHIN_S[fault]);
  for (const row of rows.filter((one) => !others.includes(one))) {
    const { bad, streams_hit: hit, pause_p50_s: pause } = row.setups.gateway;
    if (bad > 0) missed.push(`${row.case}, ${title}: bad requests: ${bad}; none is allowed`);
    if (!row.fault || !row.case.startsWith('chat/')) continue;
    const limit = SAVED_WITHIN_S[row.fault];
    if (hit === 0) unchecked.push(`${row.case}, ${title}: the fault hit no stream`);
    else if ((pause ?? Infinity) >= limit) {
      missed.push(`${row.case}, ${title}: the median stream ${pause === null ? 'was lost' : `paused for ${pause} s`}; it must pause for less than ${limit} s`);
    }
  }
  if (others.some(({ setups }) => !setups.fettle)) return void unchecked.push(`${title}: the other faults need the set-up fettle`);
  const [own, behind] = ['gateway', 'fettle'].map((name) => sum(others, (row) => row.setups[name].bad));
  if (own > behind) missed.push(`the sum of the other faults, ${title}: bad requests: ${own}; the limit is the ${behind} of ${SETUPS.fettle.title}`);
}

/** @type {(rows: Row[], findings: Findings) => void} */
function judgeGarbage(rows, { missed, unchecked }) {
  const { title } = SETUPS.gateway;
  if (rows.some(({ setups }) => !setups.expert)) return void unchecked.push(`${title}: garbage needs the set-up expert`);
  const [own, expert] = ['gateway', 'expert'].map((name) => sum(rows, (row) => row.setups[name].bad));
  if (own > GARBAGE_SHARE_MAX * expert) missed.push(`garbage, ${title}: bad requests: ${own}; the limit is a fifth of the expert's ${expert}`);
}

/** @param {Row[]} rows @returns {Findings} */
function judge(rows) {
  /** @type {Findings} */
  const findings = { missed: [], unchecked: [] };
  for (const name of Object.keys(SETUPS).filter((one) => SETUPS[one].fettle)) {
    for (const row of rows.filter((one) => !one.fault && one.setups[name])) judgeHealthy(row, name, findings);
    judgeHangs(rows.filter((row) => HANGS.includes(row.fault ?? '')), name, findings);
  }
  judgeAgainstExpert(rows.filter((row) => row.fault), findings);
  judgeGateway(rows.filter((row) => row.setups.gateway), findings);
  judgeGarbage(rows.filter((row) => row.setups.gateway && row.fault === 'garbage'), findings);
  return findings;
}

module.exports = { judge };
