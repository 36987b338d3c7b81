// One run: the load of load.cc through one proxy, or through none, and what the processes used meanwhile.
'use strict';

const { spawn } = require('node:child_process');
const fs = require('node:fs');
const path = require('node:path');
const readline = require('node:readline');
const { BIN, Scene, freePort } = require('../../support/js/scene.js');
const { readThreads } = require('../../support/js/threads.js');
const { GPU } = require('../traffic/cases.js');
const { Engine } = require('../../support/js/engine/engine.js');
const { PROXIES } = require('./proxies.js');

const NODES = ['chat-a', 'chat-b', 'chat-c'];
/** The stand-in only serves probes and the proof, which need not take long. */
const STAND_IN = { ...GPU, step: 0.002, prefill: 1e6 };

/**
 * @typedef {{streams: number, rate: number, seconds: number, requests: number, steps?: boolean, page?: boolean}} Plan `rate`: events a second in each stream
 * @typedef {{p50: number, p99: number}} Quantiles
 * @typedef {{ns: number, busy_ns: number, events: number, coalesced: number, event_ns: Quantiles, request_ns: Quantiles}} Seen
 * @typedef {{cores: number, userShare: number, idleBytes: number, bytes: number}} Used
 * @typedef {{seen: Seen, proxy?: Used, fettled?: Used}} Run
 */

/** CPU time comes from the scheduler, in nanoseconds. Only its split comes from the 10 ms ticks. @param {number} pid */
function usageOf(pid) {
  const read = (/** @type {string} */ file) => fs.readFileSync(`/proc/${pid}/${file}`, 'utf8');
  const [user, system] = read('stat').split(') ')[1].split(' ').slice(11, 13).map(Number);
  const threads = new Map([...readThreads(pid, 'schedstat')].map(([id, text]) => [id, parseInt(text, 10)]));
  return { at: performance.now(), user, system, threads, bytes: 1024 * Number(/^VmRSS:\s*(\d+)/m.exec(read('status'))?.[1]) };
}

/** @type {(...samples: ReturnType<typeof usageOf>[]) => Used} */
function usedBetween(idle, begin, end) {
  const ns = [...end.threads].reduce((sum, [id, ran]) => sum + ran - (begin.threads.get(id) ?? 0), 0);
  const [user, system] = [end.user - begin.user, end.system - begin.system];
  return { cores: ns / 1e6 / (end.at - begin.at), userShare: user / Math.max(1, user + system), idleBytes: idle.bytes, bytes: end.bytes };
}

/** Starts load.cc, which ends with its stdin. @param {Scene} scene @param {number[]} ports */
function startLoad(scene, ports) {
  const child = spawn(path.join(BIN, 'fettle-stream-load'), ports.map(String));
  let said = '';
  child.stderr.on('data', (text) => (said += text));
  for (const source of [child, child.stdin]) source.on('error', (error) => (said += error.message));
  const closed = new Promise((resolve) => child.on('close', resolve));
  scene.atEnd(() => (child.kill(), closed));
  const lines = readline.createInterface({ input: child.stdout })[Symbol.asyncIterator]();
  const nextLine = async () => {
    const { value, done } = await lines.next();
    if (!done) return value;
    await closed;
    throw scene.bus.failure ?? new Error(said.trim());
  };
  return { nextLine, order: (/** @type {number[]} */ ...words) => child.stdin.write(`${words.join(' ')}\n`) };
}

/**
 * Everything but the proxy runs where this process does.
 * @param {string | null} proxy of PROXIES; null: the clients connect to a server
 * @param {Plan} plan
 * @param {string[]} pinned a command that executes the proxy
 * @returns {Promise<Run>}
 */
async function runOnce(proxy, { streams, rate, seconds, requests, steps, page }, pinned) {
  let run;
  await Scene.play(async (/** @type {Scene} */ scene) => {
    const [port, standInPort, ...ports] = await Promise.all([0, 0, ...NODES].map(() => freePort()));
    const standIn = new Engine({ machine: STAND_IN });
    await standIn.start(standInPort);
    scene.atEnd(() => standIn.stop());
    const load = startLoad(scene, [standInPort, ...ports]);
    await load.nextLine();
    const servers = NODES.map((name, i) => ({ name, port: ports[i] }));
    const started = proxy ? await PROXIES[proxy].start(scene, { port, servers, streams, page }, pinned) : null;
    const sample = () => [started?.pid, started?.fettled].flatMap((pid) => (pid ? [usageOf(pid)] : []));
    const idle = sample();
    load.order(proxy ? port : ports[0], streams, rate, Math.round(1000 * seconds), requests, Number(steps ?? false));
    const begin = await load.nextLine().then(sample);
    const before = started?.page?.rounds ?? 0;
    const end = await load.nextLine().then(sample);
    const rounds = (started?.page?.rounds ?? Infinity) - before;
    if (rounds < seconds - 1) throw new Error(`not a sound measurement: the page read only ${rounds} times in ${seconds} s`);
    const [own, fettled] = idle.map((_, i) => usedBetween(idle[i], begin[i], end[i]));
    run = { seen: JSON.parse(await load.nextLine()), proxy: own, fettled };
  });
  return /** @type {Run} */ (/** @type {unknown} */ (run));
}

module.exports = { runOnce };
