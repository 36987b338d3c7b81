// The traffic of the benchmark `traffic`: reading traces, fitting shapes, and the requests of a case.
'use strict';

const assert = require('node:assert');
const test = require('node:test');
const { randomOf } = require('../../bench/lib/figures.js');
const { CASES, select, traceCases } = require('../../bench/traffic/cases.js');
const { SHAPES, draw, fit } = require('../../bench/traffic/fit.js');
const { parseTrace, readTrace } = require('../../bench/traffic/trace.js');
const { paceOf, workloadOf } = require('../../bench/traffic/workload.js');

const HEADER = 'seconds,prompt_tokens,output_tokens\n';
const caseOf = (name) => select(CASES, [name])[0];
const mean = (values) => values.reduce((sum, one) => sum + one, 0) / values.length;
const near = (value, wanted, share) => assert.ok(Math.abs(value / wanted - 1) <= share, `${value} is not near ${wanted}`);

test('each format gives the same requests, also with a BOM, CRLF and blank lines', () => {
  const texts = [
    `${HEADER}10,100,5\n11.5,200,0`,
    '\ufeffTIMESTAMP,ContextTokens,GeneratedTokens\r\n2023-11-16 18:15:59.2500000,100,5\r\n\r\n2023-11-16 18:16:00.7500000,200,0\r\n',
    'TIMESTAMP,NumImages,ContextTokens,GeneratedTokens\n2024-05-10 00:00:00+00:00,0,100,5\n"2024-05-10T01:00:01.5+01:00",2,200,0\n',
    '\ufeff{"timestamp": 0, "input_length": 100, "output_length": 5, "hash_ids": [0]}\r\n{"timestamp": 1500, "input_length": 200, "output_length": 0}\n',
  ];
  for (const text of texts) {
    assert.deepStrictEqual(parseTrace(text, 't'), [{ at: 0, prompt: 100, output: 5 }, { at: 1.5, prompt: 200, output: 1 }]);
  }
});

test('a bad trace is refused with its line', () => {
  const refusals = [
    ['', /^t: a trace needs at least two requests/],
    [`${HEADER}0,1,1\n`, /^t: a trace needs at least two/],
    ['time,in,out\n0,1,1', /^t:1: expected the header seconds,.* found "time,in,out"/],
    [`${HEADER}0,1,1\n\n1,2\n`, /^t:4: expected 3 columns, found 2/],
    [`${HEADER}0,,1`, /^t:2: prompt_tokens must be a whole number/],
    [`${HEADER}0,1,-1`, /^t:2: output_tokens must be a whole number .*"-1"/],
    [`${HEADER}0,1e9,1`, /^t:2: prompt_tokens must be/],
    [`${HEADER}5,1,1\n4,1,1`, /^t:3: time goes back/],
    ['TIMESTAMP,ContextTokens,GeneratedTokens\n2023-13-16 18:15:59,1,1', /^t:2: TIMESTAMP is not a time/],
    ['{"timestamp": 0, "input_length": 1}', /^t:1: output_length is missing/],
    ['{"timestamp": 0, "input_length": 1, "output_length": 1}\n{"timest', /^t:2: .* is not JSON/],
  ];
  for (const [text, message] of refusals) assert.throws(() => parseTrace(text, 't'), { message });
  assert.throws(() => readTrace(`${__dirname}/none.csv`), /none\.csv: cannot be read \(ENOENT\)/);
  assert.throws(() => readTrace(__dirname), /cannot be read \(EISDIR\)/);
});

test('requests of a coarse clock are spread over their tick', () => {
  const trace = parseTrace(HEADER + '0,1,1\n'.repeat(10) + '3,2,1\n'.repeat(10), 't');
  assert.strictEqual(new Set(trace.map((one) => one.at)).size, 20);
  for (const { at, prompt } of trace) assert.strictEqual(Math.floor(at / 3), prompt - 1);
});

