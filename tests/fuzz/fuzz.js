// `./dev fuzz`: runs the targets of fettle-fuzz, one on each core, from the root of the sources.
// Exit code: 0 nothing found, 1 a finding or a run that failed, 2 wrong arguments.
'use strict';

const { execFileSync, spawn } = require('node:child_process');
const { once } = require('node:events');
const fs = require('node:fs');
const os = require('node:os');
const { parseArgs } = require('node:util');

const BUILD = 'build/fuzz';
const PROGRAM = `${BUILD}/bin/fettle-fuzz`;
const SECONDS_MAX = 86400;
const INPUT_SECONDS_MAX = 25; // an input that takes longer is a finding

/** The names of the chosen targets, and the seconds for each. Throws if an argument is wrong. */
function readArguments() {
  const { values } = parseArgs({ options: { only: { type: 'string' }, seconds: { type: 'string', default: '60' } } });
  const seconds = Number(values.seconds);
  if (!Number.isInteger(seconds) || seconds < 1 || seconds > SECONDS_MAX) {
    throw new Error(`--seconds is '${values.seconds}' (expected a whole number from 1 to ${SECONDS_MAX})`);
  }
  const all = execFileSync(PROGRAM, ['--list'], { encoding: 'utf8' }).trim().split('\n');
  const names = [...new Set(values.only?.split(',') ?? all)];
  const unknown = names.find((name) => !all.includes(name));
  if (unknown !== undefined) throw new Error(`no target '${unknown}' (expected one of ${all.join(', ')})`);
  return { names, seconds };
}

async function fuzz(name, seconds) {
  const corpus = `${BUILD}/corpus/${name}`;
  const logFile = `${BUILD}/logs/${name}.log`;
  for (const folder of [corpus, `${BUILD}/logs`, `${BUILD}/findings`]) fs.mkdirSync(folder, { recursive: true });
  const output = fs.openSync(logFile, 'w');
  const child = spawn(PROGRAM, [`--target=${name}`, `--seeds-to=${corpus}`, `-max_total_time=${seconds}`,
    `-timeout=${INPUT_SECONDS_MAX}`, `-artifact_prefix=${BUILD}/findings/${name}-`, '-print_final_stats=1',
    '-print_funcs=0', corpus],
  { stdio: ['ignore', output, output] });
  fs.closeSync(output);
  const [code, signal] = await once(child, 'exit');
  const log = fs.readFileSync(logFile, 'utf8');
  const last = (pattern) => [...log.matchAll(pattern)].at(-1)?.[1];
  return {
    name,
    logFile,
    passed: code === 0,
    executions: last(/^stat::number_of_executed_units: (\d+)/gm) ?? '0',
    edges: last(/^#\d+\s.* cov: (\d+)/gm) ?? '0',
    input: last(/Test unit written to (\S*-(?:crash|leak|oom|timeout)-\w+)/g),
    cause: /^.*(?:runtime error|broken invariant|Assertion|ERROR|fettle-fuzz:).*$/m.exec(log)?.[0] ?? `ended with ${signal ?? code}`,
  };
}

function report(results) {
  const row = (name, executions, edges, result) =>
    console.log(`${name.padEnd(16)}${executions.padStart(12)}${edges.padStart(15)}  ${result}`);
  const failed = results.filter(({ passed }) => !passed);
  for (const { name, cause, input, logFile } of failed) {
    console.log(`\n${name}: ${cause}\n  log:    ${logFile}`);
    if (input) console.log(`  replay: ${PROGRAM} --target=${name} ${input}`);
  }
  console.log();
  row('target', 'executions', 'edges covered', 'result');
  for (const one of results) row(one.name, one.executions, one.edges, one.passed ? 'ok' : 'FAILED');
  console.log(failed.length === 0 ? `fuzz: nothing found; targets run: ${results.length}`
    : `fuzz: failed: ${failed.map(({ name }) => name).join(', ')}`);
  return failed.length === 0 ? 0 : 1;
}

async function main() {
  let options;
  try {
    options = readArguments();
  } catch (error) {
    console.error(`fuzz: ${error.message}\nusage: ./dev fuzz [--only NAME,…] [--seconds N]`);
    return 2;
  }
  const waiting = [...options.names];
  const results = new Map();
  const work = async () => {
    for (let name = waiting.shift(); name; name = waiting.shift()) {
      console.error(`fuzzing ${name} for ${options.seconds} s`);
      results.set(name, await fuzz(name, options.seconds));
    }
  };
  await Promise.all(Array.from({ length: os.availableParallelism() }, work));
  return report(options.names.map((name) => results.get(name)));
}

main().then((code) => {
  process.exitCode = code;
});
