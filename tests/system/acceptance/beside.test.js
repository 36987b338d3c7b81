// With several faults at once, or a busy /health, users lose no more requests with Fettle than with HAProxy's own checks,
// and no request reaches two nodes. Three setups get the same requests and faults at the same time. Each has the
// configuration of etc/haproxy/, and they differ in its check. losses.js says which requests count.
'use strict';

const assert = require('node:assert');
const fs = require('node:fs');
const path = require('node:path');
const { randomOf } = require('../../bench/lib/figures.js');
const { haproxy } = require('../../support/js/balancers.js');
const { COMPLETIONS } = require('../../support/js/client.js');
const { engineCommand } = require('../../support/js/engine/engine.js');
const { Scene } = require('../../support/js/scene.js');
const { Site } = require('../../support/js/site.js');
const { logAtEnd } = require('./common.js');
const { countLost, judgeBeside } = require('./losses.js');
const { acceptance } = require('./runner.js');

const REQUESTS_PER_S = 20;
const TOKEN_MS = 100;
const FINISH_MS = 30000; // after the last request

const SETUPS = {
  alone: (text) => text.replace(/^ *server .* check$/gm, '$& inter 2s fastinter 2s downinter 2s fall 3').replace(/^ *server /m, '    option httpchk GET /health\n$&'),
  fettle: (text) => text.replace(/^( *server .*) check$/gm, '$1'),
  both: (text) => text,
};

// Users send for `seconds`. A step is [second, one of ACTIONS, the nodes' letters]. With `quiet`, Fettle may lose no
// request and send no alert. With `alert`, it sends exactly one before the second `until`, within 5 s of `from`.
const cases = {
  second_kill: {
    title: 'a second node is killed while the first is out', seconds: 24,
    steps: [[3, 'kill', 'a'], [12, 'kill', 'b'], [19, 'start', 'ab']],
    alert: { from: 12, until: 19, says: [/chat/, /1 of 3|2 of 3|chat-b/] },
  },
  two_nodes: {
    title: 'one of two nodes has crashed twice, and is back for 5 s when the other crashes', seconds: 34, nodes: 'ab',
    steps: [[3, 'kill', 'a'], [4, 'start', 'a'], [13, 'kill', 'a'], [14, 'start', 'a'], [19.5, 'kill', 'b'], [28, 'start', 'b']],
  },
  polite_stop: { title: 'a node closes its port and finishes its responses', seconds: 18, steps: [[3, 'stop', 'a'], [12, 'start', 'a']] },
  // By the rule `divert_limit` no second node of three is diverted, so every setup waits for its checks, and their
  // phase decides a single run. The margin is for that chance alone: `--runs 16` allows one request a run.
  second_hang: {
    title: 'a node freezes while another is out', seconds: 38, noise: 4,
    steps: [[3, 'kill', 'a'], [12, 'freeze', 'b'], [32, 'thaw', 'b']],
  },
  half_silent: { title: 'two of four nodes freeze', seconds: 30, nodes: 'abcd', steps: [[3, 'freeze', 'ab'], [23, 'thaw', 'ab']] },
  busy: { title: '/health of one node times out while it serves', seconds: 38, quiet: true, steps: [[3, 'busy', 'a'], [33, 'free', 'a']] },
  all_busy: { title: '/health of all nodes times out while they serve', seconds: 38, quiet: true, steps: [[3, 'busy', 'abc'], [33, 'free', 'abc']] },
  crash_loop: {
    title: 'a node crashes 6 s after each start', seconds: 36,
    steps: [3, 10, 17, 24].flatMap((second, i) => [[second, i === 0 ? 'kill' : 'killAgain', 'a'], [second + 1, 'start', 'a']]),
    alert: { from: 17, until: 36, says: [/chat-a/, /crash/i] },
  },
  all_dead: {
    title: 'all nodes are killed, and start again after 8 s', seconds: 22,
    steps: [[3, 'kill', 'abc'], [11, 'start', 'abc']],
    alert: { from: 3, until: 11, says: [/chat/, /none of 3|0 of 3|3 of 3/] },
  },
};

const begin = (spans, server) => spans.push({ server, from: performance.now(), until: Infinity });
const end = (spans, server) => (spans.findLast((span) => span.server === server).until = performance.now());

function signal(site, name, history, which) {
  end(history.serving, name);
  return site.kill(name, which);
}