/** Variance over mean of the arrivals in 10 s; 1 for a Poisson process. */
function dispersion(arrivals, seconds) {
  const counts = Array(seconds / 10).fill(0);
  for (const { at } of arrivals) counts[Math.floor(at / 10)] += 1;
  const usual = mean(counts);
  return mean(counts.map((count) => (count - usual) ** 2)) / usual;
}

// Computed from the pieces of the traces that shapes.json names.
const MEASURED = {
  chat: { rate: 5.08, prompt: 1158, output: 253, dispersion: 1.1 },
  code: { rate: 3.17, prompt: 2032, output: 27.9, dispersion: 55 },
  long: { rate: 3.04, prompt: 13403, output: 348, dispersion: 1.2 },
};

for (const [name, real] of Object.entries(MEASURED)) {
  test(`${name} traffic has the rate, lengths and bursts of its trace, and fits to its own shape`, () => {
    const seconds = 20000;
    const arrivals = draw(SHAPES[name], seconds, randomOf(1));
    near(arrivals.length / seconds, real.rate, 0.1);
    near(mean(arrivals.map((one) => one.prompt)), real.prompt, 0.05);
    near(mean(arrivals.map((one) => one.output)), real.output, 0.05);
    near(dispersion(arrivals, seconds), real.dispersion, 0.3);
    const tables = (shape) => [shape.gap_ms, shape.prompt_tokens, ...shape.output_tokens];
    const [MEDIAN, P90] = [7, 11];
    tables(fit(arrivals)).forEach((table, i) => [MEDIAN, P90].forEach((at) => near(table[at], tables(SHAPES[name])[i][at], 0.1)));
  });
}

test('a workload follows from its seed', () => {
  const of = (seed) => workloadOf(caseOf('chat/hang'), { seed });
  assert.deepStrictEqual(of(1), of(1));
  assert.notDeepStrictEqual(of(1).requests, of(2).requests);
});

test('a fault under bursty traffic always meets requests', () => {
  for (let seed = 1; seed <= 30; seed += 1) {
    const { requests, faultAt } = workloadOf(caseOf('code/kill'), { seed });
    near(requests.filter(({ at }) => at >= faultAt).length, 60 * 0.6 * MEASURED.code.rate, 0.45);
  }
});

test('healthy fleets outlast the default warn_after by a minute, and their loads are as named', () => {
  for (const one of select(CASES, ['healthy'])) assert.ok(workloadOf(one, { seed: 1 }).seconds >= 180);
  const share = (name, wanted) => mean(workloadOf(caseOf(name), { seed: 1 }).requests.map(wanted));
  near(share('chat/rare_errors', (one) => Number(one.unfit)), 0.01, 0.6);
  near(share('chat/overloaded', (one) => Number(one.at < 40)), 0.4, 0.15);
});

test('a short trace is replayed in a loop, and a heavy one is thinned', () => {
  const trace = parseTrace(`${HEADER}0,10,1\n1,20,2\n2,500000,9999\n`, 't');
  const { requests } = workloadOf(select(traceCases(1), ['equal'])[0], { seed: 1, trace });
  assert.deepStrictEqual(requests.map((one) => one.at), [...Array(240).keys()]);
  assert.deepStrictEqual([...new Set(requests.map((one) => one.prompt + one.output))].sort((a, b) => a - b), [11, 22, 131072]);
  assert.strictEqual(paceOf(trace), 0.05);
  assert.strictEqual(paceOf(trace.slice(0, 2)), 1);
});

test('--only takes cases, traffics and conditions, and refuses other words', () => {
  const names = (...words) => select(CASES, words).map((one) => one.name);
  assert.deepStrictEqual(names('hang', 'chat/unequal'), ['chat/hang', 'code/hang', 'long/hang', 'chat/unequal']);
  assert.strictEqual(names('faults').length + names('healthy').length, CASES.length);
  assert.throws(() => names('code/unequal'), /'code\/unequal' names no case/);
});
