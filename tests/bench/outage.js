// The bench 'outage': a third of a large service dies in one second. What does each entry of the log
// cost the members then, and does the leader stay? tests/bench/README.md explains it.
'use strict';

const { Scene } = require('../support/js/scene.js');
const { SmallGroup } = require('../support/js/small_group.js');
const { untilAnswers, request } = require('../support/js/http.js');
const { freeBlock, freePort } = require('../support/js/ports.js');
const { haproxyConfig, startHaproxy } = require('../support/js/haproxy.js');
const { round } = require('./lib/figures.js');
const { between, totalOf } = require('./lib/histogram.js');
const { Receiver } = require('../support/js/receiver.js');
const { readOptions } = require('./lib/options.js');
const { table } = require('./lib/tables.js');
const path = require('node:path');

const USAGE = `usage: ./dev bench outage [--runs N] [--nodes N] [--down N] [--output text|json]
  --runs N        how often (1)
  --nodes N       nodes of the service (3000)
  --down N        how many of them die (a third)
  --output json   the last line of stdout is one JSON object with all figures`;
const MEMBERS = ['m1', 'm2', 'm3'];
const BIN = process.env.FETTLE_BIN_DIR || path.join(__dirname, '../../build/release/bin');
const READY_MS = 120000;
const SEEN_MS = 60000;
const OUT_MS = 120000;
const METRICS_MS = 30000;
const LOOK_EVERY_MS = 1000;
const WATCHED_MS = 30000; // after the last one has left
const P99_MAX_MS = 2;
/** With more the group does not come to rest, and its idle entries would hide the slow ones. */
const entriesMax = (down) => 200 + 1.5 * down;

const optionsOf = () =>
  readOptions({
    usage: USAGE,
    own: { nodes: { type: 'string', default: '3000' }, down: { type: 'string', default: '0' } },
    take: (_, whole) => {
      const nodes = whole('nodes', 10, 5000);
      return { nodes, down: whole('down', 0, nodes - 1) || Math.floor(nodes / 3) };
    },
  });

const tell = (text) => process.stderr.write(`${text}\n`);

function specOf(nodes, haproxy, hook) {
  return `version: 1
services:
  - name: chat
    max_isolated: ${nodes.length - 1}
    traffic: {kind: haproxy, socket: ${haproxy.socket}, backend: ${haproxy.backend}}
    probes: [{name: live, interval: 5s}, {name: port, interval: 24h, affects: none}]
    nodes:
${nodes.map(({ name, port }) => `      - {name: ${name}, address: "127.0.0.1:${port}"}\n`).join('')}\
receivers:
  - {name: oncall, kind: webhook, url: "http://127.0.0.1:${hook}/hook"}
route: {receiver: oncall}
`;
}

async function metricsOf(group, name) {
  const { socket: socketPath } = group.member(name);
  return (await request({ socketPath, path: '/metrics', timeoutMs: METRICS_MS })).body;
}

/** The servers, the first `down` of them in a process of their own, and a HAProxy before them. */
async function startServers(scene, count, down) {
  const front = await freePort();
  const first = freeBlock(count);
  const parts = [['dies', first, down], ['lives', first + down, count - down]];
  for (const [name, from, many] of parts) {
    const args = ['--first-port', String(from), '--count', String(many)];
    scene.processes.start(name, path.join(BIN, 'fettle-soak-target'), args);
    await untilAnswers(scene.bus, `port ${from}`, READY_MS, { port: from, path: '/health' });
  }
  const nodes = Array.from({ length: count }, (_, i) => ({
    name: `n${10000 + i}`,
    port: first + i,
  }));
  const haproxy = haproxyConfig(scene.folder, front, nodes);
  await startHaproxy(scene.processes, haproxy);
  return { nodes, haproxy };
}

/** Looks as often as a person's page does until `wanted` holds for so many nodes. */
async function untilSo(scene, group, what, ms, many, wanted) {
  const end = performance.now() + ms;
  for (;;) {
    const { services } = await group.stale('m1');
    const found = services.find(({ name }) => name === 'chat').nodes.filter(wanted).length;
    if (found >= many) return;
    if (performance.now() > end) throw new Error(`${what}: only ${found} of ${many}`);
    await scene.bus.pass(LOOK_EVERY_MS);
  }
}

