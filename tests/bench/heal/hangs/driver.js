// Runs inside a case's host: sends the users' requests, makes the engine hang or work long, and watches
// its unit. It asks Fettle nothing. At its end it prints {faults, requests} as JSON.
// Usage: node driver.js SETTINGS
'use strict';

const fs = require('node:fs');
const { setTimeout: sleep } = require('node:timers/promises');
const { request } = require('../../../support/js/http.js');
const { runToEnd } = require('../../../support/js/processes.js');
const { childrenOf } = require('../../../support/js/threads.js');
const { LIMIT_S } = require('./cases.js');
const { Users } = require('./users.js');

/**
 * @typedef {object} Fault when each thing happened, by the wall clock; null if it did not
 * @property {number} at
 * @property {number | null} [restarted] the unit has a new main process
 * @property {number | null} [ready] whose /health passes
 * @property {number | null} [served] and which has completed a user's request
 */

/** @type {{one: import('./cases.js').Case, unit: string, port: number, front: number, model: string}} */
const { one, unit, port, front, model } = JSON.parse(process.argv[2]);
const POLL_MS = 200;
const SERVES_BEFORE_MS = 30000; // before each fault, so that Fettle learns the node's usual times
const COMPUTES_AFTER_MS = 10000; // within that time
const LATE_MS = 30000; // a restart that misses the limit by less still gets its figures
const START_MS = 300000;
const STEP_MS = 60000;
const AFTERWARDS_MS = 10000;
const TRIES = 5;
const BUSY_CORES = 0.7;

const users = new Users({
  port: front, model, patienceS: one.patienceS,
  tokens: one.real ? 40 : 8, // the real engine writes much faster
  everyMs: one.nodes === 1 ? 1000 : 500,
});

/** The time at which `holds` was true, or null after `timeoutMs`. */
async function when(timeoutMs, holds) {
  for (const end = Date.now() + timeoutMs; !(await holds()); await sleep(POLL_MS)) {
    if (Date.now() > end) return null;
  }
  return Date.now();
}

async function must(what, holds) {
  if (!(await when(STEP_MS, holds))) throw new Error(`not within ${STEP_MS / 1000} s: ${what}`);
}

const ask = (path, body) =>
  request({ port, path, method: body ? 'POST' : 'GET', body: body && JSON.stringify(body), timeoutMs: STEP_MS });
const mainPid = async () => Number(await runToEnd('systemctl', ['show', unit, '--property=MainPID', '--value']));
const isAtNode = (sent) => one.nodes === 1 || sent.server === port;
const servedSince = (at) => users.requests.find((sent) => sent.ok && sent.end >= at && isAtNode(sent));

function engineCore(pid) {
  const core = childrenOf(pid).find((child) => fs.readFileSync(`/proc/${child}/cmdline`, 'utf8').includes('EngineCor'));
  if (!core) throw new Error('vLLM has no EngineCore');
  return core;
}

/** Returns the time of the change. */
async function setHang(pid, hangs) {
  if (one.real) process.kill(engineCore(pid), hangs ? 'SIGSTOP' : 'SIGCONT');
  else await ask('/fault', { kind: hangs ? one.hang.cpu : '' });
  return Date.now();
}

/** The time of the hang; null if the gauges show a request, such as a canary. */
async function hangWhileIdle(pid) {
  users.stop();
  await must("the users' requests end", () => users.allEnded());
  await sleep(POLL_MS);
  const at = await setHang(pid, true);
  const { body } = await ask('/metrics');
  users.start();
  return /^(vllm:num_requests_running|sglang:token_usage)\S* (?!0(\.0)?$)/m.test(body) ? null : at;
}

/** The time of the hang; null if the stream has ended all the same. */
async function hangInResponse(pid) {
  let stream;
  let hung;
  users.onFirstToken = (sent) => {
    if (stream || !isAtNode(sent)) return;
    stream = sent;
    hung = setHang(pid, true);
  };
  await must('a stream begins at the node', () => stream);
  const at = await hung;
  await sleep(POLL_MS);
  return stream.end === undefined ? at : null;
}

async function hang(pid) {
  for (let tries = 0; tries < TRIES; tries += 1) {
    const at = await (one.hang.begins === 'idle' ? hangWhileIdle(pid) : hangInResponse(pid));
    if (at) return at;
    await setHang(pid, false);
  }
  throw new Error(`in ${TRIES} tries the hang did not begin as the case says`);
}

/** Fettle takes idle processes for a hang only if it has seen them compute, as a real engine does. */
async function computeOnce() {
  for (let tries = 0; tries < TRIES; tries += 1) {
    if (JSON.parse((await ask('/compute', {})).body).cores >= BUSY_CORES) return;
  }
  console.error(`${unit} got less than ${BUSY_CORES} cores: Fettle may not take it for idle later`);
}

/** @returns {Promise<Fault>} */
async function playHang() {
  const pid = await mainPid();
  const fault = { at: await hang(pid), restarted: null, ready: null, served: null };
  const isNew = async () => !fs.existsSync(`/proc/${pid}`) && (await mainPid()) !== 0;
  fault.restarted = await when(LIMIT_S * 1000 + (one.noUnit ? 0 : LATE_MS), isNew);
  if (!fault.restarted) return fault;
  fault.ready = await when(START_MS, () => ask('/health').then(({ status }) => status === 200, () => false));
  if (fault.ready) await when(STEP_MS, () => servedSince(fault.restarted));
  return { ...fault, served: servedSince(fault.restarted)?.end ?? null };
}

/** @returns {Promise<Fault>} */
async function playWork() {
  const pid = await mainPid();
  await ask('/fault', one.work);
  const at = Date.now();
  const restarted = await when(one.work.seconds * 1000, () => !fs.existsSync(`/proc/${pid}`));
  const ended = Date.now();
  // A request that was sent after the work has ended shows that the node is in traffic.
  const served = () => users.requests.find((sent) => sent.ok && sent.at >= ended && isAtNode(sent));
  await when(STEP_MS, served);
  return { at, restarted, served: served()?.end ?? null };
}

async function main() {
  const faults = [];
  users.start();
  await must('the node serves a user', () => servedSince(0));
  do {
    const computes = !one.real && one.hang?.cpu !== 'spins';
    await Promise.all([sleep(SERVES_BEFORE_MS), computes && sleep(COMPUTES_AFTER_MS).then(computeOnce)]);
    faults.push(await (one.hang ? playHang() : playWork()));
  } while (faults.length < (one.hang?.times ?? 1) && faults.at(-1).served);
  await sleep(AFTERWARDS_MS);
  users.stop();
  await when(AFTERWARDS_MS, () => users.allEnded());
  process.stdout.write(JSON.stringify({ faults, requests: users.requests }), () => process.exit(0));
}

main().catch((error) => {
  console.error(error.stack);
  process.exit(1);
});
