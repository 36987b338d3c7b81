// `fettle restart` of a whole service while clients use it: no answer is lost, and nobody is paged.
// STREAM_SECONDS=20: so long are the longest answers.
'use strict';

const assert = require('node:assert');
const { test } = require('node:test');
const { Scene } = require('../../support/js/scene.js');
const { skipWithoutRoot } = require('../../support/js/systemd_host.js');
const { HealHost, NODES, unitOf } = require('../../support/js/heal_host.js');

const STREAM_S = Number(process.env.STREAM_SECONDS || 8);
const RESTARTED_MS = 360000;
const needsRoot = skipWithoutRoot(__filename);

test('a restart of the whole service loses no answer and pages nobody', { timeout: 600000, skip: needsRoot }, () =>
  Scene.play(async (scene) => {
    const host = await HealHost.boot(scene);
    for (const node of NODES) await host.setFault(node, { stall_stream_ms: (1000 * STREAM_S) / 4 });
    const clients = host.startClients();
    const before = await Promise.all(NODES.map((node) => host.pidOf(node)));
    await new Promise((resolve) => setTimeout(resolve, 5000)); // so that long answers are under way
    await host.run('fettle', 'restart', 'chat', '--no-wait');
    const last = async () => (await host.ask('runs')).runs.find((one) => one.playbook === 'operator-restart');
    const run = await host.until('the restart is over', RESTARTED_MS, last,
      (one) => one.state !== 'running' && one.state !== 'waiting');
    assert.strictEqual(run.state, 'succeeded', run.reason);
    const after = await Promise.all(NODES.map((node) => host.pidOf(node)));
    after.forEach((pid, i) => assert.notStrictEqual(pid, before[i]));
    const { sent, failed, streams } = await clients.stop();
    assert.deepStrictEqual([failed, streams.broken], [[], []]);
    assert.ok(sent > 100 && streams.longest_ms > 950 * STREAM_S, JSON.stringify({ sent, streams }));
    assert.deepStrictEqual((await host.pages()).map((page) => page.text), []);
  }),
);

test("an operator's restart resets systemd's start limit", { timeout: 300000, skip: needsRoot }, () =>
  Scene.play(async (scene) => {
    const host = await HealHost.boot(scene, { restart: 'always' });
    const unit = unitOf(NODES[0]);
    const limit = '[Unit]\\nStartLimitIntervalSec=1h\\nStartLimitBurst=1\\n';
    await host.run('sh', '-c', `mkdir /etc/systemd/system/${unit}.d &&
      printf '${limit}' > /etc/systemd/system/${unit}.d/limit.conf && systemctl daemon-reload`);
    const state = async () => ({ state: (await host.run('systemctl', 'show', unit, '-P', 'ActiveState')).trim() });
    const killed = () => host.run('systemctl', 'kill', '--signal=KILL', unit).then(state, state);
    await host.run('fettle', 'freeze', '--for', '10m'); // the built-in restart resets the limit too
    await host.until('systemd gives up', 60000, killed, (one) => one.state === 'failed');
    await assert.rejects(host.run('systemctl', 'start', unit));
    const runs = async () => (await host.ask('runs')).runs;
    await host.until('no run is open', 120000, runs, (all) => all.every((one) => one.state !== 'running'));
    await host.run('fettle', 'restart', 'chat-a', '--force');
    assert.deepStrictEqual(await state(), { state: 'active' });
  }),
);
