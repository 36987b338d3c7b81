// What an isolation says to HAProxy, as somebody between the two hears it, and how a node that is
// held isolated leaves the spec.
'use strict';

const assert = require('node:assert');
const { test } = require('node:test');
const { haproxy } = require('../../support/js/balancers.js');
const { CountedSocket } = require('../../support/js/counted_socket.js');
const { Scene, freePort } = require('../../support/js/scene.js');
const { Site } = require('../../support/js/site.js');
const { ISOLATED_MS, QUICK } = require('../../support/js/site_options.js');

/**
 * Three nodes behind a real HAProxy whose socket is listened in to, at a port, and a member.
 * `byHand`: its file names no spec files, so `fettle apply` sets the spec.
 */
async function start(scene, { byHand = false } = {}) {
  const port = await freePort();
  const socket = `localhost:${port}`;
  const site = await Site.prepare(scene,
    { service: QUICK.service, balancer: haproxy(), traffic: { socket }, allow: { haproxy: [socket] }, config: byHand ? { spec: [] } : {} });
  const heard = new CountedSocket({ port, host: 'localhost' }, site.balancer.socket);
  await heard.listen();
  scene.atEnd(() => heard.close());
  await site.startNodes();
  await site.balancer.start();
  await site.startFettle();
  if (byHand) {
    await assert.rejects(site.view('alert', 'test', 'oncall'), /Fettle has no spec yet/);
    await site.view('apply', '-f', site.files.spec);
  }
  await site.untilHealthy();
  return { site, heard };
}

test('an isolation sets maint, of the living and of the dead, and ends no request', { timeout: 120000 }, () =>
  Scene.play(async (scene) => {
    const { site, heard } = await start(scene);
    assert.strictEqual((await site.view('isolate', 'chat-a')).state, 'succeeded');
    assert.strictEqual(heard.count(/^set server \S+\/chat-a state maint$/), 1);
    assert.strictEqual((await site.view('restore', 'chat-a')).state, 'succeeded');
    assert.strictEqual(heard.count(/^set server \S+\/chat-a state ready$/), 1);

    await site.nodes[1].stop();
    await site.until('nodes chat-b', (one) => one.admin === 'isolated', ISOLATED_MS);
    assert.strictEqual(heard.count(/^set server \S+\/chat-b state maint$/), 1);
    assert.strictEqual(heard.count(/shutdown|health/), 0);
  }),
);

test('a node that is held isolated leaves the spec only if that is forced', { timeout: 120000 }, () =>
  Scene.play(async (scene) => {
    const { site } = await start(scene, { byHand: true });
    await site.nodes[1].stop();
    await site.until('nodes chat-b', (one) => one.admin === 'isolated', ISOLATED_MS);
    const without = scene.write('without.yaml', site.spec({ nodes: ['chat-a', 'chat-c'] }));
    const apply = (...more) => site.view('apply', '-f', without, ...more);
    assert.deepStrictEqual((await site.view('diff', '-f', without)).changes, ['- node chat/chat-b']);
    await assert.rejects(apply(), /exit 4\n[^]*--prune/);
    await assert.rejects(apply('--prune'), /exit 4\n[^]*chat-b is held isolated by Fettle/);
    await assert.rejects(apply('--force', 'abandon'), /exit 2\n/);
    assert.deepStrictEqual((await site.view('status')).notes, []);

    assert.strictEqual((await apply('--prune', '--force', 'abandon')).revision, 2);
    const status = await site.view('status');
    assert.deepStrictEqual(status.services[0].nodes.map((node) => node.name), ['chat-a', 'chat-c']);
    assert.strictEqual(status.open_incidents, 0);
    assert.strictEqual((await site.balancer.states())['chat-b'], 'maint', 'it stays as it was at its director');
  }),
);

test('forced with restore it leaves once it has its traffic back', { timeout: 120000 }, () =>
  Scene.play(async (scene) => {
    const { site } = await start(scene, { byHand: true });
    await site.nodes[1].stop();
    await site.until('nodes chat-b', (one) => one.admin === 'isolated', ISOLATED_MS);
    const without = scene.write('without.yaml', site.spec({ nodes: ['chat-a', 'chat-c'] }));
    const said = await site.view('apply', '-f', without, '--prune', '--force', 'restore');
    assert.match(said.message, /chat-b leaves once it is back in traffic: chat-b is down/);
    const kept = await site.view('status');
    assert.match(kept.notes.join(), /chat-b is not in the files any more/);

    await site.nodes[1].start();
    const left = await site.until('status', (status) =>
      status.services[0].total === 2 && status.notes.length > 0);
    assert.deepStrictEqual(left.notes, [
      'HAProxy also lists chat-b for chat, which Fettle does not watch. Add it to `nodes` or `discover`',
    ]);
    assert.strictEqual((await site.balancer.states())['chat-b'], 'ready');
  }),
);
