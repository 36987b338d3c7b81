// Runs one cell inside the engine's host. For work on other hosts it prints `ask …`, and goes on after a line of input.
// It prints `set up` when the costly part is over, and at last the figures as JSON.
// Usage: node driver.js CELL_AS_JSON ENGINE_PROGRAM USERS_IP
'use strict';

const fs = require('node:fs');
const http = require('node:http');
const readline = require('node:readline');
const os = require('node:os');
const { text: textOf } = require('node:stream/consumers');
const { setTimeout: sleepMs } = require('node:timers/promises');
const { runToEnd } = require('../../support/js/processes.js');
const { median, round } = require('../lib/figures.js');
const { CASES, NO_START_SECONDS } = require('./cases.js');
const device = require('./device.js');
const { TOKENS_MIN, machineOf } = require('./draws.js');
const { ENGINES, ENGINE_PORT } = require('./engines.js');
const { formOf } = require('./forms.js');
const { GUARDS, NTFY, RECEIVER_PORT, engineIp } = require('./guards.js');
const { HOSTS } = require('./host_kinds.js');
const { attachGpu, cores, crowdCores, enginePids, isAlive, mainPid } = require('./surroundings.js');
const { PATIENCE_SECONDS, Users, now } = require('./users.js');

// All in seconds.
const POLL = 0.5;
const SET_UP = 120;
const WARM = 60;
const WARM_FOR_BASELINE = 150;
const STAYS_UP = 15;
const CUT_RESPONSE = 1.2;

const AT_ENGINE = `127.0.0.1:${ENGINE_PORT}`;

/** @type {import('./cases.js').Cell} */
const cell = JSON.parse(process.argv[2]);
const { seconds, rule, baseline, capture, runsBefore, atWorker } = CASES[cell.case];
const machine = machineOf(cell);
const { gpu, busy } = HOSTS[cell.host];
const [engine, guard] = [ENGINES[cell.engine], GUARDS[cell.guard]];
const [form, cli] = [formOf(guard), guard.cli ?? 'fettle'];
const users = new Users(engine, `${process.argv[4]}:${guard.port ?? ENGINE_PORT}`);
/** @type {{at: number, status: string, text: string}[]} */
const alerts = [];

async function receiveAlerts() {
  if (!fs.existsSync(NTFY)) {
    http.createServer(async (request, response) => {
      const { status, severity, text } = JSON.parse(await textOf(request));
      alerts.push({ at: now(), status: severity === 'info' ? severity : status, text });
      response.end();
    }).listen(RECEIVER_PORT);
    return;
  }
  const at = `127.0.0.1:${RECEIVER_PORT}`;
  await sh(`systemd-run ${NTFY} serve --listen-http :${RECEIVER_PORT} && curl -s --retry 8 --retry-connrefused ${at}/v1/health`);
  http.get(`http://${at}/hook/json`, (input) => readline.createInterface({ input }).on('line', (line) => {
    const { event, priority, title, message } = JSON.parse(line);
    if (event === 'message') alerts.push({ at: now(), status: priority < 3 ? 'info' : 'firing', text: `${title}: ${message}` });
  }));
}

const replies = readline.createInterface({ input: process.stdin })[Symbol.asyncIterator]();

/** host.js does it. @param {string} what */
async function ask(what) {
  console.log(`ask ${what}`);
  await replies.next();
}

/** @type {(duration: number) => Promise<void>} */
const sleep = (duration) => sleepMs(1000 * duration);
/** @type {(command: string) => Promise<string>} */
const sh = (command) => runToEnd('sh', ['-c', command], 1000 * SET_UP);
/** @returns {number} how often the engine has been started */
const starts = () => fs.statSync(device.STARTS).size;
/** @type {(signal: string) => void} */
const kill = (signal) => void process.kill(mainPid(), signal);
/** @type {(address?: string) => Promise<boolean>} */
const serves = async (address) => (await users.ask({ counts: false, address })).result === 'right';
const allEnded = () => users.requests.every((one) => one.result !== 'open');

/** False if `holds` is not true in time. @type {(within: number, holds: () => unknown) => Promise<boolean>} */
async function becomes(within, holds) {
  for (const end = now() + within; !(await holds()); await sleep(POLL)) if (now() > end) return false;
  return true;
}

/** An operator's restart. @type {(load: number, byFettle?: boolean) => Promise<number>} the seconds from the start until a response */
async function restartEngine(load, byFettle = guard.isParent) {
  device.configure(machine, load);
  const before = device.pid();
  if (guard.inParts) await sh('systemctl stop engine').then(() => ask('worker restart'));
  await sh(byFettle ? `${cli} restart "$(${cli} nodes | awk 'NR == 2 {print $1}')" --force --no-wait` : form.restart);
  if (!await becomes(SET_UP, () => !isAlive(before))) throw new Error("the operator's restart did not end the engine");
  return awaitEngine(load);
}