/** @type {Record<string, (site: Site, name: string, history: import('./losses.js').History) => unknown>} */
const ACTIONS = {
  async start(site, name, history) {
    await site.scene.processes.started.get(name).exit; // it may still be finishing its responses
    await site.node(name).start();
    begin(history.serving, name);
  },
  async kill(site, name, history) {
    begin(history.crashes, name);
    await signal(site, name, history, 'SIGKILL');
    end(history.crashes, name);
  },
  // Its requests count as lost, because a setup may know by now that the node keeps crashing.
  killAgain: (site, name, history) => signal(site, name, history, 'SIGKILL'),
  stop: (site, name, history) => signal(site, name, history, 'SIGTERM'),
  freeze(site, name, history) {
    end(history.serving, name);
    begin(history.freezes, name);
    site.scene.processes.signal(name, 'SIGSTOP');
  },
  thaw(site, name, history) {
    site.scene.processes.signal(name, 'SIGCONT');
    end(history.freezes, name);
    begin(history.serving, name);
  },
  busy: (site, name) => site.node(name).setFault('busy'),
  free: (site, name) => site.node(name).setFault(''),
};

/** A quarter of the responses take 2 to 6 s, and the rest under 1 s. A quarter of the clients are patient. */
function scheduleOf(seed, seconds) {
  const random = randomOf(seed);
  const pauseMs = () => -Math.log(1 - random()) * 1000 / REQUESTS_PER_S;
  const schedule = [];
  for (let dueMs = pauseMs(); dueMs < seconds * 1000; dueMs += pauseMs()) {
    const tokens = Math.round(random() < 0.75 ? 2 + 6 * random() : 20 + 40 * random());
    schedule.push({ dueMs, tokens, silenceMs: random() < 0.75 ? 10000 : 60000, timeoutMs: seconds * 1000 + FINISH_MS - dueMs });
  }
  const running = schedule.reduce((sum, { tokens }) => sum + tokens * TOKEN_MS, 0) / (seconds * 1000);
  assert.ok(running > 20 && running < 40, `${running} requests run at a time instead of about 28: use another seed`);
  return schedule;
}

/** Each setup has a scene of its own, which fails and ends with `parent`. */
async function startSetup(parent, setup, { nodes = 'abc' }) {
  const scene = new Scene();
  parent.bus.on('changed', () => parent.bus.failure && scene.bus.fail(parent.bus.failure));
  parent.atEnd(() => scene.clear());
  scene.atEnd(() => fs.cpSync(scene.processes.folder, path.join(parent.processes.folder, setup), { recursive: true }));
  const site = await Site.prepare(scene, {
    nodes: [...nodes].map((letter) => `chat-${letter}`),
    command: (node) => engineCommand({ ...node, tokenMs: TOKEN_MS, drains: true, logs: true }),
    balancer: haproxy({ shipped: true, leastconn: true, edit: SETUPS[setup] }),
    service: { engine: 'vllm' },
    route: {},
  });
  if (setup === 'alone') return site.startNodes().then(() => site.balancer.start()).then(() => site);
  site.edit(site.files.spec, (text) => text.replace('version: 1', 'version: 2'));
  logAtEnd(scene, 'incidents.json', () => site.view('incidents'));
  return site.start();
}

async function playSetup(site, steps, schedule) {
  const history = { serving: [], crashes: [], freezes: [] };
  for (const { name } of site.nodes) begin(history.serving, name);
  const users = site.users({ path: COMPLETIONS, emulated: true });
  const began = performance.now();
  const untilMs = (ms) => site.bus.pass(Math.max(0, began + ms - performance.now()));
  const sendAll = async () => {
    for (const [id, { dueMs, ...keys }] of schedule.entries()) {
      if (performance.now() < began + dueMs) await untilMs(dueMs); // late requests catch up at once
      Object.assign(users.send({ ...keys, headers: { 'x-request-id': id } }), { silenceMs: keys.silenceMs, takenBy: [] });
    }
    await users.finish();
  };
  await Promise.all([sendAll(), ...steps.flatMap(([second, action, letters]) =>
    [...letters].map((letter) => untilMs(second * 1000).then(() => ACTIONS[action](site, `chat-${letter}`, history))))]);

  for (const { name } of site.nodes) {
    const log = fs.readFileSync(site.scene.processes.started.get(name).log, 'utf8');
    for (const [, id] of log.matchAll(/^took (\d+)$/gm)) users.requests[id].takenBy.push(name);
  }
  assert.ok(users.requests.some(({ ok, takenBy }) => ok && takenBy.length > 0), 'no user was served');
  const messages = site.alerts().filter(({ id }, i, all) => all.findIndex((one) => one.id === id) === i)
    .map(({ at, status, text }) => ({ at_s: Math.round(at - began) / 1000, status, text }));
  return { ...countLost(users.requests, history), messages };
}

async function play(scene, theCase, { figures, seed, index }) {
  const schedule = scheduleOf(seed + index, theCase.seconds);
  const sites = [];
  for (const setup of Object.keys(SETUPS)) sites.push([setup, await startSetup(scene, setup, theCase)]);
  await Promise.all(sites.map(async ([setup, site]) => (figures[setup] = await playSetup(site, theCase.steps, schedule))));
}

acceptance('beside', { cases, play, judgeRuns: judgeBeside, parallel: 3, numbers: { seed: [1, 0, 2 ** 31] } });
