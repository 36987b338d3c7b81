// `./dev lint`: runs the linters and type checkers on new files (new_files.js), in the current folder.
// Usage: lint.js [--separately] [FILE…] | --follow-moves COMMIT.
// Exit code: 0 clean, 1 findings, 2 wrong arguments.
'use strict';

const { execFile } = require('node:child_process');
const { createHash } = require('node:crypto');
const fs = require('node:fs');
const os = require('node:os');
const path = require('node:path');
const { LIST, followMoves, languageOf, newFiles } = require('./new_files.js');

const MODULES = path.join(__dirname, 'node_modules');
const OUTPUT_BYTES_MAX = 64 << 20;

/**
 * One run of a tool. `findings` picks what counts from the output of a run that failed.
 * `passed` names files that are made when the job passes. `parts` replace a job that failed.
 * @typedef {{tool: string, command: string[], findings?: (output: string) => string, passed?: string[],
 *   parts?: () => Job[]}} Job
 */

/**
 * A file for clang-tidy, the files whose findings count with it, and the file that records a pass.
 * @typedef {{file: string, linted: string[], passed: string}} Unit
 */

const read = (file) => fs.readFileSync(file, 'utf8');
const hashOf = (value) => createHash('sha256').update(JSON.stringify(value)).digest('hex');

/**
 * A C++ file and all files of ours that it includes, directly or not.
 * @param {string} file
 * @returns {string[]}
 */
