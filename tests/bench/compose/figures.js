// What the benchmark `compose` counts, and what it requires.
'use strict';

const { round } = require('../lib/figures.js');

/** The setups without Fettle. */
const PEERS = ['alone', 'reload'];
const REQUESTS_PER_S = 10;
/** How long Compose or dockerd take for one command varies by about this much between hosts. */
const NOISE_S = 1;
const ALERT_AFTER_S = 60;

function kindOf({ said }) {
  if (said === 'no answer in time') return 'timed_out';
  return said === 'the answer was cut off' || said.startsWith('200 ') ? 'cut' : 'failed';
}

/**
 * The figures of one setup in one run. `requests`: [{at, ok, said}]. `commands`: when each began, in the
 * same milliseconds. `failing_s` is the longest time from the first to the last bad request of one command.
 */
function count(requests, commands, alerts) {
  const sent = requests.filter(({ at }) => at >= commands[0]);
  const bad = sent.filter(({ ok }) => !ok);
  const spans = commands.map((from, i) => {
    const times = bad.map(({ at }) => at).filter((at) => at >= from && at < (commands[i + 1] ?? Infinity));
    return times.length > 0 ? times.at(-1) - times[0] : 0;
  });
  const kinds = { failed: 0, cut: 0, timed_out: 0 };
  for (const request of bad) kinds[kindOf(request)] += 1;
  return { sent: sent.length, bad: bad.length, ...kinds, failing_s: round(Math.max(...spans) / 1000), alerts };
}

function pool(runs) {
  const sum = (key) => [key, runs.reduce((total, run) => total + run[key], 0)];
  return {
    ...Object.fromEntries(['sent', 'bad', 'failed', 'cut', 'timed_out'].map(sum)),
    failing_s: Math.max(...runs.map((run) => run.failing_s)),
    alerts: runs.flatMap((run) => run.alerts).length,
  };
}

/** `runs`: for each, the figures of `count` by setup. `commands`: how many one run has. */
function sumUp(runs, commands) {
  const setups = Object.fromEntries([...PEERS, 'fettle'].map((name) => [name, pool(runs.map((run) => run[name]))]));
  const best = Math.min(...PEERS.map((name) => setups[name].bad));
  const excess = setups.fettle.bad - best;
  // Independent errors add up as the root of their number, so more runs allow less for each.
  const noise = Math.round(NOISE_S * REQUESTS_PER_S * Math.sqrt(commands * runs.length));
  const broken = runs.flatMap(({ fettle }) => (fettle.failing_s >= ALERT_AFTER_S ? [] : fettle.alerts)
    .map((alert) => `users were failed for ${fettle.failing_s} s, and Fettle alerted: ${alert}`));
  if (excess > noise) broken.push(`${setups.fettle.bad} bad requests with Fettle, and ${best} without`);
  const ratioTo = (name) => [name, setups[name].bad > 0 ? round(setups.fettle.bad / setups[name].bad, 2) : null];
  return { setups, ratio: Object.fromEntries(PEERS.map(ratioTo)), excess, noise, runs, broken };
}

module.exports = { count, sumUp, REQUESTS_PER_S };
