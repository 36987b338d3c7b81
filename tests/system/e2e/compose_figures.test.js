// How the benchmark `compose` counts bad requests, and when it fails.
'use strict';

const assert = require('node:assert');
const { test } = require('node:test');
const { count, sumUp } = require('../../bench/compose/figures.js');

const bad = (at, said = '502 Bad Gateway') => ({ at, ok: false, said });
/** The figures of a setup that lost `lost` requests, one every 100 ms. */
const losing = (lost, alerts = []) => count(Array.from({ length: lost }, (_, i) => bad(i * 100)), [0], alerts);
const run = (alone, reload, fettle, alerts) =>
  ({ alone: losing(alone), reload: losing(reload), fettle: losing(fettle, alerts) });

test('every kind of bad request counts from the first command on, and each command has its own outage', () => {
  const requests = [bad(500), bad(1000), bad(3000, 'no answer in time'), { at: 4000, ok: true, said: '' },
    bad(90000, 'the answer was cut off'), bad(91000, '200 data: {')];
  assert.deepStrictEqual(count(requests, [1000, 90000], []),
    { sent: 5, bad: 4, failed: 1, cut: 2, timed_out: 1, failing_s: 2, alerts: [] });
});

test('Fettle is held against the better setup without it', () => {
  const { ratio, broken } = sumUp([run(200, 50, 100)], 1);
  assert.deepStrictEqual(ratio, { alone: 0.5, reload: 2 });
  assert.deepStrictEqual(broken, ['100 bad requests with Fettle, and 50 without']);
});

test('a loss within the noise is reported, and fails once it repeats', () => {
  const once = sumUp([run(50, 50, 58)], 1);
  assert.deepStrictEqual([once.excess, once.broken], [8, []]);
  assert.strictEqual(sumUp(Array(3).fill(run(50, 50, 58)), 1).broken.length, 1);
});

test('an alert needs users who were failed for 60 s', () => {
  assert.strictEqual(sumUp([run(700, 700, 600, ['down'])], 1).broken.length, 1);
  assert.deepStrictEqual(sumUp([run(700, 700, 601, ['down'])], 1).broken, []);
});
