// The package of an earlier release, built from the history, is upgraded to today's under load. From 0.7.0 on, that is
// one member at a time while nodes fail and return, and a voter and the agent go back before the raise. An older
// release is refused, so all members are stopped and upgraded.
// FETTLE_OLD_BUILD names the build folder of that release, and FETTLE_OLD_LEVEL its engine level.
// `./dev test --long --only upgrade` sets both.
'use strict';

const assert = require('node:assert');
const fs = require('node:fs');
const path = require('node:path');
const { test } = require('node:test');
const { eventually } = require('../../support/js/eventually.js');
const { Scene } = require('../../support/js/scene.js');
const { skipWithoutRoot } = require('../../support/js/systemd_host.js');
const { Fleet } = require('./fleet.js');
const { PROBES } = require('./streams.js');

const OLD = Number(process.env.FETTLE_OLD_LEVEL);
const GATES = fs.readFileSync(path.join(__dirname, '../../../lib/core/model/gates.h'), 'utf8');
const NEW = Number(/kEngineLevel = (\d+)/.exec(GATES)[1]);
const ROLLS = OLD >= Number(/kOldestMemberLevel = (\d+)/.exec(GATES)[1]);
const STEP = 'older than 0.7.0.*Stop fettled on all members, upgrade them all';
const HAS_GATEWAY = OLD >= 3;
const HOLD = 'fettle/hold-level';
const ENTRIES = 3000; // three hashes; four times this is more than a snapshot waits for

/** The node falls ill. Once it has left every HAProxy, it stops. */
async function fail(fleet, node) {
  await fleet.makeUnhealthy(node);
  await fleet.untilOut(node, 'd');
  await fleet.hosts[0].run('systemctl', 'stop', node);
}

async function recover(fleet, node) {
  await fleet.startNode(node);
  await fleet.untilOut('d');
}

/** An index that the voter's log no longer reaches back to. */
async function logBase(fleet, host) {
  const { cluster } = await fleet.status();
  const metrics = await host.run('curl', '-sf', '--unix-socket', '/run/fettle/fettle.sock', 'http://localhost/metrics');
  return cluster.commit_index - Number(/^fettle_raft_log_entries (\d+)$/m.exec(metrics)[1]);
}

/** What a voter's own copy of the state says, in the fields that both releases show. */
async function ownView(fleet, host) {
  const get = (where) => fleet.ask(host, `/v1/${where}?consistency=stale`);
  const pick = (list, ...keys) => list.map((one) => keys.map((key) => one[key] ?? assert.fail(key)));
  return {
    nodes: pick((await get('nodes')).nodes, 'name', 'verdict', 'admin', 'since'),
    incidents: pick((await get('incidents')).incidents, 'id', 'service', 'reason', 'detected_at'),
    runs: pick((await get('runs')).runs, 'id', 'playbook', 'state', 'started_at'),
  };
}

/** The voters compare their hashes, and one that differs would exit. Gives the status. */
async function sameState(fleet, level) {
  await fleet.writeKeys(ENTRIES);
  for (const host of fleet.hosts) {
    const running = { ActiveState: 'active', NRestarts: '0' };
    assert.deepStrictEqual(await host.show('ActiveState', 'NRestarts'), running, await host.journal());
  }
  await eventually(async () => {
    const [first, ...others] = await Promise.all(fleet.voters.map((host) => ownView(fleet, host)));
    for (const other of others) assert.deepStrictEqual(other, first);
    assert.doesNotMatch(JSON.stringify(first.incidents), /the state of|states differ/);
  });
  const status = await fleet.status();
  assert.strictEqual(status.cluster.level, level);
  return status;
}

/** @typedef {(what: string, play: () => Promise<unknown>) => Promise<void>} Step asserts that users lost nothing */

/** @param {Fleet} fleet @param {Step} step */
async function roll(fleet, step) {
  const { voters: [m1, m2, m3], agent, streams } = fleet;
  let upgradedAt = 0;

  await step('the old command holds the raise back', () => m1.run('fettle', 'kv', 'put', HOLD, 'true'));

  await step('the leader is upgraded while a node fails', async () => {
    await fleet.makeLeader(m1);
    await Promise.all([fail(fleet, 'a'), fleet.install(m1, 'new')]);
    upgradedAt = (await fleet.status()).cluster.commit_index;
    await sameState(fleet, OLD);
  });

  await step('the new version leads old members', async () => {
    await fleet.makeLeader(m1);
    await recover(fleet, 'a');
    await m1.run('fettle', 'apply', '-f', '/srv/changed.yaml');
    await sameState(fleet, OLD);
  });

  await step('the old version leads new members', async () => {
    await fleet.install(m2, 'new');
    await fleet.makeLeader(m3);
    await Promise.all([fail(fleet, 'b'), fleet.install(agent, 'new')]);
    await sameState(fleet, OLD);
  });

  await step('old and new gateways continue the streams of a killed node', () => streams.crash('x'));

  await step('all are upgraded, and the level is held', async () => {
    await Promise.all([recover(fleet, 'b'), fleet.install(m3, 'new')]);
    assert.match((await sameState(fleet, OLD)).notes.join(), /an operator holds it back/);
  });

  await step('a voter and the agent go back while a node fails', async () => {
    await fleet.makeLeader(m1);
    await Promise.all([fail(fleet, 'c'), fleet.install(m1, 'old')]);
    assert.ok(await logBase(fleet, m1) > upgradedAt, 'it has started from a snapshot that the new version wrote');
    await fleet.install(agent, 'old');
    await m1.run('fettle', 'kv', 'delete', HOLD);
    await fleet.makeLeader(m1);
    await recover(fleet, 'c');
    await sameState(fleet, OLD);
  });

  await step('the raise waits for the agent', async () => {
    await fleet.install(m1, 'new');
    assert.match((await sameState(fleet, OLD)).notes.join(), new RegExp(`edge supports only level ${OLD}`));
  });

  await step('the level is raised while a node is out', async () => {
    await fail(fleet, 'a');
    await fleet.install(agent, 'new');
    await eventually(async () => assert.strictEqual((await fleet.status()).cluster.level, NEW));
    await recover(fleet, 'a');
    await m1.run('fettle', 'apply', '-f', '/srv/chat.yaml');
    assert.doesNotMatch((await sameState(fleet, NEW)).notes.join(), /engine level/);
  });

  await step('the gateways continue streams after the raise', () => streams.crash('y'));

  await step('after the raise the old package stops, and the new one starts again', async () => {
    await m3.run('dpkg', '-i', '/srv/old.deb');
    await m3.until('it exits', 30000, ['ExecMainStatus'], (unit) => unit.ExecMainStatus === '76');
    await fleet.install(m3, 'new');
    await sameState(fleet, NEW);
  });
}

