// Fettle repairs model servers that are containers of a real Podman, or with FETTLE_RUNTIME=docker of a
// real dockerd, from the sandbox of its packaged unit. The runtime's own events count the starts, so a
// restart too many is seen whoever ordered it.
'use strict';

const assert = require('node:assert');
const fs = require('node:fs');
const path = require('node:path');
const { describe, test } = require('node:test');
const { setTimeout: pause } = require('node:timers/promises');
const { BootedSite } = require('../../support/js/booted_site.js');
const { runtimeNamed } = require('../../support/js/container_engines.js');
const { ENGINE, IMAGE, composeLabels } = require('../../support/js/container_runtime.js');
const { eventually } = require('../../support/js/eventually.js');
const { runToEnd } = require('../../support/js/processes.js');
const { FETTLE, Scene } = require('../../support/js/scene.js');
const { restartUnderLoad } = require('./restart_under_load.js');

const SPEC = 'etc/fettle/conf.d/chat.yaml';
const MEMBER = 'etc/fettle/fettled.yaml';
const HEALED_MS = 180000;
const QUIET_MS = 10000; // a restart too many would have begun by then
const STREAM_MS = 8000;
const Runtime = runtimeNamed(process.env.FETTLE_RUNTIME ?? 'podman');
const skip = Runtime.skip(__filename);

/** A test on a host of its own, whose model servers are containers. `options`: for BootedSite; `adapt(host)` runs before the start. */
function onHost(name, { adapt, ...options }, body) {
  test(name, { timeout: 900000, skip }, (t) => Scene.play(async (scene) => {
    const host = await BootedSite.prepare(scene, { containers: Runtime, ...options });
    await adapt?.(host);
    await body(await host.start(), host.nodes, t);
  }));
}

const isOver = (run) => run !== undefined && !['running', 'waiting'].includes(run.state);
const startsOf = (host, node) => host.runtime.starts(node.container);
const statusOf = async (host, node) => (await host.runtime.inspect(node.container)).State.Status;
const restartStep = (run) => run.steps.find((step) => step.action === 'unit.restart');

const untilBack = (host, node) =>
  host.until(`nodes ${node.name}`, (seen) => seen.verdict === 'healthy' && seen.gets_traffic, HEALED_MS);

const untilPlanned = (host, node, reason) =>
  host.until(`nodes ${node.name}`, (seen) => reason.test(seen.reason) && !seen.gets_traffic, HEALED_MS);

/** {incident, run} of the node's newest incident, once its built-in restart is over. */
function untilRepairEnds(host, node) {
  const read = async () => {
    const ids = (await host.view('incidents')).incidents.filter((one) => one.node === node.name).map((one) => one.id);
    if (ids.length === 0) return {};
    const { runs } = await host.view('runs');
    const incident = await host.view('incidents', String(Math.max(...ids)));
    return { incident, run: runs.find((one) => one.playbook === 'builtin-restart' && incident.runs.includes(one.id)) };
  };
  return host.until(read, ({ run }) => isOver(run), HEALED_MS);
}

async function untilRepaired(host, node) {
  const repair = await untilRepairEnds(host, node);
  assert.strictEqual(repair.run.state, 'succeeded', JSON.stringify(repair.run));
  await untilBack(host, node);
  return repair;
}

async function assertNoAlerts(host) {
  assert.deepStrictEqual(host.alerts().map((page) => page.text), []);
}

/** The operator's command `verb` holds until the operator's `undo`. */
async function assertLeftAlone(host, node, [verb, undo], status) {
  const starts = await startsOf(host, node);
  await host.runtime.run(verb, node.container);
  await untilPlanned(host, node, /^(stopped|paused) by an operator$/);
  await pause(QUIET_MS);
  assert.deepStrictEqual([await statusOf(host, node), await startsOf(host, node)], [status, starts]);
  await host.runtime.run(undo, node.container);
  await untilBack(host, node);
}

