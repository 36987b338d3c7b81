// The soak: three members work under faults for a long time. Does a member grow, and does every
// promise hold? README.md explains it. FETTLE_BIN_DIR names the folder of the programs.
'use strict';

const { parseArgs } = require('node:util');
const { Scene } = require('../../support/js/scene.js');
const { Run } = require('./run.js');

const USAGE = `usage: ./dev soak [OPTIONS]
  --minutes N      how long load and faults last (10; fractions are fine)
  --nodes N        nodes that each member looks at every 2 s (300; from 60 to 2000)
  --flap-every S   seconds between two kills of a node (3)
  --fault-every S  seconds between two other faults (30)
  --writes N       writes a second to the key-value store (12)
  --seed N         repeats the order and the length of the faults (default: by chance)
  --samples FILE   the samples as CSV, written during the run
  --output json    the last line of stdout is one JSON object with the figures`;

function readOptions() {
  const text = (value) => ({ type: 'string', default: String(value) });
  try {
    const { values } = parseArgs({
      options: {
        minutes: text(10),
        nodes: text(300),
        'flap-every': text(3),
        'fault-every': text(30),
        writes: text(12),
        seed: text(Math.floor(Math.random() * 1e9)),
        samples: text(''),
        output: text('text'),
      },
    });
    const within = (name, low, high) => {
      const number = Number(values[name]);
      if (number >= low && number <= high) return number;
      throw new Error(`--${name} is a number from ${low} to ${high}`);
    };
    if (!['text', 'json'].includes(values.output)) throw new Error('--output is text or json');
    return {
      minutes: within('minutes', 0.1, 10000),
      nodes: Math.floor(within('nodes', 60, 2000)),
      flapEveryMs: within('flap-every', 0.05, 3600) * 1000,
      faultEveryMs: within('fault-every', 1, 3600) * 1000,
      writes: within('writes', 1, 1000),
      seed: Math.floor(within('seed', 0, Number.MAX_SAFE_INTEGER)),
      samples: values.samples,
      json: values.output === 'json',
    };
  } catch (error) {
    console.error(`${error.message}\n${USAGE}`);
    process.exit(2);
  }
}

function memberLines([name, { memory, descriptors, threads }]) {
  const lacks = memory.not_full.length > 0
    ? `these lists are not full: ${memory.not_full.join(', ')}`
    : 'too few compactions came after the lists were full';
  return [
    `${name}: memory ${memory.kib} KiB, growth ${memory.growth_kib} (bound ${memory.bound_kib}); ` +
      `descriptors ${descriptors.before} → ${descriptors.after}; ` +
      `threads ${threads.before} → ${threads.after}`,
    memory.strict
      ? `    no allowance; KiB in each cycle of compaction: ${memory.cycles_kib.join(' ')}`
      : `    SHORT RUN, judged with an allowance for each flap and write: ${lacks}`,
  ];
}

function promiseLines({ number, name, ok, checks, failed, not_observed: unseen }) {
  const line = `${number}. ${name}: ${ok ? 'held' : 'FAILED'} (${checks} checks, ${failed} failed)`;
  return unseen ? [line, `    not observed here: ${unseen}`] : [line];
}

function report(result) {
  const listed = (counts) => Object.entries(counts).map(([key, n]) => `${key} ${n}`).join(', ');
  return [
    ...['load', 'faults', 'harness'].map((part) => `${part}: ${listed(result[part])}`),
    ...Object.entries(result.members).flatMap(memberLines),
    ...result.promises.flatMap(promiseLines),
    ...result.why.map((problem) => `soak: ${problem}`),
    result.ok ? 'The soak passed.' : `The soak FAILED. Logs and data are kept in ${result.kept}`,
  ].join('\n');
}

function ownUsage() {
  const { userCPUTime, systemCPUTime, maxRSS } = process.resourceUsage();
  const share = (userCPUTime + systemCPUTime) / 1e6 / process.uptime();
  return { cpu_share: Number(share.toFixed(3)), rss_max_kib: maxRSS };
}

async function main() {
  const options = readOptions();
  const { minutes, nodes, seed } = options;
  const print = options.json ? console.error : console.log;
  const say = (text) => print(`${process.uptime().toFixed(1).padStart(7)}  ${text}`);
  const scene = new Scene();
  process.on('exit', () => scene.processes.killAllNow());
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'])
    process.on(signal, () => scene.bus.fail(new Error(`ended by ${signal}`)));
  say(`seed ${seed}: 3 members and ${nodes} nodes for ${minutes} minutes, in ${scene.folder}`);
  const run = new Run(scene, options, say);
  const note = (error) => run.promises.progress.check(false, error.stack);
  process.on('uncaughtException', note); // a slip of the harness must not cost hours of figures
  const ended = await run.play().then(() => [], (error) => [`ended early: ${error.message}`]);
  const figures = run.figures();
  const why = [...ended, ...figures.why];
  const ok = why.length === 0;
  const kept = ok ? null : scene.folder;
  const result = { ok, minutes, nodes, seed, harness: ownUsage(), ...figures, why, kept };
  print(report(result));
  if (options.json) console.log(JSON.stringify(result));
  if (ok) await scene.clear();
  process.exit(ok ? 0 : 1);
}

main();