/** @type {(load: number) => Promise<number>} the seconds until a response */
async function awaitEngine(load) {
  const began = now();
  if (await becomes(load + SET_UP, () => serves(AT_ENGINE))) return now() - began;
  throw new Error(`the engine does not serve: ${users.requests.at(-1)?.why}`);
}

/** @returns {Promise<number>} the seconds of a start without a guard */
async function setUp() {
  if (gpu) await attachGpu(gpu);
  device.configure(machine, 0);
  await sh(form.start);
  const prepare = engine.prepare?.(process.argv[3]);
  if (prepare) await becomes(SET_UP, () => sh(prepare).then(() => true, () => false));
  if (guard.inParts) await awaitEngine(0);
  const start = cell.start + await restartEngine(0, false);
  const { sent, ended = 0 } = await users.ask({ counts: false, address: AT_ENGINE });
  if (device.loads() === 0 || ended - sent < (TOKENS_MIN - 2) * machine.step) throw new Error('this build of the engine does not use the emulated device');
  if (runsBefore) {
    console.log('set up');
    await restartEngine(cell.start, false);
    await sleep(runsBefore);
  }
  await receiveAlerts();
  await ask('guard');
  fs.writeFileSync('/run/setup.log', await sh(guard.command(engine.launch(engineIp(guard), machine))));
  if (guard.isParent) await awaitEngine(cell.start);
  device.configure(machine, cell.start);
  return start;
}

/** The gateway continues no stream before its proof. Waiting for whole intervals keeps the phase. */
async function awaitProof() {
  const isOpen = async () => /the proof (goes on|begins)|has not ended yet/.test(await sh(`${cli} doctor || true`));
  for (const end = now() + SET_UP; now() < end && await isOpen();) await sleep(guard.interval);
}

async function warmUp() {
  if (guard.port && !await becomes(SET_UP, serves)) throw new Error(`the gateway does not serve: ${users.requests.at(-1)?.why}`);
  // Fettle judges a start by the good ones that it has seen. As the engine's parent, it has seen a quick one.
  const needsStart = cell.start > 0 ? ['start_hangs', 'start_spins'].includes(cell.case) : cell.case === 'start_spins' && !guard.isParent;
  if (guard.isFettle && needsStart) await sleep(STAYS_UP).then(() => restartEngine(cell.start));
  const before = starts();
  users.begin(machine.every, machine.tokens);
  const learning = baseline ? WARM_FOR_BASELINE : WARM;
  if (guard.isFettle) await sleep(learning);
  if (rule && guard.port) await awaitProof();
  await sleep(cell.phase * guard.interval);
  if (starts() > before) throw new Error('the healthy engine was restarted before the case began');
}

function spinAtNextStart() {
  device.spinAtNextLoad();
  kill('SIGKILL');
}

/** The faults that begin with a signal. host.js has the start script that reads these files. @type {Record<string, () => void>} */
const CRASHES = {
  kill: () => kill('SIGKILL'),
  term: () => kill('SIGTERM'),
  stop: () => void process.kill(device.pid(), 'SIGSTOP'),
  start_spins: spinAtNextStart,
  first_start_spins: spinAtNextStart,
  no_start() {
    fs.writeFileSync(device.NO_START, '');
    sleep(NO_START_SECONDS).then(() => fs.rmSync(device.NO_START));
    kill('SIGKILL');
  },
  start_hangs() {
    fs.writeFileSync(device.START_HANGS, '');
    kill('SIGKILL');
  },
};

/** Returns in the middle of a stream. @returns {Promise<void>} */
const beginResponse = () => new Promise((resolve, reject) => {
  let parts = 0;
  users.ask({ stream: true, tokens: Math.round(CUT_RESPONSE / machine.step), onText: () => (parts += 1) === 3 && resolve() })
    .then(({ why }) => reject(new Error(`the response before the fault has ended: ${why}`)));
});

/** @returns {Promise<{waited_s?: number}>} once the CPUs are free */
const busySpell = async () => (busy ? { waited_s: round(await crowdCores(busy).catch(abort)) } : {});

/** Call it just before the fault. @returns {Promise<void>} once the faulty process has ended */
async function faultyProcessEnds() {
  const pidOf = cell.case === 'start_hangs' ? mainPid : device.pid;
  const first = pidOf();
  if (/start_(hangs|spins)/.test(cell.case)) await becomes(Infinity, () => ![0, first].includes(pidOf()));
  const faulty = pidOf();
  await becomes(Infinity, () => !isAlive(faulty));
}

