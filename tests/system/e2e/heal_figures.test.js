// What the bench 'heal' makes of its runs, and which demands it finds broken.
'use strict';

const assert = require('node:assert');
const { test } = require('node:test');
const { CASES } = require('../../bench/heal/cases.js');
const { brokenDemands, summed } = require('../../bench/heal/demands.js');

const run = (more = {}) => ({
  out_of_traffic_ms: 100, repaired_ms: 5000, requests_lost: 0, pages: 0, told: [], ...more,
});

test('a server that never served again is later than any time', () => {
  const never = run({ repaired_ms: null });
  assert.strictEqual(summed([run(), run({ repaired_ms: 7000 }), never]).repaired_ms, 7000);
  assert.strictEqual(summed([run(), never]).repaired_ms, null);
  assert.strictEqual(summed([run(), run({ repaired_ms: 7000 })]).repaired_ms, 6000);
});

test('Fettle must mend in every run, and lose no more than the others do over all runs', () => {
  const broken = (fettle, others) => brokenDemands(CASES.hang, fettle, others);
  assert.deepStrictEqual(broken([run(), run()], [run(), run()]), []);
  assert.deepStrictEqual(broken([run(), run({ repaired_ms: null })], [run(), run()]), [
    'in 1 of 2 runs the server did not serve again within 90 s',
  ]);
  const lost = (count) => run({ requests_lost: count });
  assert.deepStrictEqual(broken([lost(2), lost(0)], [lost(1), lost(1)]), []);
  assert.deepStrictEqual(broken([lost(2), lost(1)], [lost(1), lost(1)]), [
    '3 requests lost; without Fettle it was 2',
  ]);
});

test('a standby must serve in every run', () => {
  const broken = (...runs) => brokenDemands(CASES.kill, runs, [run()], { standby: true });
  assert.deepStrictEqual(broken(run({ standby_serving_ms: 200 })), []);
  assert.deepStrictEqual(broken(run({ standby_serving_ms: 200 }), run({ standby_serving_ms: null })), [
    'the standby did not serve in every run',
  ]);
});

test('nobody is paged while the others carry the load, but once if it keeps crashing', () => {
  const told = (...texts) => run({ pages: texts.length, told: texts });
  assert.deepStrictEqual(brokenDemands(CASES.kill, [told('down')], [run()]), [
    "pages: 1, allowed: 0: 'down'",
  ]);
  assert.deepStrictEqual(brokenDemands(CASES.crash_loop, [told('it crashes')], [run()]), []);
  assert.strictEqual(brokenDemands(CASES.crash_loop, [told('a', 'b')], [run()]).length, 1);
});
