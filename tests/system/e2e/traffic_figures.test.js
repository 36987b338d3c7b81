// How the benchmark `traffic` counts and judges: each requirement must be able to fail.
'use strict';

const assert = require('node:assert');
const test = require('node:test');
const { figuresOf, pool } = require('../../bench/traffic/count.js');
const { sumsOf, tablesOf } = require('../../bench/traffic/report.js');
const { judge } = require('../../bench/traffic/requirements.js');

const idsTo = (count) => [...Array(count).keys()];
const FAULT = { at: 40, node: 'b', streams: idsTo(20) };
const outcome = (began, ended, failure = '', request = {}) =>
  ({ began, ended, failure, firstToken: 1, request: { stream: true, ...request } });
const many = (count, one) => Array(count).fill(one);
const out = (node, from, to) => [{ at: from, node, state: 'diverted' }, ...(to ? [{ at: to, node, state: 'in' }] : [])];
const figures = (more) => figuresOf({
  seconds: 100, nodes: ['a', 'b', 'c'], fault: null, outcomes: [outcome(0, 1)], changes: [], verdicts: [], alerts: [], ...more,
});
const rowOf = (name, fault, recordings) => ({
  case: name, fault,
  setups: Object.fromEntries(Object.entries(recordings).map(([setup, runs]) => [setup, pool([runs].flat().map(figures))])),
});

test('every bad request counts, by whether it ran when the fault began or began after', () => {
  const outcomes = [
    outcome(1, 2, 'status 503'), outcome(30, 70, 'silent'), outcome(39, 40, 'cut'), outcome(40, 41, 'cut'),
    outcome(35, 50), outcome(50, 50, 'status 500', { unfit: true }),
  ];
  const { requests, bad, bad_running: running, bad_after: after, reasons } = figures({ fault: FAULT, outcomes });
  assert.deepStrictEqual([requests, bad, running, after], [5, 4, 2, 1]);
  assert.deepStrictEqual(reasons, { 'status 503': 1, silent: 1, cut: 2 });
});

test('the time until the faulty node is out ignores earlier diversions and other nodes', () => {
  const of = (...changes) => figures({ fault: FAULT, changes: changes.flat() });
  const isolated = { at: 60, node: 'b', state: 'isolated' };
  const late = of(out('b', 10, 12), out('a', 41, 42), out('b', 43, 45), out('b', 50), isolated);
  assert.deepStrictEqual([late.out_after_s, late.returns, late.diversions, late.diverted_s], [3, 1, 2, 3]);
  assert.strictEqual(of(out('b', 10, 12)).out_after_s, null);
  assert.strictEqual(of(out('b', 39)).out_after_s, 0);
});

test('a verdict is bad unless it is about the faulty node after its fault', () => {
  const verdicts = [{ at: 39, node: 'b' }, { at: 41, node: 'b' }, { at: 41, node: 'c' }];
  assert.deepStrictEqual(figures({ fault: FAULT, verdicts }).bad_verdicts, [verdicts[0], verdicts[2]]);
});

test('pooling takes all requests and all node time together', () => {
  const waits = (count, firstToken) => many(count, { ...outcome(0, 9), firstToken });
  const pooled = pool([
    figures({ outcomes: waits(17, 1), changes: out('a', 94) }),
    figures({ outcomes: [...waits(2, 5), ...waits(1, null), ...many(9, outcome(0, 9, '', { stream: false }))] }),
  ]);
  assert.deepStrictEqual([pooled.first_token_p50_s, pooled.first_token_p90_s, pooled.diverted_share], [1, 5, 0.01]);
});

test('a healthy fleet misses each of its requirements just beyond the limit', () => {
  for (const [name, without] of [['fettle', 'haproxy'], ['fettle_nginx', 'nginx']]) {
    const missed = (own, alone = {}) => judge([rowOf('chat/equal', null, { [name]: own, [without]: alone })]).missed.join();
    const waits = (firstToken) => ({ outcomes: [{ ...outcome(0, 9), firstToken }] });
    const lost = (count) => ({ outcomes: many(count, outcome(0, 1, 'cut')) });
    const allowed = [[{ changes: out('a', 1, 1.6) }], [waits(1.2)], [waits(11), waits(10)], [lost(2), lost(2)]];
    for (const pair of allowed) assert.strictEqual(missed(...pair), '');
    assert.match(missed({ changes: out('a', 1, 1.7) }), /diverted for 0.233% of node time; the limit is 0.2%/);
    assert.match(missed(waits(1.21)), /first token at p90 after 1.21 s/);
    assert.match(missed(waits(11.1), waits(10)), /first token/);
    assert.match(missed(waits(null)), /first token/);
    assert.match(missed(lost(3), lost(2)), /lost requests: 3, and 2 without/);
    assert.match(missed({ verdicts: [{ at: 1, node: 'a' }] }), /bad verdicts: 1/);
    assert.match(missed({ alerts: [{ at: 1 }] }), /alerts: 1/);
  }
});

/** A run with so many bad requests after the fault, and 30 that were running. */
const losing = (count) => ({
  fault: FAULT, changes: out('b', 41), outcomes: [...many(30, outcome(39, 41, 'cut')), ...many(count, outcome(50, 51, 'cut'))],
});
const contest = (name, fettle, expert) => rowOf(name, name.split('/')[1], { fettle: losing(fettle), expert: losing(expert) });

