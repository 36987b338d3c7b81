// The benchmark `compose`: what do users lose by an operator's Compose commands, with Fettle and without?
// tests/bench/README.md explains it.
'use strict';

const { ComposeSite } = require('../support/js/compose_site.js');
const { sumUp } = require('./compose/figures.js');
const { Side } = require('./compose/side.js');
const { playCases } = require('./lib/cases.js');
const { table } = require('./lib/tables.js');

const SETUPS = ['alone', 'reload', 'fettle'];
const WARM_UP_MS = 10000;
const BETWEEN_MS = 25000;
const AFTER_MS = 70000; // so that an alert after 60 s is counted

const CASES = {
  scale: {
    tells: 'scaling from 3 replicas to 5, and then to 2',
    commands: [5, 2].map((count) => (site) => site.compose(`up -d --scale llm=${count}`)),
  },
  deploy: {
    tells: 'a new image for all replicas',
    prepare: (site) => site.newEngineImage(),
    commands: [(site) => site.compose('up -d')],
  },
  dockerd: {
    tells: 'a restart of dockerd',
    commands: [(site) => site.sh('systemctl restart docker')],
  },
};

const USAGE = `usage: ./dev bench compose [--only CASE[,CASE]] [--runs N] [--keep FOLDER] [--output text|json]
  --only CASE[,CASE]   some of the cases: ${Object.keys(CASES).join(', ')}
  --runs N             runs of each case (1)
  --keep FOLDER        keep each host's requests and last state there
  --output json        the last line of stdout is one JSON object with all figures`;

async function playRun(scene, { prepare = () => {}, commands }, folder) {
  const deb = await ComposeSite.pack(scene);
  const sides = [];
  for (const setup of SETUPS) sides.push(await Side.boot(scene, deb, setup));
  const onAll = (work) => Promise.all(sides.map(work));
  await onAll((side) => prepare(side.site));
  await onAll((side) => side.startUsers());
  await scene.bus.pass(WARM_UP_MS);
  for (const command of commands) {
    const watchedMs = command === commands.at(-1) ? AFTER_MS : BETWEEN_MS;
    await Promise.all([onAll((side) => side.operate(command)), scene.bus.pass(watchedMs)]);
  }
  return Object.fromEntries(await onAll(async (side) => [side.setup, await side.finish(folder)]));
}

const verdictOf = ({ excess, noise }) =>
  (excess > 0 ? `${excess} more than without Fettle; the noise is ${noise}` : 'no more than without Fettle');

const tableOf = (cases) => table(
  ['case', 'setup', 'sent', 'bad', 'failed', 'cut', 'timed out', 'failing for', 'alerts', "Fettle's ratio"],
  cases.flatMap((one) => Object.entries(one.setups).map(([name, its]) =>
    [one.case, name, its.sent, its.bad, its.failed, its.cut, its.timed_out, `${its.failing_s} s`, its.alerts,
      name === 'fettle' ? verdictOf(one) : one.ratio[name] ?? '-'])),
);

if (ComposeSite.skip(__filename)) process.exit(2);
playCases({
  bench: 'compose',
  usage: USAGE,
  cases: CASES,
  tells: (one) => one.tells,
  playRun,
  sumUp: (one, runs) => sumUp(runs, one.commands.length),
  tableOf,
});
