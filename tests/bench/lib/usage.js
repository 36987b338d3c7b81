// What processes have used, and on which core they run.
'use strict';

const { execFileSync } = require('node:child_process');
const fs = require('node:fs');
const { readThreads } = require('../../support/js/threads.js');

/** @type {(pids: number[], file: string, pattern: RegExp) => number} */
const sumOf = (pids, file, pattern) =>
  pids.flatMap((pid) => [...readThreads(pid, file).values()]).reduce((sum, text) => sum + Number(pattern.exec(text)?.[1] ?? 0), 0);

/** The run time of their living threads so far. @type {(...pids: number[]) => number} */
const cpuMsOf = (...pids) => sumOf(pids, 'schedstat', /^(\d+)/) / 1e6;

/** The same in steps of 10 ms, and with the threads that have ended. @type {(...pids: number[]) => number} */
const ticksMsOf = (...pids) => 10 * pids.flatMap((pid) => fs.readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ')[1].split(' ').slice(11, 13))
  .reduce((sum, ticks) => sum + Number(ticks), 0);

/** How often their living threads have gone to sleep so far. @type {(...pids: number[]) => number} */
const wakeUpsOf = (...pids) => sumOf(pids, 'status', /^voluntary_ctxt_switches:\s*(\d+)/m);

/** Moves this process to one core. `pinned` is a command that executes a program on another, and `unpin` moves it back. */
function pin() {
  const allowed = /^Cpus_allowed_list:\s*(\S+)/m.exec(fs.readFileSync('/proc/self/status', 'utf8'))?.[1] ?? '';
  const [first, last] = [allowed.split(/\D/)[0], allowed.split(/\D/).at(-1) ?? ''];
  if (first === last) throw new Error('this benchmark needs two cores');
  const moveTo = (/** @type {string} */ cores) => execFileSync('taskset', ['--all-tasks', '--cpu-list', '--pid', cores, String(process.pid)]);
  moveTo(first);
  return { pinned: ['taskset', '--cpu-list', last], unpin: () => moveTo(allowed) };
}

module.exports = { cpuMsOf, pin, ticksMsOf, wakeUpsOf };
