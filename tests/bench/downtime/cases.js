// The cases, and the time that Fettle's rules allow for each fault. All times are in seconds.
'use strict';

const { GUARDS } = require('./guards.js');
const { HOSTS } = require('./host_kinds.js');

/**
 * @typedef {object} Machine
 * @property {number} step the time of a token
 * @property {number} prefill prompt tokens a second
 * @property {number} every the time between users' requests; it is out of step with every guard's interval
 * @property {number} [context] tokens, where Ollama's default is too small
 * @property {boolean} [isSlow]
 *
 * @typedef {object} Cell one run to be made
 * @property {string} case
 * @property {string} engine
 * @property {string} guard
 * @property {string} host
 * @property {number} start the time in which the engine loads its model
 * @property {number} seed of the next three
 * @property {number} phase from 0 to 1: where in the guard's interval the fault comes
 * @property {number} wakeup where in the engine's loop a hang strikes (device.js)
 * @property {number} response the time of the users' responses
 * @property {number} limit a fault that lasts so long counts as not cured
 *
 * @typedef {object} Case
 * @property {Machine} machine
 * @property {number} seconds about how long it takes; long cases begin first
 * @property {(cell: Pick<Cell, 'guard' | 'host' | 'start'>) => number} [rule] from the fault until the restart that cures it.
 *   A healthy case has none
 * @property {boolean} [includesStop] the rule's time lasts until the faulty process has ended
 * @property {boolean} [hangs] a thread of the running engine does
 * @property {string} [atWorker] the fault that the worker of a model in two parts gets
 * @property {boolean} [real] it needs a real engine
 * @property {string} [capture] of the compiler that it replays
 * @property {boolean} [baseline] Fettle first gets time to learn the engine's speed
 * @property {number} [runsBefore] the engine has run for so long when its guard is set up
 * @property {boolean} [disturbs] it takes a whole core, so it runs after all other cases
 */

/** @type {Machine} */
const FAST = { step: 0.02, prefill: 2000, every: 7.3 };
/** @type {Machine} */
const SLOW = { step: 0.15, prefill: 25, every: 14.3, context: 16384, isSlow: true };
const NO_START_SECONDS = 120;
const OFF_SECONDS = 90; // a host without power
const CANARY = 30; // its interval
const POLLS = 10; // two intervals of the probe `progress`
const NOTICE = 3; // of an exit, and of the engine's return

/** @type {Case} */
const START_SPINS = { machine: FAST, seconds: 70, real: true, rule: ({ start }) => Math.max(60, 2 * start) + POLLS };

/** @type {Record<string, Case>} */
const CASES = {
  kill: { machine: FAST, seconds: 5, rule: () => NOTICE },
  term: { machine: FAST, seconds: 5, rule: () => NOTICE },
  // Without the gateway, only a canary may show that the engine has work.
  hang: { machine: FAST, seconds: 30, hangs: true, rule: ({ guard }) => 20 + POLLS + (GUARDS[guard].port ? 0 : CANARY) },
  spin: { machine: FAST, seconds: 60, hangs: true, includesStop: true, rule: ({ host }) => HOSTS[host].spin },
  stop: { machine: FAST, seconds: 30, includesStop: true, rule: () => 30 },
  garbage: { machine: FAST, seconds: 50, rule: () => 2 * CANARY + POLLS },
  // One canary notices the slowness, and one confirms it.
  slow: { machine: FAST, seconds: 280, baseline: true, rule: () => 120 + 2 * CANARY + POLLS },
  // The intervals double from 30 s, so the one that outlasts the fault is at most 120 s.
  no_start: { machine: FAST, seconds: 200, rule: () => NO_START_SECONDS + 120 + NOTICE },
  start_hangs: { machine: FAST, seconds: 70, rule: ({ start }) => Math.max(60, 2 * start) + POLLS },
  start_spins: START_SPINS,
  first_start_spins: { ...START_SPINS, seconds: 310, runsBefore: 240 },
  compile_75: { machine: FAST, seconds: 75, real: true, capture: 'numba-long' },
  compile_flat: { machine: FAST, seconds: 75, real: true, capture: 'mesa-long' },
  compile_200: { machine: FAST, seconds: 200, real: true, capture: 'numba-many' },
  long_response: { machine: SLOW, seconds: 600 },
  long_prompt: { machine: SLOW, seconds: 600 },
  slow_start: { machine: FAST, seconds: 240 },
  overload: { machine: SLOW, seconds: 240, baseline: true },
  neighbour: { machine: FAST, seconds: 210, baseline: true, disturbs: true },
};

/** The faults that each part of a model in two parts gets. */
const OF_A_PART = { crashes: ['kill', 'term'], hangs: ['hang', 'spin', 'stop'] };
for (const name of Object.values(OF_A_PART).flat()) CASES[`worker_${name}`] = { ...CASES[name], hangs: false, atWorker: name };
CASES.worker_power = { machine: FAST, seconds: OFF_SECONDS, atWorker: 'power', rule: () => OFF_SECONDS };

const GROUPS = {
  faults: Object.keys(CASES).filter((name) => CASES[name].rule),
  healthy: Object.keys(CASES).filter((name) => !CASES[name].rule),
  summed: ['kill', 'term', 'hang', 'spin', 'garbage', 'slow', 'no_start', 'start_hangs'],
  common: ['kill', 'hang', 'spin'],
  parts: [...Object.values(OF_A_PART).flat(), ...Object.keys(CASES).filter((name) => CASES[name].atWorker), 'slow_start'],
  compilations: Object.keys(CASES).filter((name) => CASES[name].capture),
};

module.exports = { CASES, GROUPS, NO_START_SECONDS, OFF_SECONDS, OF_A_PART };
