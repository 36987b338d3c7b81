// The bench 'resume': a member is killed in the middle of a playbook. Does the run end, and is
// nothing done or told twice? tests/bench/README.md explains it.
'use strict';

const path = require('node:path');
const { playMoments, summary } = require('../support/js/kills.js');
const { randomOf } = require('./lib/figures.js');
const { readOptions } = require('./lib/options.js');
const { playScene } = require('./lib/scenes.js');
const { table } = require('./lib/tables.js');

const USAGE = `usage: ./dev bench resume [--runs N] [--seed S] [--keep FOLDER] [--output text|json]
  --runs N        runs of the playbook, in each of which a member is killed (20)
  --seed S        when in its step each is killed (1)
  --keep FOLDER   keep there what runs that went wrong leave: logs, files, what was seen
  --output json   the last line of stdout is one JSON object with all figures`;
const STEPS = ['out', 'one', 'well', 'two', 'back'];
// A member that is restarted replays the whole log, so a new group takes over after some runs.
const RUNS_OF_A_GROUP = 20;

const tell = (text) => process.stderr.write(`${text}\n`);

/** The runs from `first` on in a group of their own; what is wrong as sentences in `why`. */
async function playGroup(moments, first, folder) {
  const keep = folder && path.join(folder, String(first + 1));
  try {
    return await playScene((scene) => playMoments(scene, { steps: STEPS, moments, first, keep }));
  } catch (error) {
    const why = [`runs ${first + 1} to ${first + moments.length}: ${error.message}`];
    return { moments: [], why, twice: 0, duplicates: 0 };
  }
}

function figuresOf(runs, groups) {
  const ended = groups
    .flatMap((group) => group.moments)
    .filter((one) => ['succeeded', 'failed'].includes(one.run.state));
  const sum = (key) => groups.reduce((total, group) => total + group[key], 0);
  const killedIn = STEPS.map((step) => [
    step,
    ended.filter((one) => one.phase === `in ${step}`).length,
  ]);
  return {
    runs,
    ended: ended.length,
    steps_repeated: sum('twice'),
    duplicates: sum('duplicates'),
    killed_in: Object.fromEntries(killedIn),
  };
}

async function main() {
  const options = readOptions({
    usage: USAGE,
    own: {
      runs: { type: 'string', default: '20' },
      seed: { type: 'string', default: '1' },
      keep: { type: 'string' },
    },
    take: (values, whole) => ({
      seed: whole('seed', 0, 2 ** 31),
      keep: values.keep && path.resolve(values.keep),
    }),
  });
  const { runs, seed, keep } = options;
  const random = randomOf(seed);
  const moments = Array.from({ length: runs }, (_, i) => ({
    step: STEPS[i % STEPS.length],
    share: random(),
  }));
  const groups = [];
  for (let first = 0; first < runs; first += RUNS_OF_A_GROUP) {
    const own = moments.slice(first, first + RUNS_OF_A_GROUP);
    groups.push(await playGroup(own, first, keep));
    tell(`${first + own.length} of ${runs} runs`);
  }
  const figures = figuresOf(runs, groups);
  const whole = groups.filter((group) => group.moments.length > 0);
  if (whole.length > 0) tell(summary(whole));
  const why = groups.flatMap((group) => group.why);
  const ok = why.length === 0 && figures.ended === runs;
  const { killed_in: killedIn, ...counts } = figures;
  console.log(table(Object.keys(counts), [Object.values(counts)]));
  console.log(table(['killed in step', ...STEPS], [['runs', ...Object.values(killedIn)]]));
  for (const sentence of why) console.log(`broken  ${sentence}`);
  if (options.json) console.log(JSON.stringify({ bench: 'resume', seed, ...figures, ok, why }));
  if (!ok) process.exitCode = 1;
}

main().catch((error) => {
  console.error(error.stack);
  process.exitCode = 1;
});
