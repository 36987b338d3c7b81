// How the benchmark `gateway` computes and judges: each requirement must be able to fail. Its load is tried once.
'use strict';

const assert = require('node:assert');
const test = require('node:test');
const { figuresOf, judge, medianOf, tableOf } = require('../../bench/gateway/figures.js');
const { runOnce } = require('../../bench/gateway/run.js');

const seen = (event, request) => ({
  ns: 2e9, busy_ns: 5e8, events: 2000, coalesced: 0, event_ns: { p50: event, p99: 2 * event }, request_ns: { p50: request, p99: 2 * request },
});
const USUAL = figuresOf(
  { streams: 1000, rate: 1 },
  { seen: seen(25000, 110000), proxy: { cores: 0.01, userShare: 0.3, idleBytes: 2 ** 20, bytes: 2 ** 20 + 8192000 } },
  { seen: seen(5000, 10000) },
);
const times = (key, factor) => ({ ...USUAL, [key]: factor * USUAL[key] });
const row = (proxies, streams = 1000, rate = 1) => ({ streams, rate, proxies });

test('CPU is for each event, latency is above the direct one, and memory is above the idle process', () => {
  assert.deepStrictEqual(USUAL, {
    cpu_us: 10, user_us: 3, system_us: 7, cores: 0.01, total_us: 10, event_p50_us: 20, event_p99_us: 40, request_p50_us: 100, request_p99_us: 200,
    memory_mib: 8.8, stream_kib: 8, fettled_cores: null, rate_share: 1, load_busy: 0.25, coalesced_share: 0,
  });
  assert.deepStrictEqual(medianOf([times('cpu_us', 9), times('cpu_us', 0.5), USUAL]), USUAL);
  assert.match(tableOf([row({ gateway: USUAL })]), /\| 1000 × 1 +\| gateway \| 10 µs \(3 \+ 7\) +\| 1% +\| 20 \/ 40 µs +\| 100 \/ 200 µs /);
});

test("CPU and each latency may be 1.5 times HAProxy's, and must be below the router's", () => {
  for (const key of ['cpu_us', 'event_p50_us', 'event_p99_us', 'request_p50_us', 'request_p99_us']) {
    assert.deepStrictEqual(judge([row({ gateway: times(key, 1.5), haproxy: USUAL })]).missed, []);
    assert.match(judge([row({ gateway: times(key, 1.51), haproxy: USUAL })]).missed.join(), /the limit is 1.5 times HAProxy's/);
    const slower = Object.fromEntries(Object.entries(USUAL).map(([name, value]) => [name, name.endsWith('_us') && name !== key ? value + 1 : value]));
    assert.match(judge([row({ gateway: USUAL, smg: slower })]).missed.join('\n'), /^[^\n]*it must be below smg's[^\n]*$/);
  }
});

test("at 400 and 2,000 streams, the gateway and fettled together may take HAProxy's CPU", () => {
  const missed = (factor, streams) => judge([row({ gateway: times('total_us', factor), haproxy: USUAL }, streams)]).missed.join();
  assert.strictEqual(missed(1, 400) + missed(1.01, 1000), '');
  assert.match(missed(1.01, 2000), /with fettled an event takes 10.1 µs/);
});

test('among more streams of the same rate, a stream may cost a quarter more', () => {
  for (const key of ['cpu_us', 'stream_kib']) {
    const missed = (factor) => judge([row({ gateway: times(key, 0.1) }, 400, 25), row({ gateway: USUAL }), row({ gateway: times(key, factor) }, 5000)]).missed;
    assert.deepStrictEqual(missed(1.25), []);
    assert.match(missed(1.26).join(), /^5000 streams: .*the limit is 1.25 times the \d+ at 1000 streams$/);
  }
});

test('a load that was not steady fails the run, and what was not measured is not checked', () => {
  const missed = (more) => judge([row({ haproxy: { ...USUAL, ...more } })]).missed.join();
  assert.match(missed({ rate_share: 0.96 }), /HAProxy: not a sound measurement: only 96% of the events/);
  assert.match(missed({ load_busy: 0.81 }), /the load generator was 81% busy/);
  assert.match(missed({ coalesced_share: 0.02 }), /2% of the events came together/);
  assert.match(judge([row({ gateway: USUAL })]).unchecked.join(), /set-up haproxy.*set-up smg.*growth needs two sizes/);
});

test('every event of the load passes HAProxy, and is measured', async () => {
  const { seen: { events, event_ns: event, request_ns: request }, proxy } = await runOnce('haproxy', { streams: 20, rate: 25, seconds: 2, requests: 5 }, ['env']);
  for (const figure of [events, event.p50, request.p50, proxy.cores, proxy.bytes]) assert.ok(figure > 0);
});