/** Hangs the node so that it ignores SIGTERM, and returns in the 30 s for which its restart waits. */
async function untilRestartIsUnderWay(host, node) {
  await node.setFault({ freeze: true });
  await eventually(async () => assert.ok(await host.runtime.isStopping(node.container)), HEALED_MS);
}

async function assertRestartedOnce(host, node) {
  await untilRepaired(host, node);
  await pause(QUIET_MS);
  assert.strictEqual(await startsOf(host, node), 2);
}

const RANK = 'model-rank';

/** chat-a is a Compose service, chat-b has a second part, and chat-c is outside `allow`. */
const MIXED = {
  nodeKeys: ({ name, keys }) => ({
    'chat-a': { container: 'llm/chat' },
    'chat-b': { host: undefined, container: undefined, parts: [keys, { host: 'gpu1', container: RANK }] },
  })[name],
  allow: { containers: ['llm/*', 'model-8102', RANK] },
  async adapt({ runtime, nodes: [A] }) {
    A.start = () => runtime.startEngine('llm-chat-1', A.port, composeLabels('llm', 'chat'));
    await runtime.run('run', '--detach', '--name', RANK, '--entrypoint', 'sh', IMAGE, '-c', 'trap exit TERM; sleep infinity & wait');
  },
};

const VOTERS = ['gpu1', 'm2', 'm3'];

/** Two more voters run on the host, as member@NAME. Only gpu1 may act. */
const GROUP = {
  async adapt(host) {
    const startFettle = host.startFettle.bind(host);
    host.startFettle = () => host.run('systemctl', 'start', 'member@m2', 'member@m3').then(startFettle);
  },
  async furnish(tree) {
    const tls = '/etc/fettle/tls';
    await runToEnd(FETTLE, ['init', 'tls', '--cluster', 'test', '--member', VOTERS.join(), '--out', tree + tls]);
    const address = (name) => `"127.0.0.1:${7701 + VOTERS.indexOf(name)}"`;
    const joins = (name, listen = '') => `listen: {cluster: ${address(name)}${listen}}
cluster: {name: test, members: [${VOTERS.map((one) => `{name: ${one}, address: ${address(one)}}`)}]}
tls: {ca: ${tls}/ca.pem, cert: ${tls}/${name}.pem, key: ${tls}/${name}.key}
`;
    fs.appendFileSync(path.join(tree, MEMBER), joins('gpu1'));
    for (const [i, name] of VOTERS.slice(1).entries()) {
      fs.writeFileSync(path.join(tree, `etc/fettle/${name}.yaml`), `name: ${name}
data_dir: /var/lib/${name}
spec: [/${SPEC}]
${joins(name, `, api: "127.0.0.1:${7712 + i}", socket: /run/${name}.sock`)}`);
    }
    fs.mkdirSync(path.join(tree, 'etc/systemd/system'), { recursive: true });
    fs.writeFileSync(path.join(tree, 'etc/systemd/system/member@.service'),
      '[Service]\nExecStart=/usr/sbin/fettled --config /etc/fettle/%i.yaml\n');
  },
};

function makeLeader(host, name) {
  return eventually(async () => {
    await host.fettle('member', 'transfer', name);
    assert.strictEqual((await host.view('status')).cluster.leader, name);
  });
}

const killMember = (host, unit) => host.run('systemctl', 'kill', '--signal=KILL', '--kill-who=main', unit);

