// The bench 'detect': which faults does Fettle see, after how long, by what, and whom does it wrong?
// tests/bench/README.md explains it.
'use strict';

const { Scene } = require('../support/js/scene.js');
const { FAULTS, SICK } = require('./detect/faults.js');
const { Stage } = require('./detect/stage.js');
const { median, round } = require('./lib/figures.js');
const { readOptions } = require('./lib/options.js');
const { table } = require('./lib/tables.js');

const USAGE = `usage: ./dev bench detect [--only FAULT[,FAULT]] [--runs N] [--seconds N]
                          [--output text|json]
  --only FAULT[,FAULT]  some of the faults: ${Object.keys(FAULTS).join(', ')}
  --runs N              runs of each fault (1)
  --seconds N           how long each is watched, unless it is found before
  --output json         the last line of stdout is one JSON object with all figures`;
const WARM_UP_S = 20;
const AFTERWARDS_S = 5; // whom it wrongs after it found the fault

const optionsOf = () =>
  readOptions({
    usage: USAGE,
    cases: FAULTS,
    own: { seconds: { type: 'string' } },
    take: ({ seconds }, whole) => ({ seconds: seconds && whole('seconds', 1, 7200) }),
  });

const tell = (text) => process.stderr.write(`${text}\n`);

/** What is to happen has happened to the sick server: when, and by what. */
function found(stage, expected, began) {
  const { events, watch } = stage;
  if (expected === 'alone') return null;
  const first = (value) => events.first('verdict.changed', { node: SICK, value }, began);
  const said = expected === 'out' ? first('down') : (first('degraded') ?? first('down'));
  if (!said) return null;
  if (expected !== 'out') return { at: said.arrived, by: said.reason };
  const out = watch.changeTo(SICK, 'maint', began);
  return out ? { at: out.at, by: said.reason } : null;
}

/** Verdicts and isolations that nobody deserved. */
function wrongs(stage, expected, began) {
  const guilty = (node) => node === SICK && ['out', 'found'].includes(expected);
  const verdicts = stage.events.all.filter(
    (event) =>
      event.kind === 'verdict.changed' &&
      event.value === 'down' &&
      event.arrived >= began &&
      !guilty(event.node),
  );
  const isolations = stage.watch.changes.filter(
    ({ server, state, at }) => state === 'maint' && at >= began && !guilty(server),
  );
  return { verdicts, isolations };
}

async function playFault(stage, fault, seconds) {
  const { bus } = stage.scene;
  await stage.start();
  await stage.pass(WARM_UP_S);
  if (fault.idle) {
    stage.clients.stop();
    await stage.pass(2);
  }
  const began = performance.now();
  const doing = Promise.resolve(fault.begin(stage, seconds));
  doing.catch((error) => bus.fail(error));
  const end = began + seconds * 1000;
  let hit = null;
  while (!hit && performance.now() < end) {
    await stage.pass(0.1);
    hit = found(stage, fault.expected, began);
  }
  await doing;
  if (hit) await stage.pass(AFTERWARDS_S);
  const wrong = wrongs(stage, fault.expected, began);
  return {
    detected_ms: hit && hit.at - began,
    by: hit?.by,
    bad_requests: stage.clients.failed(began, hit ? hit.at : performance.now()).length,
    wrong_verdicts: wrong.verdicts.map((event) => `${event.node}: ${event.reason}`),
    wrong_isolations: wrong.isolations.map((change) => change.server),
  };
}

async function playRun(name, seconds = FAULTS[name].seconds) {
  let result;
  await Scene.play(async (scene) => {
    result = await playFault(new Stage(scene), FAULTS[name], seconds);
  });
  return result;
}

const spread = (values) =>
  values.length === 0 ? null : { median: round(median(values), 0), max: round(Math.max(...values), 0) };

function summed(name, runs) {
  const { expected } = FAULTS[name];
  const hits = runs.filter((run) => run.detected_ms !== null);
  const count = (key) => runs.reduce((sum, run) => sum + run[key].length, 0);
  return {
    fault: name,
    expected,
    runs: runs.length,
    detected: hits.length,
    wrong_verdicts: count('wrong_verdicts'),
    wrong_isolations: count('wrong_isolations'),
    detected_ms: spread(hits.map((run) => run.detected_ms)),
    bad_requests: spread(runs.map((run) => run.bad_requests)),
    by: [...new Set(hits.map((run) => run.by))],
  };
}

const isAsExpected = (one) =>
  one.wrong_verdicts === 0 &&
  one.wrong_isolations === 0 &&
  (one.expected === 'alone' || one.detected === one.runs);

const seconds = (ms) => `${round(ms / 1000)} s`;

function tableOf(faults) {
  return table(
    ['fault', 'expected', 'found', 'median', 'max', 'bad requests', 'wrong verdicts', 'wrong isolations'],
    faults.map((one) => [
      one.fault,
      one.expected,
      one.expected === 'alone' ? '–' : `${one.detected} of ${one.runs}`,
      one.detected_ms ? seconds(one.detected_ms.median) : '–',
      one.detected_ms ? seconds(one.detected_ms.max) : '–',
      one.bad_requests.median,
      one.wrong_verdicts,
      one.wrong_isolations,
    ]),
  );
}

async function main() {
  const options = optionsOf();
  const faults = [];
  for (const name of options.cases) {
    tell(`${name}: ${FAULTS[name].tells}`);
    const runs = [];
    for (let run = 1; run <= options.runs; run += 1) {
      const result = await playRun(name, options.seconds);
      tell(`  ${run}/${options.runs}: ${JSON.stringify(result)}`);
      runs.push(result);
    }
    faults.push(summed(name, runs));
  }
  console.log(tableOf(faults));
  const ok = faults.every(isAsExpected);
  if (options.json) console.log(JSON.stringify({ bench: 'detect', faults, ok }));
  if (!ok) process.exitCode = 1;
}

main().catch((error) => {
  console.error(error.stack);
  process.exitCode = 1;
});
