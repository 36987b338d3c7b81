// From what a fleet recorded to its figures, and from the figures of several runs to pooled ones.
'use strict';

const { median, quantile, round } = require('../lib/figures.js');

/**
 * @typedef {object} Recording all times are seconds since the traffic began
 * @property {Date} startedAt
 * @property {number} seconds during which requests arrive
 * @property {string[]} nodes
 * @property {{at: number, node: string, streams: number[]} | null} fault `streams`: the requests that streamed at the node then
 * @property {(import('./clients.js').Outcome & {node: string | null})[]} outcomes
 * @property {import('./haproxy_watch.js').Change[] | null} changes at the load balancer; null if it does not show them
 * @property {{at: number, node: string, verdict: string, reason: string}[]} verdicts `degraded` or `down`
 * @property {{at: number, severity: string, text: string}[]} alerts
 *
 * @typedef {ReturnType<typeof figuresOf>} Figures
 * @typedef {ReturnType<typeof pool>} Pooled
 */

/** @type {<T>(list: T[], of: (one: T) => number) => number} */
const sum = (list, of) => list.reduce((total, one) => total + of(one), 0);

/**
 * The spans in which a node got no new requests.
 * @type {(changes: import('./haproxy_watch.js').Change[], node: string) => {from: number, to: number}[]}
 */
function spansOut(changes, node) {
  const spans = [];
  for (const { at, state } of changes.filter((one) => one.node === node)) {
    const open = spans.at(-1)?.to === Infinity;
    if (state !== 'in' && !open) spans.push({ from: at, to: Infinity });
    if (state === 'in' && open) spans[spans.length - 1].to = at;
  }
  return spans;
}

/** @param {Recording} recording */
function figuresOf({ seconds, nodes, fault, outcomes, changes, verdicts, alerts }) {
  const faultAt = fault?.at ?? Infinity;
  // No set-up can serve an unfit request, so it counts neither way.
  const counted = outcomes.filter((one) => !one.request.unfit);
  const bad = counted.filter((one) => one.failure);
  /** @type {Record<string, number>} */
  const reasons = {};
  for (const { failure } of bad) reasons[failure] = (reasons[failure] ?? 0) + 1;
  const healthyUntil = (/** @type {string} */ node) => (node === fault?.node ? faultAt : seconds);
  const needless = nodes.flatMap((node) => spansOut(changes ?? [], node)
    .map(({ from, to }) => Math.min(to, healthyUntil(node)) - from).filter((lasts) => lasts > 0));
  const [out, ...again] = fault ? spansOut(changes ?? [], fault.node).filter(({ to }) => to > faultAt) : [];
  return {
    requests: counted.length,
    bad: bad.length,
    bad_running: bad.filter((one) => one.began < faultAt && one.ended >= faultAt).length,
    bad_after: bad.filter((one) => one.began >= faultAt).length,
    reasons,
    streams_at_fault: fault?.streams.length ?? null,
    watched: changes !== null,
    out_after_s: out ? round(Math.max(0, out.from - faultAt), 2) : null,
    returns: out ? [out, ...again].filter(({ to }) => to < Infinity).length : 0,
    diversions: needless.length,
    diverted_s: round(sum(needless, (lasts) => lasts), 2),
    node_s: round(sum(nodes, healthyUntil), 2),
    bad_verdicts: verdicts.filter(({ node, at }) => node !== fault?.node || at < faultAt),
    alerts,
    // A stream that got no token is never quicker than one that was served.
    firstTokens: counted.filter((one) => one.request.stream).map((one) => one.firstToken ?? Infinity),
    // The pause of a lost stream never ends.
    pauses: counted.filter((one) => fault?.streams.includes(one.request.id)).map((one) => (one.failure ? Infinity : one.pause)),
  };
}

/** @type {(values: number[], of: (values: number[]) => number) => number | null} null also for "never" */
function statistic(values, of) {
  const value = values.length > 0 ? of(values) : NaN;
  return Number.isFinite(value) ? round(value, 2) : null;
}

/** Counts are summed, and quantiles are those of all requests together. @param {Figures[]} runs */
function pool(runs) {
  const firstTokens = runs.flatMap((run) => run.firstTokens);
  const pauses = runs.flatMap((run) => run.pauses);
  return {
    requests: sum(runs, (run) => run.requests),
    bad: sum(runs, (run) => run.bad),
    bad_running: sum(runs, (run) => run.bad_running),
    bad_after: sum(runs, (run) => run.bad_after),
    streams_hit: pauses.length,
    pause_p50_s: statistic(pauses, median),
    pause_max_s: statistic(pauses, (values) => Math.max(...values)),
    watched: runs.every((run) => run.watched),
    out_after_s: statistic(runs.map((run) => run.out_after_s ?? Infinity), median),
    diversions: sum(runs, (run) => run.diversions),
    diverted_share: round(sum(runs, (run) => run.diverted_s) / sum(runs, (run) => run.node_s), 5),
    bad_verdicts: sum(runs, (run) => run.bad_verdicts.length),
    alerts: sum(runs, (run) => run.alerts.length),
    streams: firstTokens.length,
    first_token_p50_s: statistic(firstTokens, median),
    first_token_p90_s: statistic(firstTokens, (values) => quantile(values, 0.9)),
    runs: runs.map(({ firstTokens: _, pauses: __, ...figures }) => figures),
  };
}

/** What happened, in order. @param {Recording} recording */
function timelineOf({ startedAt, fault, outcomes, changes, verdicts, alerts }) {
  const bad = outcomes.filter((one) => one.failure).map(({ began, ended, failure, node, request, text }) => {
    const { id, stream, prompt, output, unfit } = request;
    return { at: began, ended: round(ended, 2), failure, node, id, stream, prompt, output, unfit, text };
  });
  const start = { at: 0, started_at: startedAt };
  return [start, ...(fault ? [{ ...fault, fault: true }] : []), ...bad, ...(changes ?? []), ...verdicts, ...alerts]
    .sort((a, b) => a.at - b.at)
    .map((one) => ({ ...one, at: round(one.at, 2) }));
}

module.exports = { figuresOf, pool, statistic, sum, timelineOf };
