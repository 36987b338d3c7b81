// `./dev bench heal --hangs`: does a hung engine serve again in time, in every supported set-up, and is
// one that only works long left alone? All cases run at once. tests/bench/README.md has the method.
'use strict';

const path = require('node:path');
const { median, round } = require('../lib/figures.js');
const { readOptions } = require('../lib/options.js');
const { playScene } = require('../lib/scenes.js');
const { table } = require('../lib/tables.js');
const { CASES, GROUPS } = require('./hangs/cases.js');
const { brokenRequirements, figuresOf } = require('./hangs/figures.js');
const { HangHost, missingProgram } = require('./hangs/host.js');

const USAGE = `usage: ./dev bench heal --hangs [--only CASE[,CASE]] [--runs N] [--keep FOLDER] [--output text|json]
  --only CASE[,CASE]   some of the cases: ${Object.keys(CASES).join(', ')};
                       or real (those with the real vLLM), or stand_ins (all others)
  --runs N             runs of each case (1)
  --keep FOLDER        keep each host's journal, events, alerts and requests there
  --output json        the last line of stdout is one JSON object with all figures`;
const HEAD = ['case', 'engine', 'load balancer', 'nodes', 'fault', 'diverted', 'down', 'restarted', 'serves again',
  'requests lost', 'alerts', 'result'];
const TIMES = ['diverted_s', 'down_s', 'restarted_s', 'serves_s'];

function playRun(one, folder) {
  return playScene(async (scene) => {
    const host = await HangHost.boot(scene, one);
    let story;
    try {
      story = await host.play();
    } finally {
      if (folder) await host.keep(folder, story);
    }
    return figuresOf(story);
  });
}

/** A run that fails ends its case, and no other. */
async function playCase(name, options) {
  const one = CASES[name];
  const skipped = missingProgram(one);
  const runs = [];
  const broken = [];
  try {
    while (!skipped && runs.length < options.runs) {
      const number = runs.length + 1;
      const run = await playRun(one, options.keep && path.join(options.keep, name, String(number)));
      console.error(`${name} ${number}/${options.runs}: ${JSON.stringify(run)}`);
      runs.push(run);
      broken.push(...brokenRequirements(one, run).map((text) => (options.runs > 1 ? `run ${number}: ${text}` : text)));
    }
  } catch (error) {
    broken.push(`it could not be played: ${error.message}`);
  }
  const result = broken.length > 0 ? 'broken' : 'ok';
  return { case: name, result: skipped ? 'skipped' : result, ...(skipped && { skipped }), runs, broken };
}

function faultText({ hang, work, noUnit }) {
  if (work) return `${work.kind.replace('_', ' ')} of ${work.seconds} s`;
  const begins = hang.begins === 'idle' ? 'while idle' : 'in a response';
  return [begins, hang.cpu, hang.times > 1 && 'twice', noUnit && 'no unit'].filter(Boolean).join(', ');
}

/** The medians over the runs. A case with two hangs has two of each time. */
function figureCells(runs) {
  if (runs.length === 0) return [...TIMES, 'lost', 'alerts'].map(() => '');
  const middle = (of) => round(median(runs.map(of)));
  const faults = Math.max(...runs.map((run) => run.faults.length));
  const times = (field) => Array.from({ length: faults }, (_, index) => {
    const seconds = middle((run) => run.faults[index]?.[field] ?? Infinity);
    return seconds === Infinity ? 'never' : `${seconds.toFixed(seconds < 10 ? 1 : 0)} s`;
  }).join(' / ');
  const lost = `${middle((run) => run.requests_lost)} of ${middle((run) => run.requests)}`;
  return [...TIMES.map(times), lost, middle((run) => run.alerts.length)];
}

function rowOf({ case: name, result, runs }) {
  const one = CASES[name];
  const engine = one.real ? 'real vLLM' : `${one.profile}${one.noCounters ? ', no counters' : ''}`;
  return [name, engine, one.balancer, one.nodes, faultText(one), ...figureCells(runs), result];
}

async function main() {
  const options = readOptions({
    usage: USAGE,
    cases: { ...CASES, ...GROUPS },
    own: { hangs: { type: 'boolean' }, keep: { type: 'string' } },
    take: ({ keep }) => ({ keep }),
  });
  if (process.getuid() !== 0) throw new Error('--hangs needs root, to boot hosts in namespaces');
  const names = [...new Set(options.cases.flatMap((name) => GROUPS[name] ?? name))];
  const played = await Promise.all(names.map((name) => playCase(name, options)));
  const broken = played.flatMap((one) => one.broken.map((text) => `${one.case}: ${text}`));
  const skipped = played.filter((one) => one.skipped).map((one) => `${one.case}: ${one.skipped}`);
  console.log(table(HEAD, played.map(rowOf)));
  for (const text of skipped) console.log(`skipped  ${text}`);
  for (const text of broken) console.log(`broken  ${text}`);
  const ok = broken.length === 0 && skipped.length < played.length;
  const cases = played.map(({ broken: _, ...rest }) => rest);
  if (options.json) console.log(JSON.stringify({ bench: 'heal', runs: options.runs, cases, ok, broken, skipped }));
  if (!ok) process.exitCode = 1;
}

function playHangs() {
  main().catch((error) => {
    console.error(error.message);
    process.exitCode = 1;
  });
}

module.exports = { playHangs };
