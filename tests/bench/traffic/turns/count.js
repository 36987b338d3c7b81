// The figures of conversations, beside those that ../count.js gives for all traffic.
'use strict';

const { median, round } = require('../../lib/figures.js');
const { figuresOf, pool, statistic, sum } = require('../count.js');

/**
 * @typedef {import('../count.js').Recording & Pick<import('./server.js').Ledger, 'reads' | 'loads'> &
 *   {warmUp: number, outcomes: (import('./fleet.js').Outcome & {node: string | null})[]}} Recording
 * @typedef {ReturnType<typeof poolTurns>} Pooled
 */

const SUMMED = /** @type {const} */ (['turns', 'hit_failed', 'wrong', 'partial_calls', 'repeated_calls', 'loads']);

/** Failures, loads and alerts count from the start; turns, cache hits and first tokens after the warm-up. @param {Recording} recording */
function turnFiguresOf(recording) {
  const { warmUp, seconds, outcomes, fault, nodes } = recording;
  const counts = (/** @type {number} */ at) => at >= warmUp && at <= seconds;
  const completed = outcomes.filter((one) => one.completed && counts(one.ended));
  const reads = recording.reads.filter(({ at }) => counts(at));
  const waits = (/** @type {boolean} */ forCall) => outcomes
    .filter(({ began, request: { output: [reasoning, text] } }) => counts(began) && (reasoning + text === 0) === forCall)
    .map((one) => one.firstToken ?? Infinity);
  // A failed turn is sent again with the same number.
  const hit = outcomes.filter((one) => fault?.streams.includes(one.request.id) && one.began <= fault.at && one.ended >= fault.at);
  return {
    ...figuresOf(recording),
    turns: completed.length,
    turns_by_node: nodes.map((node) => completed.filter((one) => one.node === node).length),
    cached_tokens: sum(reads, (one) => one.cached),
    reusable_tokens: sum(reads, (one) => one.reusable),
    loads: recording.loads.length,
    hit_failed: hit.filter((one) => !one.completed).length,
    wrong: outcomes.filter((one) => one.wrong).length,
    partial_calls: sum(outcomes, (one) => one.partialCalls),
    repeated_calls: sum(outcomes, (one) => one.repeatedCalls),
    // The gateway holds a call until it is whole. Turns that begin with one would show that, and not the routing.
    firstTokens: waits(false),
    firstCalls: waits(true),
    pauses: hit.map((one) => (one.completed ? one.pause : Infinity)),
  };
}

/** @param {ReturnType<typeof turnFiguresOf>[]} runs */
function poolTurns(runs) {
  const sums = /** @type {Record<typeof SUMMED[number], number>} */ (Object.fromEntries(SUMMED.map((key) => [key, sum(runs, (run) => run[key])])));
  const reusable = sum(runs, (run) => run.reusable_tokens);
  const hits = reusable > 0 ? round(sum(runs, (run) => run.cached_tokens) / reusable, 3) : null;
  return {
    ...sums,
    turns_by_run: runs.map((run) => run.turns),
    cache_hits: hits,
    first_call_p50_s: statistic(runs.flatMap((run) => run.firstCalls), median),
    ...pool(runs.map(({ firstCalls: _, ...figures }) => figures)),
  };
}

module.exports = { poolTurns, turnFiguresOf };
