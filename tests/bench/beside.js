// The bench 'beside': is anybody with Fettle worse off than with HAProxy's own checks alone?
// tests/bench/README.md explains it.
'use strict';

const path = require('node:path');
const { Scene } = require('../support/js/scene.js');
const { CASES, enginesOf, faultOf } = require('./beside/cases.js');
const { Clients, REQUESTS_PER_S, scheduleOf } = require('./beside/clients.js');
const { KINDS } = require('./beside/configs.js');
const { countLost } = require('./beside/count.js');
const { brokenDemands, summed } = require('./beside/demands.js');
const { Side } = require('./beside/side.js');
const { readOptions } = require('./lib/options.js');
const { table } = require('./lib/tables.js');

const USAGE = `usage: ./dev bench beside [--only CASE[,CASE]] [--runs N] [--seed S] [--keep FOLDER]
                          [--output text|json]
  --only CASE[,CASE]   some of the cases: ${Object.keys(CASES).join(', ')}
  --runs N             runs of each case, each with a seed of its own (1)
  --seed S             what clients ask and when, in the first run (1)
  --keep FOLDER        keep logs, configurations and Fettle's incidents there
  --output json        the last line of stdout is one JSON object with all figures`;
const FINISH_MS = 30000; // for the last answers, after the last request was asked
const ERROR_LINES = 3;

const optionsOf = () =>
  readOptions({
    usage: USAGE,
    cases: CASES,
    own: { seed: { type: 'string', default: '1' }, keep: { type: 'string' } },
    take: ({ keep }, whole) => ({ seed: whole('seed', 0, 2 ** 31), keep: keep && path.resolve(keep) }),
  });

const tell = (text) => process.stderr.write(`${text}\n`);

/** Scenes that run now. A signal ends them; each clears up by itself. */
const scenes = new Set();
let interrupted = false;

function interrupt() {
  interrupted = true;
  for (const scene of scenes) scene.bus.fail(new Error('interrupted'));
}

/** Opens when as many as were told have arrived: the set-ups of a case begin together. */
class Gate {
  constructor(count) {
    this.missing = count;
    this.opened = new Promise((resolve) => {
      this.open = resolve;
    });
  }

  arrive() {
    this.missing -= 1;
    if (this.missing === 0) this.open();
  }
}

/** Does what the plot says, each thing at its second, and waits until all of it is done. */
async function playPlot(side, plot) {
  const began = performance.now();
  const doing = [];
  for (const [second, what, ...names] of plot) {
    await side.scene.bus.pass(Math.max(0, began + second * 1000 - performance.now()));
    for (const name of names) doing.push(side.act(what, name));
    Promise.all(doing).catch(() => {}); // it is told at the end
  }
  await Promise.all(doing);
}

/** A case in one set-up: what was lost, and what people were told. */
async function playSide(side, one, seed) {
  const { bus } = side.scene;
  const clients = new Clients(bus, side.port, scheduleOf(seed, one.seconds));
  side.scene.atEnd(() => clients.stop());
  const began = performance.now();
  clients.start();
  try {
    await playPlot(side, one.plot);
  } catch (error) {
    if (bus.failure) throw error;
    return { error: error.message.split('\n').slice(0, ERROR_LINES).join(' ') };
  }
  await clients.finish(began + one.seconds * 1000 + FINISH_MS - performance.now());
  side.readTaken();
  const messages = side.messages(began + faultOf(one) * 1000);
  return { ...countLost(clients.asked, side.story), messages };
}

/** The same in a scene of its own, when the other set-ups are ready too. */
async function playKind(kind, name, run, options, gate) {
  const one = CASES[name];
  let result;
  try {
    await Scene.play(async (scene) => {
      scenes.add(scene);
      const side = new Side(scene, kind, enginesOf(one));
      const folder = options.keep && path.join(options.keep, name, `${run}-${kind}`);
      if (folder) scene.atEnd(() => side.keep(folder));
      try {
        await side.start();
      } finally {
        gate.arrive();
      }
      await gate.opened;
      result = await playSide(side, one, options.seed + run - 1);
      scenes.delete(scene);
    });
  } catch (error) {
    return { error: error.message };
  }
  return result;
}

const inWords = ({ failed, cut, pages, error }) =>
  error ? 'not played' : `${failed} failed, ${cut} cut, ${pages} pages`;

/** All runs of a case: {case, alone, fettle, both, broken}. */
async function playCase(name, options) {
  const runs = { alone: [], fettle: [], both: [] };
  for (let run = 1; run <= options.runs && !interrupted; run += 1) {
    const gate = new Gate(KINDS.length);
    const results = await Promise.all(
      KINDS.map((kind) => playKind(kind, name, run, options, gate)),
    );
    KINDS.forEach((kind, i) => runs[kind].push(results[i]));
    const said = KINDS.map((kind, i) => `${kind} ${inWords(summed([results[i]]))}`);
    tell(`${name} ${run}/${options.runs}: ${said.join(' | ')}`);
  }
  const result = { case: name };
  for (const kind of KINDS) result[kind] = summed(runs[kind]);
  result.broken = ['fettle', 'both'].flatMap((kind) =>
    brokenDemands(CASES[name], faultOf(CASES[name]), runs[kind], result.alone).map(
      (demand) => `${name}, ${kind}: ${demand}`,
    ),
  );
  return result;
}

function tableOf(cases) {
  const cells = ({ failed, cut, pages, error }) => (error ? ['-', '-', '-'] : [failed, cut, pages]);
  const figures = ['failed', 'cut', 'pages'];
  return table(
    ['case', ...KINDS.flatMap((kind) => figures.map((figure) => `${kind} ${figure}`))],
    cases.map((one) => [one.case, ...KINDS.flatMap((kind) => cells(one[kind]))]),
  );
}

async function main() {
  const options = optionsOf();
  for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, interrupt);
  const played = [];
  for (const name of options.cases) {
    tell(`${name}: ${CASES[name].tells}`);
    played.push(await playCase(name, options));
    if (interrupted) throw new Error('interrupted');
  }
  const broken = played.flatMap((one) => one.broken);
  const cases = played.map(({ broken: _, ...figures }) => figures);
  console.log(tableOf(cases));
  for (const demand of broken) console.log(`broken  ${demand}`);
  const ok = broken.length === 0;
  if (options.json) {
    const { runs, seed } = options;
    const settings = { runs, seed, requests_per_s: REQUESTS_PER_S };
    console.log(JSON.stringify({ bench: 'beside', settings, cases, ok, broken }));
  }
  if (!ok) process.exitCode = 1;
}

main().catch((error) => {
  console.error(error.stack);
  process.exitCode = 1;
});
