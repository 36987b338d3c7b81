// The bench 'heal': how long is a model server gone, and who mends it: Fettle, or HAProxy's checks
// and systemd? tests/bench/README.md explains it.
'use strict';

const path = require('node:path');
const { CASES } = require('./heal/cases.js');
const { brokenDemands, summed } = require('./heal/demands.js');
const { playHangs } = require('./heal/hangs.js');
const { playOneSlot } = require('./heal/one_slot.js');
const { Side, RUNTIMES, SET_UPS } = require('./heal/side.js');
const { playCases } = require('./lib/cases.js');
const { table } = require('./lib/tables.js');

const USAGE = `usage: ./dev bench heal [--only CASE[,CASE]] [--runs N] [--keep FOLDER]
                        [--runtime systemd|podman] [--output text|json]
       ./dev bench heal --hangs …      hangs of every kind, behind each load balancer: tests/bench/README.md
       ./dev bench heal --one-slot …   long responses and hangs at real engines: tests/bench/README.md
  --only CASE[,CASE]   some of the cases: ${Object.keys(CASES).join(', ')}
  --runs N             runs of each case (1)
  --runtime podman     the model servers are containers with --restart always, not units
  --keep FOLDER        keep the hosts' journals and Fettle's incidents and runs there
  --output json        the last line of stdout is one JSON object with all figures`;
const WARM_UP_MS = 20000; // Fettle compares servers by their past
const AFTERWARDS_MS = 5000;

/** Waits until the sick server serves in every set-up, or until the time is over. */
async function watchRepair({ bus }, sides, seconds) {
  const isOver = () => sides.every((side) => side.served() !== null);
  await bus.until('the server serves in every set-up', seconds * 1000, isOver).catch((error) => {
    if (bus.failure) throw error;
  });
  await bus.pass(AFTERWARDS_MS);
}

/** What all of them give. If one fails, the others come to their end first: the scene clears up. */
async function allOf(promises) {
  await Promise.allSettled(promises);
  return Promise.all(promises);
}

/** One run of a case in all set-ups at the same time: its figures by set-up. */
async function playRun(scene, one, folder, { runtime }) {
  const names = Object.keys(SET_UPS);
  const sides = await allOf(names.map((name) => Side.boot(scene, name, RUNTIMES[runtime])));
  await scene.bus.pass(WARM_UP_MS);
  await Promise.all(sides.map((side) => side.strike(one)));
  await watchRepair(scene, sides, one.seconds);
  await Promise.all(sides.map((side) => side.stop()));
  if (folder) await Promise.all(sides.map((side) => side.keep(path.join(folder, side.name))));
  const figures = await Promise.all(sides.map((side) => side.figures()));
  return Object.fromEntries(names.map((name, i) => [name, figures[i]]));
}

function sumUp(one, runs) {
  const of = (setUp) => runs.map((run) => run[setUp]);
  const figures = Object.keys(SET_UPS).map((setUp) => [setUp, summed(of(setUp))]);
  const demands = (setUp) =>
    brokenDemands(one, of(setUp), of('without'), SET_UPS[setUp]).map(
      (demand) => `${SET_UPS[setUp].text}: ${demand}`,
    );
  return { ...Object.fromEntries(figures), broken: [...demands('fettle'), ...demands('standby')] };
}

const seconds = (ms) => (ms === null ? 'never' : `${(ms / 1000).toFixed(1)} s`);

function tableOf(cases) {
  return table(
    ['case', 'with', 'out of traffic', 'standby serves', 'serves again', 'requests lost', 'pages'],
    cases.flatMap((one) =>
      Object.entries(SET_UPS).map(([name, { text, standby }]) => {
        const { out_of_traffic_ms: out, repaired_ms: repaired, requests_lost: lost } = one[name];
        const serving = standby ? seconds(one[name].standby_serving_ms) : '';
        return [one.case, text, seconds(out), serving, seconds(repaired), lost, one[name].pages];
      }),
    ),
  );
}

if (process.argv.includes('--one-slot')) {
  playOneSlot();
} else if (process.argv.includes('--hangs')) {
  playHangs();
} else {
  playCases({
    bench: 'heal',
    usage: USAGE,
    cases: CASES,
    choices: { runtime: Object.keys(RUNTIMES) },
    tells: (one) => one.tells,
    playRun,
    sumUp,
    tableOf,
  });
}
