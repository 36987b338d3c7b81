// Which lost requests count in beside.test.js and compose.test.js, and how many are allowed.
'use strict';

const assert = require('node:assert');

const ALERT_WITHIN_S = 5;
const OUTAGE_ALERTS_AFTER_S = 60;
const COMPOSE_REQUESTS_PER_S = 10;

const total = (runs, setup, figure) => runs.reduce((sum, run) => sum + run[setup][figure], 0);

/**
 * @typedef {{server: string, from: number, until: number}} Span
 * @typedef {{serving: Span[], crashes: Span[], freezes: Span[]}} History a crash lasts until the process is gone
 * @typedef {import('../../support/js/client.js').Request & {takenBy: string[], silenceMs: number}} Request
 */

/**
 * No load balancer can save a request that was sent while no node served, that ran or waited at a node as that crashed,
 * or whose node then froze for longer than the client waits.
 * @param {Request} request @param {History} history
 */
function couldBeSaved({ at, end, lastByteAt = at, silenceMs, takenBy }, { serving, crashes, freezes }) {
  const node = takenBy.at(-1);
  return serving.some(({ from, until }) => from <= at && at < until) &&
    !crashes.some(({ server, from, until }) => (!node || server === node) && at < until && end >= from) &&
    !freezes.some(({ server, from, until }) => server === node && at < from && end >= from && until - lastByteAt >= silenceMs);
}

/** A request has `failed` before its first token, or is `cut` after it. @param {Request[]} requests @param {History} history */
function countLost(requests, history) {
  const lost = requests.filter((request) => !request.ok && couldBeSaved(request, history));
  const cut = lost.filter((request) => request.firstTokenAt).length;
  return { failed: lost.length - cut, cut, twice: requests.filter(({ takenBy }) => takenBy.length > 1).length };
}

/**
 * Each run has, by setup, the figures of countLost() and its `messages`. `noise`: by how many failed requests two setups
 * may differ by chance in one run. It grows as the root of the runs, so more runs expose a steady loss.
 */
function judgeBeside({ quiet, alert, noise = 0 }, runs) {
  for (const setup of ['fettle', 'both']) {
    for (const figure of ['failed', 'cut', 'twice']) {
      const margin = figure === 'failed' ? Math.round(noise * Math.sqrt(runs.length)) : 0;
      const [count, allowed] = [total(runs, setup, figure), quiet || figure === 'twice' ? 0 : total(runs, 'alone', figure) + margin];
      assert.ok(count <= allowed, `${setup}: ${count} requests ${figure}, and ${allowed} are allowed`);
    }
    for (const run of runs) {
      const firing = run[setup].messages.filter(({ status, at_s: at }) => status === 'firing' && at < (alert?.until ?? Infinity));
      const listed = `${setup}: the alerts are ${JSON.stringify(firing)}`;
      if (quiet) assert.strictEqual(firing.length, 0, listed);
      if (!alert) continue;
      assert.strictEqual(firing.length, 1, listed);
      const [{ at_s: at, text }] = firing;
      assert.ok(at >= alert.from && at <= alert.from + ALERT_WITHIN_S && alert.says.every((pattern) => pattern.test(text)), listed);
    }
  }
}

/** `commands`: when each began. `failing_s` is the longest time from the first to the last bad request of one command. */
function countBad(requests, commands) {
  const sent = requests.filter(({ at }) => at >= commands[0]);
  const bad = sent.filter(({ ok }) => !ok).map(({ at }) => at);
  const spans = commands.map((from, i) => bad.filter((at) => at >= from && at < (commands[i + 1] ?? Infinity)))
    .map((times) => Math.max(...times) - Math.min(...times));
  return { sent: sent.length, bad: bad.length, failing_s: Math.round(Math.max(0, ...spans)) / 1000 };
}

/**
 * Each run has, by setup, the figures of countBad() and its `alerts`. A command's duration varies by about a second between
 * hosts. Such errors add up as the root of their number, so more runs expose a steady loss.
 */
function judgeCompose({ commands }, runs) {
  const [alone, reload, fettle] = ['alone', 'reload', 'fettle'].map((setup) => total(runs, setup, 'bad'));
  const [best, noise] = [Math.min(alone, reload), Math.round(COMPOSE_REQUESTS_PER_S * Math.sqrt(commands.length * runs.length))];
  assert.ok(fettle <= best + noise, `${fettle} bad requests with Fettle, and ${best} without`);
  for (const run of runs) if (run.fettle.failing_s < OUTAGE_ALERTS_AFTER_S) assert.deepStrictEqual(run.fettle.alerts, []);
}

module.exports = { COMPOSE_REQUESTS_PER_S, countBad, countLost, judgeBeside, judgeCompose };