describe(`containers of a real ${Runtime.name}`, { concurrency: 3 }, () => {
  onHost('without a restart policy', {}, async (host, [A, B, C], t) => {
    await t.test('a killed one is explained and restarted', async () => {
      await host.runtime.crash(A.container);
      const { incident } = await untilRepaired(host, A);
      assert.match(incident.evidence.log, /ready on 0\.0\.0\.0:8000/);
      assert.match(incident.evidence.container, /137/);
      assert.match(incident.evidence.container, /OOMKilled\W+false/);
      assert.strictEqual(await startsOf(host, A), 2);
    });

    await t.test('one that hangs and ignores SIGTERM is explained and restarted', async () => {
      const pid = await B.pid();
      await B.setFault({ freeze: true });
      const { incident, run } = await untilRepaired(host, B);
      assert.match(incident.evidence.log, /ready on 0\.0\.0\.0:8000/);
      assert.match(incident.evidence.processes, new RegExp(`^${pid} .* node`, 'm'));
      assert.match(restartStep(run).reason, /container model-8102 started within/);
      assert.strictEqual(await startsOf(host, B), 2);
    });

    await t.test('one that an operator stopped stays stopped', () =>
      assertLeftAlone(host, C, ['stop', 'start'], 'exited'));
    await t.test('no alert was sent', () => assertNoAlerts(host));
  });

  onHost('with --restart always', { restart: 'always' }, async (host, [A, B, C], t) => {
    await t.test('a killed one is left to the policy', async () => {
      await host.runtime.crash(A.container);
      await eventually(async () => assert.strictEqual(await startsOf(host, A), 2));
      await pause(QUIET_MS);
      await untilBack(host, A);
      await pause(QUIET_MS);
      assert.strictEqual(await startsOf(host, A), 2);
      assert.strictEqual((await host.runtime.inspect(A.container)).RestartCount, 1);
    });

    await t.test('one that hangs is restarted once', async () => {
      await B.setFault({ freeze: true });
      await assertRestartedOnce(host, B);
    });

    await t.test('one that an operator stopped stays stopped', () =>
      assertLeftAlone(host, C, ['stop', 'start'], 'exited'));
    await t.test('no alert was sent', () => assertNoAlerts(host));
  });

  onHost('what an operator paused or killed', {}, async (host, [A, B], t) => {
    await t.test('stays paused', () => assertLeftAlone(host, A, ['pause', 'unpause'], 'paused'));
    await t.test('stays stopped', () => assertLeftAlone(host, B, ['kill', 'start'], 'exited'));
  });

  onHost('other ways to name containers', MIXED, async (host, [A, B, C], t) => {
    await t.test('a Compose service is followed to its new container', async () => {
      await host.runtime.run('stop', 'llm-chat-1');
      await untilPlanned(host, A, /^stopped by an operator$/);
      await host.runtime.run('rm', '--force', 'llm-chat-1');
      await host.runtime.startEngine('llm_chat_new', A.port, composeLabels('llm', 'chat'));
      await untilBack(host, A);
      await host.runtime.crash('llm_chat_new');
      const starts = async () => ({ count: await host.runtime.starts('llm_chat_new') });
      await host.until(starts, ({ count }) => count === 2, HEALED_MS);
      await untilBack(host, A);
    });

    await t.test('both parts of a node are restarted', async () => {
      await host.runtime.crash(B.container);
      const { incident } = await untilRepaired(host, B);
      assert.match(incident.evidence[`log of container ${B.container} on gpu1`], /ready on/);
      assert.deepStrictEqual([await startsOf(host, B), await host.runtime.starts(RANK)], [2, 2]);
    });

    await t.test('one outside allow.containers is not touched', async () => {
      await host.runtime.crash(C.container);
      await host.until(`nodes ${C.name}`, (node) => !node.gets_traffic, HEALED_MS);
      await assert.rejects(host.fettle('restart', C.name), /exit 4\n.*does not hold model-8103.*containers:/);
      await pause(QUIET_MS);
      assert.deepStrictEqual([await statusOf(host, C), await startsOf(host, C)], ['exited', 1]);
    });
  });

  const misspelled = ({ name }) => name === 'chat-a' && { container: 'model-801' };
  onHost('a wrong name is reported before a fault', { nodeKeys: misspelled }, async (host, [A]) => {
    const told = /exit 1\n.*could not restart chat-a if it died now: there is no container model-801/s;
    assert.match(await host.run('sh', '-c', 'fettled --check 2>&1'), /warning: .*there is no container model-801/);
    await eventually(() => assert.rejects(host.fettle('doctor'), told));
    await host.runtime.run('rename', A.container, 'model-801');
    await eventually(() => host.fettle('status', '--check'), HEALED_MS);
  });

  onHost('a redeploy does not use up the restart', {}, async (host, [A]) => {
    const name = A.container;
    await host.runtime.remove(name);
    await host.until(`nodes ${A.name}`, (node) => node.verdict === 'down', HEALED_MS);
    await host.runtime.run('run', '--detach', '--name', name, '--publish', `127.0.0.1:${A.port}:8000`, '--entrypoint', 'sh',
      IMAGE, '-c', `[ -e /tmp/loaded ] || sleep 10; >/tmp/loaded; exec ${ENGINE.join(' ')} --host 0.0.0.0 --port 8000`);
    await untilPlanned(host, A, /^starting after an operator's restart or deploy/);
    await untilBack(host, A);
    assert.deepStrictEqual((await host.view('runs')).runs.filter((run) => run.playbook === 'builtin-restart'), []);
    await host.runtime.crash(name);
    await eventually(async () => assert.strictEqual(await statusOf(host, A), 'running'), HEALED_MS);
    await untilBack(host, A);
  });

  const standby = ({ name }) => name === 'chat-c' && { role: 'standby' };
  onHost('a standby takes over, and the repaired node stands by', { nodeKeys: standby }, async (host, [A, , C]) => {
    assert.strictEqual((await host.view('nodes', C.name)).gets_traffic, false);
    await host.runtime.crash(A.container);
    await untilBack(host, C);
    assert.strictEqual((await untilRepairEnds(host, A)).run.state, 'succeeded');
    await host.until(`nodes ${A.name}`,
      (node) => node.verdict === 'healthy' && node.role === 'standby' && !node.gets_traffic, HEALED_MS);
    assert.deepStrictEqual([await startsOf(host, A), await startsOf(host, C)], [2, 1]);
  });

  onHost('fettle restart cuts no stream', { restart: 'always' }, async (host) => {
    await restartUnderLoad(host, STREAM_MS);
    for (const node of host.nodes) assert.strictEqual(await startsOf(host, node), 2);
    await assertNoAlerts(host);
  });

  for (const [fault, lasts] of [['unit.kill', '1m'], ['unit.stop', '15s'], ['unit.freeze', '2m']]) {
    const drill = `drills: [{name: one, service: chat, node: chat-b, fault: ${fault}, lasts: ${lasts}}]\n`;
    onHost(`the drill ${fault} passes`, { spec: drill }, async (host, [, B]) => {
      await eventually(() => host.fettle('drill', 'start', 'one', '--no-wait'));
      const read = async () => (await host.view('drill', 'list')).drills[0].reports.at(-1);
      const report = await host.until(read, (one) => one?.finished_at, 2 * HEALED_MS);
      assert.strictEqual(report.state, 'passed', JSON.stringify(report));
      await untilBack(host, B);
      assert.deepStrictEqual(await Promise.all(host.nodes.map((node) => startsOf(host, node))), [1, 2, 1]);
    });
  }

  onHost('a member that is killed during its restart order does not repeat it', {}, async (host, [A]) => {
    await untilRestartIsUnderWay(host, A);
    await killMember(host, 'fettled');
    await assertRestartedOnce(host, A);
    assert.deepStrictEqual(await host.systemd.show('NRestarts'), { NRestarts: '1' });
  });

  onHost('a restart is not repeated when the leader dies during it', GROUP, async (host, [A, B], t) => {
    await t.test('the leader is another member', async () => {
      await makeLeader(host, 'm2');
      await untilRestartIsUnderWay(host, A);
      await killMember(host, 'member@m2');
      await assertRestartedOnce(host, A);
      assert.notStrictEqual((await host.view('status')).cluster.leader, 'm2');
    });

    await t.test('the leader gave the order itself', async () => {
      await host.run('systemctl', 'start', 'member@m2');
      await makeLeader(host, 'gpu1');
      await untilRestartIsUnderWay(host, B);
      await killMember(host, 'fettled');
      await assertRestartedOnce(host, B);
    });
  });
});
