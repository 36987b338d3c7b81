// The bench 'probes': what does a look cost beside a check of HAProxy's, and does Fettle know when it
// has more to look at than it can? tests/bench/README.md explains it.
'use strict';

const { Scene } = require('../support/js/scene.js');
const { median, round } = require('./lib/figures.js');
const { readOptions } = require('./lib/options.js');
const { table } = require('./lib/tables.js');
const { FettleSite, HaproxySite, until } = require('./probes/site.js');

const CASES = {
  http: 'GET /health; HAProxy connects anew for each check, Fettle keeps its connections',
  tcp: 'connect and hang up',
  saturated: 'more looks than a core can do: Fettle says so, and wrongs no node',
  starved: 'Fettle stands still for four fifths of the time: the same',
};
const USAGE = `usage: ./dev bench probes [--only CASE[,CASE]] [--runs N] [--seconds S] [--targets N]
                          [--output text|json]
  --only CASE[,CASE]  some of the cases: ${Object.keys(CASES).join(', ')}
  --runs N            runs of each case (3)
  --seconds S         how long each run measures (10)
  --targets N         servers that are looked at once a second (2000)
  --output json       the last line of stdout is one JSON object with all figures`;
const WARM_UP_MS = 3000;
const INTERVAL_MS = 1000;
const OVERLOAD_S = 40;
const OVERLOADS = {
  saturated: { intervalMs: 10 },
  starved: { intervalMs: INTERVAL_MS, stands: 400, runs: 100 }, // both in ms
};

const optionsOf = () =>
  readOptions({
    usage: USAGE,
    cases: CASES,
    own: {
      runs: { type: 'string', default: '3' },
      seconds: { type: 'string', default: '10' },
      targets: { type: 'string', default: '2000' },
    },
    take: (_, whole) => ({ seconds: whole('seconds', 1, 3600), targets: whole('targets', 1, 10000) }),
  });

const tell = (text) => process.stderr.write(`${text}\n`);

/** CPU milliseconds for 1,000 looks, and looks a second. */
function costBetween(before, after) {
  const looks = after.looks - before.looks;
  return {
    cpu_ms: round(((after.cpu - before.cpu) * 1e6) / looks, 2),
    looks_per_s: round((looks * 1000) / (after.at - before.at), 0),
  };
}

/** Both look at the same time, so that whatever else the machine does hits both. */
async function compare(scene, kind, { targets, seconds }) {
  const settings = { kind, targets, intervalMs: INTERVAL_MS };
  const haproxy = new HaproxySite(scene, 'haproxy', settings);
  const fettle = new FettleSite(scene, 'fettled', settings);
  await Promise.all([haproxy.start(), fettle.start()]);
  await until(scene.bus, 'every node is healthy', () => fettle.isWell());
  await scene.bus.pass(WARM_UP_MS);
  const both = () => Promise.all([fettle.figures(), haproxy.figures()]);
  const before = await both();
  await scene.bus.pass(seconds * 1000);
  const after = await both();
  const [ours, theirs] = before.map((one, i) => costBetween(one, after[i]));
  const { wronged } = await fettle.says();
  return { fettle: ours, haproxy: theirs, ratio: round(ours.cpu_ms / theirs.cpu_ms, 2), wronged };
}

/** Stops the process for a while, lets it run, and so on; the answer ends that. */
function starve(pid, { stands, runs }) {
  let timer;
  const turn = (signal, next, ms) => {
    process.kill(pid, signal);
    timer = setTimeout(next, ms);
  };
  const stop = () => turn('SIGSTOP', go, stands);
  const go = () => turn('SIGCONT', stop, runs);
  stop();
  return () => {
    clearTimeout(timer);
    process.kill(pid, 'SIGCONT');
  };
}

async function overload(scene, { targets }, { intervalMs, ...starving }) {
  const fettle = new FettleSite(scene, 'fettled', { kind: 'http', targets, intervalMs });
  await fettle.start();
  await scene.bus.pass(WARM_UP_MS);
  const before = await fettle.figures();
  const feed = starving.stands ? starve(fettle.looker.pid, starving) : () => {};
  scene.atEnd(feed);
  await scene.bus.pass(OVERLOAD_S * 1000);
  feed();
  const after = await fettle.figures();
  const wanted_per_s = (targets * 1000) / intervalMs;
  return { fettle: costBetween(before, after), wanted_per_s, ...(await fettle.says()) };
}

async function playRun(name, options) {
  let result;
  await Scene.play(async (scene) => {
    result = OVERLOADS[name]
      ? await overload(scene, options, OVERLOADS[name])
      : await compare(scene, name, options);
  });
  return result;
}

function spread(values) {
  return { median: round(median(values), 2), min: Math.min(...values), max: Math.max(...values) };
}

function summed(name, runs) {
  const of = (side) => ({
    cpu_ms: spread(runs.map((run) => run[side].cpu_ms)),
    looks_per_s: spread(runs.map((run) => run[side].looks_per_s)),
  });
  const wronged = runs.flatMap((run) => run.wronged);
  const all = { case: name, runs: runs.length, fettle: of('fettle'), wronged: wronged.length };
  if (OVERLOADS[name]) {
    const told = runs.filter((run) => run.problems.some((one) => one.includes('behind'))).length;
    return { ...all, wanted_per_s: runs[0].wanted_per_s, told };
  }
  return { ...all, haproxy: of('haproxy'), ratio: spread(runs.map((run) => run.ratio)) };
}

function brokenDemands(one) {
  const broken = [];
  if (one.wronged > 0) broken.push(`${one.case}: ${one.wronged} incidents about healthy nodes`);
  if (one.ratio?.median > 1) broken.push(`${one.case}: ${one.ratio.median} times HAProxy's CPU`);
  if (one.told < one.runs) broken.push(`${one.case}: it did not say that it is behind`);
  return broken;
}

const range = ({ median: middle, min, max }) => `${middle} (${min}–${max})`;

function tableOf(cases) {
  return table(
    ['case', 'Fettle: CPU ms for 1,000 looks', 'looks/s', 'HAProxy: the same', 'checks/s', 'ratio'],
    cases.map((one) => [
      one.case,
      range(one.fettle.cpu_ms),
      one.fettle.looks_per_s.median,
      ...(one.haproxy
        ? [range(one.haproxy.cpu_ms), one.haproxy.looks_per_s.median, range(one.ratio)]
        : ['–', '–', '–']),
    ]),
  );
}

async function main() {
  const options = optionsOf();
  const cases = [];
  for (const name of options.cases) {
    tell(`${name}: ${CASES[name]}`);
    const runs = [];
    for (let run = 1; run <= options.runs; run += 1) {
      runs.push(await playRun(name, options));
      tell(`  ${run}/${options.runs}: ${JSON.stringify(runs.at(-1))}`);
    }
    cases.push(summed(name, runs));
  }
  const broken = cases.flatMap(brokenDemands);
  const ok = broken.length === 0;
  console.log(tableOf(cases));
  for (const demand of broken) console.log(`broken  ${demand}`);
  const { seconds, targets } = options;
  const settings = { seconds, targets, interval_ms: INTERVAL_MS };
  if (options.json) console.log(JSON.stringify({ bench: 'probes', settings, cases, ok, broken }));
  if (!ok) process.exitCode = 1;
}

main().catch((error) => {
  console.error(error.stack);
  process.exitCode = 1;
});