function withIncludes(file) {
  const found = new Set([file]);
  for (const one of found) {
    for (const [, name] of read(one).matchAll(/^#include "(.*)"/gm)) {
      const header = [path.dirname(one), '.', 'lib', 'tests'].map((folder) => path.join(folder, name)).find(fs.existsSync);
      if (header) found.add(header);
    }
  }
  return [...found];
}

/**
 * What clang-tidy has to check. A header is checked through a file that includes it, or else by
 * itself. clang-tidy takes tens of seconds, so a file that has passed is not checked again until it, a
 * header of ours that it includes, or the configuration changes.
 * @param {string[]} files
 * @returns {Unit[]}
 */
function unitsOf(files) {
  const headers = files.filter((file) => file.endsWith('.h'));
  const units = files.filter((file) => file.endsWith('.cc'));
  const included = new Set(units.flatMap(withIncludes));
  return [...units, ...headers.filter((header) => !included.has(header))].map((file) => {
    const inputs = withIncludes(file);
    const linted = inputs.filter((one) => files.includes(one));
    const texts = ['.clang-tidy', 'CMakeLists.txt', __filename, ...inputs].filter(fs.existsSync).map(read);
    return { file, linted, passed: `build/lint/passed-${hashOf([linted, texts])}` };
  });
}

/**
 * Writes the units into one file. It holds their text, because some checks see only the main file.
 * Its name gives it the compiler flags of together.cc in CMakeLists.txt.
 * @param {Unit[]} units
 * @returns {string[]} the arguments for clang-tidy
 */
function joined(units) {
  const files = units.map(({ file }) => file);
  const together = `build/lint/${hashOf(files)}/together.cc`;
  // Several of the units may be programs.
  const textOf = (file, index) =>
    (file.endsWith('.h') ? `#include "${path.resolve(file)}"` : read(file).replace(/^int main\(/m, `int main_${index}(`));
  fs.mkdirSync(path.dirname(together), { recursive: true });
  fs.writeFileSync(together, files.map(textOf).join('\n'));
  const folders = new Set(files.map((file) => path.resolve(file, '..')));
  return [...[...folders].map((folder) => `--extra-arg=-iquote${folder}`), together];
}

/**
 * One run for all units, since most of the time goes into the headers that they share. If it fails,
 * each half is checked, so a finding is always reported for a single file.
 * @param {Unit[]} units
 * @returns {Job}
 */
function tidyJob(units) {
  const linted = new Set(units.flatMap((unit) => unit.linted).map((one) => one.replace(/[^\w/-]/g, '\\$&')));
  const command = ['clang-tidy-22', '--quiet', '-p', 'build/lint', '--warnings-as-errors=*',
    `--header-filter=(^|/)(${[...linted].join('|')})$`];
  const job = { tool: 'clang-tidy', passed: units.map((unit) => unit.passed) };
  if (units.length === 1) return { ...job, command: [...command, units[0].file] };
  const half = Math.floor(units.length / 2);
  const parts = () => [tidyJob(units.slice(0, half)), tidyJob(units.slice(half))];
  return { ...job, command: [...command, ...joined(units)], parts };
}

/**
 * A job for the product and one for the tests.
 * @param {string[]} files
 * @param {boolean} separately a job for each file instead, even if it has passed before
 * @returns {Job[]}
 */
function clangTidy(files, separately) {
  if (separately) return unitsOf(files).map((unit) => tidyJob([unit]));
  const units = unitsOf(files).filter(({ passed }) => !fs.existsSync(passed));
  const isTest = ({ file }) => file.startsWith('tests/');
  return [units.filter(isTest), units.filter((unit) => !isTest(unit))].filter((some) => some.length > 0).map(tidyJob);
}

/**
 * tsc also checks whatever the files import; its errors in other files do not count.
 * @param {string[]} files
 * @returns {Job}
 */
function tsc(files) {
  const counts = (error) => {
    const file = /^(\S.*?)\(\d+,\d+\): error/.exec(error)?.[1];
    return file === undefined || files.includes(file);
  };
  return {
    tool: 'tsc',
    command: [process.execPath, path.join(MODULES, 'typescript/bin/tsc'), '--allowJs', '--checkJs',
      '--strict', '--noEmit', '--skipLibCheck', '--pretty', 'false', '--target', 'esnext',
      '--module', 'preserve', '--typeRoots', path.join(MODULES, '@types'), ...files],
    findings: (output) => output.split(/^(?=\S)/m).filter(counts).join(''),
  };
}

/**
 * @param {string[]} files
 * @param {boolean} separately
 * @returns {Job[]}
 */
function jobsFor(files, separately) {
  const of = (language) => files.filter((file) => languageOf(file) === language);
  const typed = (language) => of(language).filter((file) => !file.startsWith('tests/'));
  const job = (tool, command, chosen) => (chosen.length > 0 ? [{ tool, command: [...command, ...chosen] }] : []);
  const eslint = [process.execPath, path.join(MODULES, 'eslint/bin/eslint.js'), '--max-warnings=0',
    '--config', path.join(__dirname, 'eslint.config.js')];
  const mypy = ['/usr/bin/mypy', '--strict', '--follow-imports=silent', '--cache-dir=build/lint/mypy'];
  return [
    ...job('clang-format', ['clang-format-19', '--dry-run', '--Werror'], of('c++')),
    ...job('eslint', eslint, of('javascript')),
    ...job('flake8', ['/usr/bin/flake8', '--max-line-length=100'], of('python')),
    ...job('shellcheck', ['shellcheck', '--external-sources', '--source-path=SCRIPTDIR'], of('shell')),
    ...(typed('javascript').length > 0 ? [tsc(typed('javascript'))] : []),
    ...typed('python').flatMap((file) => job('mypy', mypy, [file])),
    ...clangTidy(of('c++'), separately),
  ];
}

/**
 * @param {Job} job
 * @returns {Promise<string>} what it found, or why it could not run; empty if it passed
 */
function run({ command: [program, ...args], findings = (output) => output }) {
  return new Promise((resolve) => {
    execFile(program, args, { maxBuffer: OUTPUT_BYTES_MAX }, (error, stdout, stderr) => {
      if (!error) return resolve('');
      const output = stdout + stderr.replace(/^\d+ warnings? generated\.\n/gm, '');
      resolve(Number.isInteger(error.code) && output ? findings(output) : `${error.message}\n`);
    });
  });
}

/**
 * @param {Job[]} jobs
 * @returns {Promise<string[]>} the tools that failed
 */
async function lint(jobs) {
  const failed = new Set();
  const work = async () => {
    for (let job = jobs.shift(); job; job = jobs.shift()) {
      const found = await run(job);
      if (!found) {
        for (const file of job.passed ?? []) fs.writeFileSync(file, '');
      } else if (job.parts) {
        console.error(`lint: checking in halves, because of: ${/error: .*/.exec(found) ?? found}`);
        jobs.push(...job.parts());
      } else {
        failed.add(job.tool);
        console.log(`${job.tool}:\n${found}`);
      }
    }
  };
  await Promise.all(Array.from({ length: os.availableParallelism() }, work));
  return [...failed].sort();
}

/**
 * @param {string[]} args
 * @returns {Promise<number>} the exit code
 */
async function main(args) {
  if (args[0] === '--follow-moves' && args.length === 2) {
    for (const file of followMoves(args[1])) console.log(`added to ${LIST}: ${file}`);
    return 0;
  }
  const separately = args[0] === '--separately';
  const named = args.slice(separately ? 1 : 0).map((file) => path.relative('.', file));
  const missing = named.find((file) => !fs.statSync(file, { throwIfNoEntry: false })?.isFile());
  if (missing !== undefined) {
    console.error(`lint: not a file: ${missing}\nusage: ./dev lint [--separately] [FILE…] | --follow-moves COMMIT`);
    return 2;
  }
  const files = newFiles().filter((file) => named.length === 0 || named.includes(file));
  for (const file of named.filter((one) => !files.includes(one))) {
    console.log(`lint: not a new source file, so not checked: ${file}`);
  }
  const failed = await lint(jobsFor(files, separately));
  if (failed.length === 0) {
    console.log(`lint: no findings; files checked: ${files.length}`);
    return 0;
  }
  console.log(`lint: failed: ${failed.join(', ')}`);
  console.log(`lint: a file that was only renamed or split off belongs in ${LIST}`);
  return 1;
}

main(process.argv.slice(2)).then((code) => {
  process.exitCode = code;
});