async function runFault() {
  await beginResponse();
  const [began, loads, before] = [now(), device.loads(), starts()];
  /** @type {number | null} */
  let ended = null;
  faultyProcessEnds().then(() => (ended = round(now() - began)), abort);
  if (atWorker) await ask(`worker ${atWorker}`);
  else if (CRASHES[cell.case]) CRASHES[cell.case]();
  else device.fail(/** @type {'hang'} */ (cell.case), cell.wakeup);
  const spell = busySpell();
  /** @type {{back_s?: number}} */
  const power = {};
  if (atWorker === 'power') ask('worker boot').then(() => (power.back_s = round(now() - began)));
  /** When the newest process first served a user, unless it is the faulty one; else Infinity. */
  const servedAt = () => {
    const newest = device.loads();
    return Math.min(...users.requests.filter((one) => one.result === 'right' && newest > loads && one.loads === newest).map((one) => Number(one.ended)));
  };
  // Users come too seldom to show the moment of the cure, so one more client polls after a restart.
  becomes(Infinity, async () => void ((starts() > before || device.loads() > loads) && servedAt() === Infinity && await serves()));
  await becomes(Infinity, () => now() > (servedAt() === Infinity ? began + cell.limit : servedAt() + STAYS_UP));
  const figures = { began, ended_s: atWorker ? undefined : ended, ...power, ...await spell };
  const cured = servedAt() < Infinity;
  const down = cured ? servedAt() - began : cell.limit;
  users.end();
  await becomes(cured ? PATIENCE_SECONDS : STAYS_UP, allEnded);
  return { ...figures, cured, down_s: round(down), stop_s: guard.isParent ? 0 : round(await form.lastStop()), restarts: starts() - before };
}

/** Each returns when its work is over. @type {Record<string, () => Promise<unknown>>} */
const HEALTHY = {
  long_response: () => users.ask({ tokens: Math.round(seconds / machine.step) }),
  long_prompt: () => users.ask({ stream: true, prompt: seconds * machine.prefill }),
  slow_start: () => restartEngine(seconds),
  overload() {
    const each = 20; // seconds
    const send = () => users.ask({ stream: true, tokens: Math.round(each / machine.step) });
    return Promise.all(Array.from({ length: (engine.slots * seconds) / each }, send));
  },
  async neighbour() {
    const core = cores().last;
    await sh(`echo ${enginePids().join(' ')} | xargs -n 1 taskset -acp ${core} &&
      systemd-run --unit neighbour taskset -c ${core} sh -c 'while :; do :; done'`);
    device.fail('crowded');
    await sleep(seconds);
    device.recover();
    await sh('systemctl stop neighbour');
  },
};

/** @param {string} name of the capture */
function compile(name) {
  device.requireCompilation(name, seconds);
  return users.ask({ stream: true, prompt: 600 });
}

/** It ends soon after the first restart. */
async function runHealthy() {
  const [began, expected] = [now(), starts() + (cell.case === 'slow_start' ? 1 : 0)];
  const [loads, spell] = [device.loads(), busySpell()];
  // A compilation is also lost if only Ollama's runner is replaced.
  const restarts = () => Math.max(starts() - expected, capture ? device.loads() - loads : 0);
  let over = false;
  (capture ? compile(capture) : HEALTHY[cell.case]()).then(() => (over = true), abort);
  if (!await becomes(2 * seconds, () => over || restarts() > 0)) throw new Error(`the work did not end within ${2 * seconds} s`);
  const took = now() - began;
  await sleep(STAYS_UP);
  users.end();
  await becomes(SET_UP, () => allEnded() || restarts() > 0);
  if (restarts() === 0 && !device.isCompiled()) throw new Error('the long prompt ended without its compilation');
  return { began, took_s: round(took), restarts: restarts(), ...await spell };
}

async function main() {
  const start = await setUp();
  console.log('set up');
  await warmUp();
  const usual = users.requests.filter((one) => one.counts && one.result === 'right').map((one) => Number(one.ended) - one.sent);
  const loadAverages = [os.loadavg()[0]];
  setInterval(() => loadAverages.push(os.loadavg()[0]), 10_000);
  const { began, ...figures } = await (rule ? runFault() : runHealthy());
  const counted = users.requests.filter((one) => one.counts && (one.result !== 'right' || Number(one.ended) > began));
  const lost = counted.filter((one) => one.result !== 'right');
  const firing = alerts.filter((one) => one.status === 'firing' && one.at > began);
  fs.writeFileSync('/run/users.log', [{ began }, ...alerts, ...lost].map((one) => `${JSON.stringify(one)}\n`).join(''));
  console.log(JSON.stringify({
    ...figures,
    start_s: round(start),
    response_s: usual.length > 0 ? round(median(usual), 3) : null,
    requests: counted.length,
    lost: lost.length,
    nonsense: lost.filter((one) => one.result === 'nonsense').length,
    lost_waiting: lost.filter((one) => one.waits && one.result !== 'nonsense').length,
    alerts: firing.length,
    alert_s: firing.length > 0 ? round(firing[0].at - began) : null,
    load: round(median(loadAverages)),
  }));
  process.exit(0);
}

/** @param {Error} error */
function abort(error) {
  console.log(JSON.stringify({ error: error.message }));
  process.exit(1);
}

main().catch(abort);
