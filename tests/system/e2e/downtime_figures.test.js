// `./dev bench downtime` draws its runs from a seed, and counts a response only if it is whole. Its report misses each requirement when it should.
'use strict';

const assert = require('node:assert');
const { test } = require('node:test');
const { GROUPS } = require('../../bench/downtime/cases.js');
const { draw, machineOf } = require('../../bench/downtime/draws.js');
const { reportOf } = require('../../bench/downtime/report.js');
const { resultOf } = require('../../bench/downtime/users.js');

/** @type {(more: object) => import('../../bench/downtime/report.js').Run} */
const run = (more) => ({
  case: 'kill', engine: 'ollama', guard: 'gateway', start: 0, phase: 0.5, limit: 360, cured: true, down_s: 2, stop_s: 5, start_s: 1,
  restarts: 1, requests: 9, lost: 0, lost_waiting: 0, load: 1, ...more,
});
/** @type {(...runs: object[]) => string[]} */
const misses = (...runs) => reportOf(runs.map(run)).requirements.flatMap((one) => one.misses);

test('a stream is right only with its whole text and a finish reason', () => {
  const event = (content, reason = null) => `data: ${JSON.stringify({ choices: [{ delta: { content }, finish_reason: reason }] })}\n\n`;
  const result = (...events) => resultOf(events.join(''), true, 'a b');
  assert.equal(result(event(' a'), ':\n\n', event(' b', 'length'), 'data: [DONE]\n\n'), 'right');
  assert.equal(result(event(' a'), event(' b')), 'failed');
  assert.equal(result(event(' a'), event(' a'), event(' b', 'length')), 'failed');
  assert.equal(result(event(' a'), 'data: {"error": {}}\n\n'), 'failed');
  assert.equal(result(event(' a'), event('!', 'length')), 'nonsense');
});

test('a fault may take its time plus the stop and the start, but a spinning hang gets no time for the stop', () => {
  assert.deepEqual(misses({ case: 'hang', down_s: 36 }, { case: 'spin', down_s: 61 }), []);
  assert.deepEqual(misses({ case: 'hang', down_s: 37 }, { case: 'spin', down_s: 62 }),
    ['hang, ollama, gateway: 37 s, allowed 36 s', 'spin, ollama, gateway: 62 s, allowed 61 s']);
  assert.equal(misses({ case: 'slow', cured: false, down_s: 10 }).length, 1);
});

test('a failed run, a restart of a healthy engine and a loss behind the gateway are misses; those of rivals are not', () => {
  assert.equal(misses({ error: 'no boot' }, { case: 'overload' }, { lost_waiting: 1 }).length, 3);
  assert.deepEqual(misses({ case: 'overload', guard: 'script' }, { guard: 'fettle', lost_waiting: 1 }), []);
});

test('the sum leaves out what the script does not cure, and is judged only if all faults were measured', () => {
  const runs = (seconds) => GROUPS.faults.flatMap((name) =>
    [{ case: name }, { case: name, guard: 'script', cured: name !== 'slow', down_s: name === 'slow' ? 360 : seconds }]);
  assert.deepEqual(misses(...runs(4)), []);
  assert.deepEqual(misses(...runs(3)), ['ollama, gateway: 14 s / 21 s = 0.67, in 7 faults that script cures']);
  assert.match(reportOf(runs(4).slice(1).map(run)).text, /not measured {2}the sum/);
});

test("each way's median of three runs may be 1.25 times the quickest's, plus 10 s", () => {
  const way = (name, ...times) => times.map((time) => ({ case: 'hang', guard: `${name}_in_place`, down_s: time, cured: time < 360, stop_s: 400 }));
  const others = [...way('command', 8, 20, 21), ...way('unit', 22, 22, 300)];
  assert.deepEqual(misses(...others, ...way('compose', 1, 35, 35)), []);
  assert.deepEqual(misses(...others, ...way('compose', 1, 36, 36)), ['hang, ollama, compose_in_place: 36 s, allowed 35 s']);
  assert.ok(misses(...['command', 'unit', 'compose'].flatMap((name) => way(name, 1, 360, 360))).includes('hang, ollama, unit_in_place: not cured'));
  assert.match(reportOf([...others, ...way('compose', 36, 36)].map(run)).text, /not measured {2}each way/);
});

test('a model in two parts is measured against systemd alone in a crash, and against one host in a hang', () => {
  const parts = (name, time) => ({ case: name, guard: 'parts', down_s: time, cured: time < 360 });
  const others = [{ case: 'worker_kill', guard: 'parts_unit', down_s: 4 }, { case: 'spin', down_s: 40 }];
  assert.deepEqual(misses(...others, parts('worker_kill', 14), parts('worker_spin', 50), parts('worker_power', 100)), []);
  assert.deepEqual(misses(...others, parts('worker_kill', 15), parts('worker_spin', 51), parts('worker_power', 360)),
    ['worker_power, ollama, parts', 'worker_kill, ollama, parts: 15 s, allowed 14 s', 'worker_spin, ollama, parts: 51 s, allowed 50 s']);
  const uncured = [{ guard: 'parts_unit', cured: false }, { guard: 'unit', down_s: 5 }];
  assert.deepEqual(misses(...uncured, parts('kill', 16)), ['kill, ollama, parts: 16 s, allowed 15 s']);
});

test('the report has the median and the worst, and a run without a cure is the worst', () => {
  const report = (...runs) => reportOf(runs.map((more) => run({ case: 'spin', seed: 7, ...more })));
  const { text, downtimes } = report({ down_s: 50 }, { down_s: 300 }, { down_s: 48 });
  assert.match(text, /\| 50 \(worst of 3: 300\);[^]*drawn with --seed 7/);
  assert.deepEqual(downtimes.map((row) => [row.guard, row.runs, row.median_s, row.worst_s]), [['gateway', 3, 50, 300]]);
  assert.match(report({ down_s: 50 }, { down_s: 360, cured: false }, { down_s: 48 }).text, /\| 50 \(worst of 3: over 360\);/);
});

test('a seed repeats its draws, and twelve runs have each place of a hang with the shortest responses', () => {
  const drawn = (seed) => Array.from({ length: 12 }, (_, i) => draw({ seed, case: 'spin', engine: 'llamacpp', start: 0 }, i, 12));
  assert.deepEqual(drawn(1), drawn(1));
  for (const field of ['phase', 'response']) assert.notEqual(drawn(1)[1][field], drawn(2)[1][field]);
  for (const seed of [1, 2, 3]) {
    assert.deepEqual(new Set(drawn(seed).filter((one) => one.response === 0.02).map((one) => one.wakeup)), new Set([0, 1, 2, 3]));
    for (const [i, { phase, response }] of drawn(seed).entries()) {
      assert.ok(Math.abs(phase - (i + 0.5) / 12) < 0.043, `phase ${phase} of run ${i}`);
      const { tokens, step } = machineOf({ case: 'spin', response });
      assert.ok(Math.abs(tokens * step - response) <= 0.011, `${tokens} tokens of ${step} s for ${response} s`);
    }
  }
});

test('a row that a rival wins is named', () => {
  const runs = [{ down_s: 8 }, { guard: 'monit', down_s: 3 }, { guard: 'script', down_s: 9 }];
  assert.deepEqual(reportOf(runs.map(run)).rival_wins, ['kill, ollama, gateway: 8 s; monit 3 s']);
});
