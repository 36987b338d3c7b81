// The bench 'drill': Fettle breaks a model server on purpose. Does it tell rightly what became of that,
// does it stop when it must, and what follows if it failed? tests/bench/README.md explains it.
'use strict';

const { CASES } = require('./drill/cases.js');
const { Stage, SICK } = require('./drill/stage.js');
const { playCases } = require('./lib/cases.js');
const { table } = require('./lib/tables.js');

const USAGE = `usage: ./dev bench drill [--only CASE[,CASE]] [--runs N] [--keep FOLDER]
                         [--output text|json]
  --only CASE[,CASE]   some of the cases: ${Object.keys(CASES).join(', ')}
  --runs N             runs of each case (1)
  --keep FOLDER        keep the host's journal and what Fettle tells of it there
  --output json        the last line of stdout is one JSON object with all figures`;
const WARM_UP_MS = 20000; // Fettle compares servers by their past
const AFTERWARDS_MS = 5000;
const NEAR_MS = 500; // so much the drill's times may differ from those that others see

/** What follows a drill that failed. */
async function consequences(stage) {
  const { doubts } = await stage.host.ask('status');
  const asks = doubts.map((doubt) => `${doubt.playbook} ${doubt.asks ? 'asks' : 'will ask'}`);
  await stage.waitForWorkingDay();
  return { at_once: asks, next_day: await stage.dieAgain('chat-c') };
}

async function playRun(scene, one, folder) {
  const stage = await Stage.boot(scene, one);
  await scene.bus.pass(WARM_UP_MS);
  const report = await stage.play(one);
  const ended = one.playbook ? await consequences(stage) : undefined;
  await scene.bus.pass(AFTERWARDS_MS);
  await stage.stop();
  if (folder) await stage.keep(folder);
  const began = Date.parse(report.started_at);
  const over = Date.parse(report.finished_at);
  const left = stage.changes.find(
    ({ server, state, at }) => server === SICK && state !== 'ready' && at >= began,
  );
  const lost = stage.requests.filter(({ ok, end }) => !ok && end >= began && end <= over);
  return {
    state: report.state,
    why: [report.reason, ...report.missed].filter(Boolean).join('; '),
    detected_ms: report.detected_ms,
    out_ms: report.out_ms,
    out_seen_ms: left ? left.at - began : null,
    healed_ms: report.healed_ms,
    requests_lost: report.requests_lost,
    lost_seen: lost.length,
    pages: report.pages,
    wronged: report.wronged,
    consequences: ended,
  };
}

function brokenDemands(one, run) {
  const broken = [];
  const demand = (holds, text) => holds || broken.push(text);
  demand(one.ends === 'any' || run.state === one.ends, `it ${run.state}, not ${one.ends}: ${run.why}`);
  const both = run.out_ms !== null && run.out_seen_ms !== null;
  const alike = both ? Math.abs(run.out_ms - run.out_seen_ms) <= NEAR_MS : run.out_ms === run.out_seen_ms;
  const stopped = run.state === 'stopped';
  demand(run.wronged.length === 0 || stopped, `${run.wronged.join(', ')} left traffic, too`);
  demand(alike || stopped, `out after ${run.out_ms} ms, and HAProxy says ${run.out_seen_ms} ms`);
  demand(run.requests_lost >= run.lost_seen || stopped,
    `${run.requests_lost} requests lost, and users say ${run.lost_seen}`);
  if (one.playbook) {
    const { at_once: atOnce, next_day: next } = run.consequences;
    demand(atOnce.join() === 'replace-sick-node will ask', `at once: ${atOnce}`);
    demand(next.asks.includes('replace-sick-node'), 'the playbook does not ask the next day');
    demand(next.admin === 'isolated', 'a dead server stays in traffic the next day');
  }
  return broken;
}

const sumUp = (one, runs) => ({ runs, broken: runs.flatMap((run) => brokenDemands(one, run)) });

const ms = (value) => (value === null ? 'never' : `${value} ms`);

const tableOf = (cases) => table(
  ['case', 'drill', 'detected', 'out', 'out, says HAProxy', 'healed', 'lost, says Fettle / users',
    'pages'],
  cases.flatMap(({ case: name, runs }) =>
    runs.map((run) => [name, run.state, ms(run.detected_ms), ms(run.out_ms), ms(run.out_seen_ms),
      ms(run.healed_ms), `${run.requests_lost} / ${run.lost_seen}`, run.pages])),
);

playCases({
  bench: 'drill',
  usage: USAGE,
  cases: CASES,
  tells: (one) => one.tells,
  playRun,
  sumUp,
  tableOf,
});
