// `fettle restart` of a whole service while clients use it: no answer is lost, and nobody is paged.
// STREAM_SECONDS=20: so long are the longest answers.
'use strict';

const assert = require('node:assert');
const { test } = require('node:test');
const { Scene } = require('../../support/js/scene.js');
const { skipWithoutRoot } = require('../../support/js/systemd_host.js');
const { HealHost, NODES } = require('../../support/js/heal_host.js');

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