test("hangs and slowness under chat may cost half of the expert's later requests, the rest as many in sum", () => {
  for (const name of ['chat/hang', 'chat/keepalive', 'chat/slow']) {
    assert.deepStrictEqual(judge([contest(name, 5, 10)]).missed, []);
    assert.match(judge([contest(name, 6, 10), contest('chat/kill', 0, 50)]).missed.join(), /: 6; the limit is half of the expert's 10/);
  }
  const rest = (fettle) => judge([contest('code/hang', fettle, 1), contest('chat/kill', 0, 4), contest('chat/hang', 0, 50)]).missed;
  assert.deepStrictEqual(rest(5), []);
  assert.match(rest(6).join(), /the sum of the other faults.*: 6; the limit is the expert's 5/);
});

test('each hang with 20 streams is diverted within 3 s', () => {
  const hang = (streams, at) => ({ fault: { ...FAULT, streams: idsTo(streams) }, changes: at ? out('b', at) : [] });
  const found = (...runs) => judge([rowOf('chat/keepalive', 'keepalive', { fettle_nginx: runs })]);
  assert.deepStrictEqual(found(hang(20, 43), hang(19, 90)).missed, []);
  assert.match(found(hang(20, 41), hang(20, 41), hang(20, 43.1)).missed.join(), /diverted after 3.1 s/);
  assert.match(found(hang(25)).missed.join(), /25 streams was never diverted/);
  assert.match(found(hang(19, 41)).unchecked.join(), /no hang had 20 streams/);
});

/** A run in which the fault hit streams with these pauses, or lost them. Fifty others had no pause. */
const pausing = (...pauses) => ({
  fault: FAULT, changes: out('b', 41),
  outcomes: [
    ...pauses.map((pause, id) => ({ ...outcome(30, 60, pause === 'lost' ? 'cut' : '', { id }), pause: pause === 'lost' ? 0 : pause })),
    ...many(50, { ...outcome(30, 60, '', { id: 99 }), pause: 0 }),
  ],
});

test('with the gateway, four faults lose no request, and pause the median chat stream for less than 3 or 6 s', () => {
  for (const [fault, limit] of Object.entries({ kill: 3, dead: 3, hang: 6, keepalive: 6 })) {
    const found = (traffic, ...pauses) => judge([rowOf(`${traffic}/${fault}`, fault, { gateway: pausing(...pauses) })]);
    assert.deepStrictEqual(found('chat', 1, limit - 0.01, 20).missed, []);
    assert.deepStrictEqual(found('long', 20).missed, []);
    assert.match(found('chat', 1, limit, 20).missed.join(), new RegExp(`paused for ${limit} s; it must pause for less than ${limit} s`));
    assert.match(found('code', 1, 1, 'lost').missed.join(), /bad requests: 1; none is allowed/);
    assert.match(found('chat', 1, 'lost', 'lost').missed.join(), /the median stream was lost/);
    assert.match(found('chat').unchecked.join(), /the fault hit no stream/);
  }
});

test("garbage may cost the gateway a fifth of the expert's bad requests", () => {
  const missed = (expert) => judge([rowOf('chat/garbage', 'garbage', { gateway: losing(0), expert: losing(expert) })]).missed.join();
  assert.strictEqual(missed(120), '');
  assert.match(missed(119), /30; the limit is a fifth of the expert's 149/);
});

test('with the gateway, the other faults cost no more than behind HAProxy, and a healthy fleet loses nothing', () => {
  const rest = (slow) => judge([
    rowOf('chat/slow', 'slow', { gateway: losing(slow), fettle: losing(2) }),
    rowOf('code/errors', 'errors', { gateway: losing(0), fettle: losing(3) }),
    rowOf('chat/kill', 'kill', { gateway: pausing(1), fettle: losing(50) }),
  ]).missed;
  assert.deepStrictEqual(rest(5), []);
  assert.match(rest(6).join(), /the sum of the other faults.*: 66; the limit is the 65 of Fettle with HAProxy/);
  assert.match(judge([rowOf('chat/slow', 'slow', { gateway: losing(9) })]).unchecked.join(), /other faults need the set-up fettle/);
  const lost = { outcomes: [outcome(0, 1, 'late')] };
  assert.match(judge([rowOf('chat/equal', null, { gateway: lost, haproxy: lost })]).missed.join(), /bad requests: 1; none is allowed/);
});

test('the tables show pauses, and no time until a server is out where the peer does not show it', () => {
  const tables = tablesOf([rowOf('chat/kill', 'kill', { gateway: pausing(1, 2, 4), smg: { ...pausing(1, 1, 'lost'), changes: null } })]);
  assert.match(tables, /\| chat\/kill \| 0 \(0 \+ 0\), 1 s +\| 1 \(1 \+ 0\) +\|/);
  assert.match(tables, /\| chat\/kill \| 2 s \/ 4 s +\| 1 s \/ lost +\|/);
});

test('what lacks its set-up for comparison is reported as not checked', () => {
  const { unchecked } = judge([rowOf('chat/equal', null, { fettle: {} }), rowOf('chat/kill', 'kill', { fettle: losing(9) })]);
  assert.match(unchecked.join(), /need the set-up haproxy.*need the set-ups fettle and expert/);
});

test('ratios are to the best set-up without Fettle, and the table shows the same sums', () => {
  const row = (name) => rowOf(name, 'hang', { fettle: losing(5), expert: losing(40), nginx: losing(20) });
  const rows = [row('chat/hang'), row('code/hang')];
  assert.deepStrictEqual(sumsOf(rows).all.fettle, { bad: 70, bad_running: 60, bad_after: 10, ratio: 0.7, ratio_after: 0.25 });
  assert.match(tablesOf(rows), /\| \*\*sum\*\* +\| 70 \(60 \+ 10\) +\| 140 \(60 \+ 80\) +\| 100 \(60 \+ 40\) +\|/);
});