/** The host logs the step once for each outdated peer, and its status names the step. */
async function assertRefuses(host, peers) {
  const lines = async () => (await host.journal()).split('\n').filter((line) => line.includes('link.outdated'));
  await eventually(async () => {
    assert.match(await host.run('sh', '-c', `fettle ${host.name.startsWith('m') ? 'status' : 'members'} 2>&1 || true`), new RegExp(STEP, 's'));
    assert.deepStrictEqual((await lines()).map((line) => /peer=(\w+)/.exec(line)[1]).sort(), peers);
  }, 60000);
  for (const line of await lines()) assert.match(line, new RegExp(STEP));
}

/** @param {Fleet} fleet @param {Step} step */
async function stopAllAndUpgrade(fleet, step) {
  const { hosts, voters: [m1, m2, m3], agent, streams } = fleet;
  let before;

  await step('the old release stores a fault and keys', async () => {
    await fail(fleet, 'a');
    await fleet.writeKeys(ENTRIES);
    await m1.run('fettle', 'kv', 'put', 'kept', '"by the old release"');
    before = await eventually(() => ownView(fleet, m1));
  });

  await step('an upgraded agent refuses the old voters', async () => {
    await agent.run('dpkg', '-i', '/srv/new.deb');
    await assertRefuses(agent, ['m1', 'm2', 'm3']);
  });

  await step('an upgraded voter refuses the old ones, which log the step too', async () => {
    assert.match(await m3.run('sh', '-c', 'dpkg -i /srv/new.deb 2>&1'), /older than 0.7.0, upgrade them all now/);
    await assertRefuses(m3, ['m1', 'm2']);
    assert.match(await m1.journal(), new RegExp(STEP));
  });

  await step('all are stopped and upgraded, and the data opens', async () => {
    await Promise.all(hosts.map((host) => host.run('systemctl', 'stop', 'fettled')));
    await Promise.all([m1, m2].map((host) => host.run('dpkg', '-i', '/srv/new.deb')));
    await Promise.all(hosts.map((host) => host.run('systemctl', 'start', 'fettled')));
    await eventually(async () => assert.strictEqual((await fleet.status()).cluster.level, NEW), 60000);
    assert.match(await m2.run('fettle', 'kv', 'get', 'kept'), /by the old release/);
    const after = await ownView(fleet, m1);
    const admin = ({ nodes }) => nodes.map(([name, , state]) => `${name} ${state}`);
    assert.deepStrictEqual(admin(after), admin(before));
    for (const list of ['incidents', 'runs']) {
      const kept = new Set(after[list].map(([id, subject, , at]) => [id, subject, at].join()));
      for (const [id, subject, , at] of before[list]) assert.ok(kept.has([id, subject, at].join()), `${list} ${id}`);
    }
    await recover(fleet, 'a');
    assert.doesNotMatch((await sameState(fleet, NEW)).notes.join(), /engine level|older than/);
  });

  if (streams) await step('the gateways continue streams after the upgrade', () => streams.crash('x'));
}

test('a cluster is upgraded from an earlier release', { timeout: 1200000, skip: skipWithoutRoot(__filename) }, (t) =>
  Scene.play(async (scene) => {
    const fleet = await Fleet.boot(scene, {
      nodes: ['a', 'b', 'c', 'd'], service: { max_isolated: 2, probes: PROBES }, hasAgent: true, hasGateway: HAS_GATEWAY,
      oldBuild: process.env.FETTLE_OLD_BUILD ?? assert.fail('set FETTLE_OLD_BUILD'),
    });
    const { voters: [m1], streams } = fleet;
    // An operator keeps a stopped node out of traffic all the while.
    await m1.run('fettle', 'isolate', 'd');
    await fleet.untilOut('d');
    await m1.run('systemctl', 'stop', 'd');
    const tally = fleet.startUsers(scene);
    const step = async (what, play) => {
      await play();
      const { answered, lost } = await tally();
      assert.deepStrictEqual(lost, [], what);
      const streamed = streams ? ` and ${await streams.assertNoneLost()} streams` : '';
      t.diagnostic(`${what}: ${answered} requests${streamed} so far, none lost`);
    };

    await (ROLLS ? roll : stopAllAndUpgrade)(fleet, step);

    if (streams) t.diagnostic(`all ${await streams.finish()} streams through the gateways arrived whole`);
    await m1.run('fettle', 'freeze'); // or Fettle may isolate the node before a request reaches it
    await m1.run('systemctl', 'stop', 'a');
    await eventually(async () => assert.notDeepStrictEqual((await tally()).lost, [], 'users notice a stopped server'));
    t.diagnostic(`the level is ${NEW}, and no state differed`);
  }));