async function kill(scene, group, down) {
  const died = performance.now();
  await scene.processes.kill('dies', 'SIGKILL').exit;
  await untilSo(scene, group, 'all are seen', SEEN_MS, down, ({ verdict }) => verdict === 'down');
  const seen_ms = round(performance.now() - died, 0);
  await untilSo(scene, group, 'all are out', OUT_MS, down, ({ admin }) => admin !== 'in_service');
  return { seen_ms, out_ms: round(performance.now() - died, 0) };
}

async function playRun({ nodes: count, down }) {
  let result;
  await Scene.play(async (scene) => {
    const { nodes, haproxy } = await startServers(scene, count, down);
    const receiver = new Receiver(scene.bus);
    const hook = await freePort();
    await receiver.listen(hook);
    scene.atEnd(() => receiver.close());
    const spec = specOf(nodes, haproxy, hook);
    const group = await SmallGroup.make(scene, { spec, allow: { m1: [haproxy.socket] } });
    await group.start(...MEMBERS);
    await group.untilHealthy(READY_MS);
    tell(`  all ${count} are healthy; ${down} die`);
    const figures = () => Promise.all(MEMBERS.map((name) => metricsOf(group, name)));
    const before = await figures();
    const times = await kill(scene, group, down);
    await scene.bus.pass(WATCHED_MS);
    const after = await figures();
    const of = (family) => between(before.join(''), after.join(''), family);
    const elections = (metrics) => totalOf(metrics, 'fettle_raft_leader_changes_total');
    const changes = after.map((one, i) => elections(one) - elections(before[i]));
    const cpu = of('fettle_apply_cpu_seconds');
    result = {
      entries: round(cpu.count / MEMBERS.length, 0),
      apply_ms: of('fettle_apply_seconds'),
      apply_cpu_ms: cpu,
      cpu_ms_per_dead_node: round((cpu.count * cpu.mean) / MEMBERS.length / down, 3),
      ...times,
      leader_changes: Math.max(...changes),
    };
  });
  return result;
}

async function main() {
  const { runs: wanted, json, nodes, down } = optionsOf();
  const runs = [];
  for (let i = 1; i <= wanted; i += 1) {
    runs.push(await playRun({ nodes, down }));
    tell(`  ${i}/${wanted}: ${JSON.stringify(runs.at(-1))}`);
  }
  const worst = (of) => Math.max(...runs.map(of));
  const worstOf = (times) => ({
    median: worst((run) => run[times].median),
    p99: worst((run) => run[times].p99),
  });
  const result = {
    bench: 'outage',
    nodes,
    down,
    apply_ms: worstOf('apply_ms'),
    apply_cpu_ms: worstOf('apply_cpu_ms'),
    leader_changes: worst((run) => run.leader_changes),
    runs,
  };
  const head = [
    'nodes', 'down', 'an entry: median', 'p99', 'CPU time: p99', 'leader changes', 'all seen',
    'all out',
  ];
  const rows = runs.map((run) => [
    nodes, down, `${run.apply_ms.median} ms`, `${run.apply_ms.p99} ms`,
    `${run.apply_cpu_ms.p99} ms`, run.leader_changes,
    `${round(run.seen_ms / 1000)} s`, `${round(run.out_ms / 1000)} s`,
  ]);
  console.log(table(head, rows));
  if (json) console.log(JSON.stringify(result));
  const rests = worst((run) => run.entries) <= entriesMax(down);
  if (!rests) tell(`more than ${entriesMax(down)} entries: the group did not come to rest`);
  // By the clock an entry also waits for a core, which all members and HAProxy share here.
  const quick = result.apply_cpu_ms.p99 < P99_MAX_MS;
  process.exitCode = quick && rests && result.leader_changes === 0 ? 0 : 1;
}

main().catch((error) => {
  console.error(error.stack);
  process.exitCode = 1;
});
