// `fettle release` at a real HAProxy, on the host that knows least: an agent, whose group is dead.
'use strict';

const assert = require('node:assert');
const fs = require('node:fs');
const path = require('node:path');
const { test } = require('node:test');
const { haproxyAnswers, haproxyConfig, startHaproxy } = require('../../support/js/haproxy.js');
const { runToEnd } = require('../../support/js/processes.js');
const { eventually } = require('../../support/js/eventually.js');
const { memberFiles, serviceYaml, startLightMember, startNodes } = require('../../support/js/light.js');
const { Scene, freePort } = require('../../support/js/scene.js');
const { SmallGroup } = require('../../support/js/small_group.js');
const { FETTLE, allHealthy, ask, untilSays } = require('../../support/js/standalone.js');

async function startSite(scene, names) {
  const nodes = await startNodes(scene, names);
  const haproxy = haproxyConfig(scene.folder, await freePort(), nodes);
  haproxy.text = haproxy.text.replace('roundrobin\n', '$&  default-server weight 100\n');
  await startHaproxy(scene.processes, haproxy);
  const tell = (line) => haproxyAnswers(haproxy.socket, line);
  const servers = async () => (await tell('show servers state')).split('\n').slice(2)
    .map((line) => line.split(' '));
  return {
    nodes,
    socket: haproxy.socket,
    traffic: `kind: haproxy, socket: ${haproxy.socket}, backend: ${haproxy.backend}`,
    set: (what) => tell(`set server ${haproxy.backend}/${what}`),
    out: async () => (await servers()).filter((one) => one[6] !== '0').map((one) => one[3]).join(),
    weights: async () => (await servers()).map((one) => Number(one[7])),
  };
}

/** The result for each server. */
async function release(member, ...more) {
  const said = await runToEnd(FETTLE, ['--output', 'json', 'release', '--config', member, ...more]);
  return Object.fromEntries(JSON.parse(said).servers.map((one) => [one.server, one.result]));
}

/** An agent holds `dead`, `ordered` and `kept` out. A person holds `hand` and `again` out. */
async function holdSome(scene) {
  const site = await startSite(scene, ['dead', 'ordered', 'kept', 'hand', 'again', 'well']);
  const service = serviceYaml('chat', site.nodes,
    `    max_isolated: 5\n    traffic: {${site.traffic}, hosts: [lb]}\n`);
  const group = await SmallGroup.make(scene, {
    spec: `version: 1\nservices:\n${service}`, agents: ['lb'], allow: { lb: [site.socket] },
  });
  await group.start('m1', 'm2', 'm3', 'lb');
  await group.untilHealthy();
  await site.nodes[0].stop();
  await eventually(async () => assert.strictEqual(await site.out(), 'dead'));
  for (const name of ['ordered', 'kept', 'again']) await group.fettle('m1', 'isolate', name);
  await site.set('again state ready');
  await group.until('the change is seen', 60000, 'm1', '/v1/nodes/again',
    (node) => node.admin === 'in_service');
  await site.set('again state maint');
  await site.set('hand state drain');
  return { site, member: group.member('lb').file };
}

test("it undoes Fettle's changes, and no change of a person", { timeout: 200000 }, (t) =>
  Scene.play(async (scene) => {
    const { site, member } = await holdSome(scene);
    const unchanged = async () => assert.strictEqual(await site.out(), 'dead,ordered,kept,hand,again');
    const left = { hand: 'left', again: 'left' };

    await t.test('beside a running daemon it only shows its plan', async () => {
      await eventually(async () => assert.deepStrictEqual(await release(member, '--dry-run'),
        { ...left, dead: 'would_release', ordered: 'would_release', kept: 'would_release' }));
      await assert.rejects(release(member), /exit 4\n.*systemctl stop fettled/);
      await unchanged();
    });
    for (const name of ['lb', 'm1', 'm2', 'm3']) await scene.processes.kill(name).exit;

    await t.test('a mistyped --keep changes nothing', async () => {
      await assert.rejects(release(member, '--keep', 'kep'), /exit 2\n.*no server 'kep'/);
      await unchanged();
    });
    await t.test('a kept server is said to be kept', async () => {
      const words = ['release', '--config', member, '--dry-run', '--keep', 'kept'];
      assert.match(await runToEnd(FETTLE, words), /kept, as you asked/);
    });
    await t.test('without HAProxy it names the servers and fails', async () => {
      fs.renameSync(site.socket, `${site.socket}.away`);
      await assert.rejects(release(member), /exit 1\n.*"dead".*"failed".*try again/s);
      fs.renameSync(`${site.socket}.away`, site.socket);
    });
    await t.test('it gives back sick servers too', async () => {
      assert.deepStrictEqual(await release(member, '--keep', 'kept'),
        { ...left, kept: 'left', dead: 'released', ordered: 'released' });
      assert.strictEqual(await site.out(), 'kept,hand,again');
    });
    await t.test('a second release undoes nothing more', async () => {
      await site.set('dead state maint');
      await release(member);
      assert.strictEqual(await site.out(), 'dead,kept,hand,again');
    });
    await t.test('a damaged list is an error, and no success', async () => {
      fs.truncateSync(path.join(scene.folder, 'data/lb/held-servers'), 30);
      await assert.rejects(release(member), /exit 1\n.*held-servers: the file is damaged/);
    });
  }));

test('it gives back the weight that a rollout lowered', { timeout: 200000 }, () =>
  Scene.play(async (scene) => {
    const site = await startSite(scene, ['a', 'b', 'c']);
    const service = serviceYaml('chat', site.nodes, `    traffic: {${site.traffic}}\n`)
      .replaceAll('address:', 'host: m1, address:');
    const files = await memberFiles(scene, `version: 1\nservices:\n${service}rollouts:
  - name: v2
    service: chat
    strategy: weighted
    steps: [10%, 100%]
    restart: false
    change: {action: exec.run, input: {command: [/usr/bin/true]}}
`, [site.socket]);
    scene.write('fettled.yaml', fs.readFileSync(files.member, 'utf8')
      .replace('allow: {', 'name: m1\nallow: {exec: [/usr/bin/true], '));
    await startLightMember(scene, files);
    await untilSays(files, 60000, allHealthy, 'status');
    await eventually(() => ask(files, 'rollout', 'start', 'v2', '--force', '--no-wait'));
    await eventually(async () => assert.ok((await site.weights())[0] < 100));
    await scene.processes.kill('fettled', 'SIGTERM').exit;
    await site.set('c weight 7');
    assert.deepStrictEqual(await release(files.member), { a: 'released' });
    assert.deepStrictEqual([await site.weights(), await site.out()], [[100, 100, 7], '']);
  }));
