// Fettle mends model servers that are units of a real systemd: one that died, one that hangs and
// ignores SIGTERM, and one that cannot start. What a person stopped stays stopped.
'use strict';

const assert = require('node:assert');
const { test } = require('node:test');
const { BootedSite } = require('../../support/js/booted_site.js');
const { Scene } = require('../../support/js/scene.js');
const { skipWithoutRoot } = require('../../support/js/systemd_host.js');

const HEALED_MS = 120000;
const needsRoot = skipWithoutRoot(__filename);

const rankOf = (node) => `rank@${node.port}.service`;

const partsOf = (node) => [{ host: 'gpu1', unit: node.unit, gpus: [0] }, { host: 'gpu1', unit: rankOf(node) }];

/** chat-a and chat-c run as two units each, which share one fate; the host has what explains more. */
const WITH_PARTS = {
  nodeKeys: (node) => node.name !== 'chat-b' && { host: undefined, unit: undefined, parts: partsOf(node) },
  allow: { units: ['model@*.service', 'rank@*.service'] },
  files: {
    'etc/systemd/system/rank@.service': '[Service]\nExecStart=/usr/bin/sleep infinity\n',
    'usr/bin/nvidia-smi': '#!/bin/sh\necho GPU 0: ERR!\n',
    'usr/bin/py-spy': '#!/bin/sh\necho "$*": wait in threading.py\n',
  },
};

const isBack = (node) => node.verdict === 'healthy' && node.gets_traffic;

async function runOf(host, incident, playbook) {
  const { runs } = await host.view('runs');
  return runs.find((one) => one.playbook === playbook && incident.runs.includes(one.id));
}

test('what can be mended is restarted once, and nobody is woken', { timeout: 600000, skip: needsRoot },
  async (t) =>
    Scene.play(async (scene) => {
      const host = await BootedSite.start(scene, WITH_PARTS);
      const [A, B, C] = host.nodes;
      await host.run('systemctl', 'start', rankOf(A), rankOf(C));
      const pidOfRank = (node) =>
        host.run('systemctl', 'show', rankOf(node), '--property=MainPID', '--value');

      await t.test('a dead server leaves traffic, is explained, restarted and returns', async () => {
        const before = await A.pid();
        const rank = await pidOfRank(A);
        await host.run('kill', '-KILL', String(before));
        await host.until(`nodes ${A.name}`, (node) => !node.gets_traffic, HEALED_MS);
        await host.until(`nodes ${A.name}`, isBack, HEALED_MS);
        assert.notStrictEqual(await A.pid(), before);
        assert.notStrictEqual(await pidOfRank(A), rank, 'its other unit is restarted too');
        const incident = await host.incidentOf(A.name);
        assert.match(incident.evidence[`log of ${A.unit} on gpu1`], /ready on 127\.0\.0\.1:8101/);
        assert.strictEqual(incident.evidence[`gpus of ${A.unit} on gpu1`], 'GPU 0: ERR!\n');
        const run = await runOf(host, incident, 'builtin-restart');
        assert.strictEqual(run.state, 'succeeded', JSON.stringify(run.steps));
        const said = run.steps.find((step) => step.action === 'unit.restart').reason;
        assert.match(said, /gpu1: rank@8101\.service started within \d+ s/);
        const report = await host.fettle('incidents', String(incident.id), '--output', 'markdown');
        assert.match(report, /^# Incident \d+: chat-a of chat was down/);
        assert.match(report, /^- [\d:.]+ unit.restart on chat-a: succeeded/m);
        assert.match(report, /<svg .*<\/svg>/);
        assert.match(report, /^Left out, because it may hold a user's text: .*log/m);
        assert.doesNotMatch(report, /ready on/);
        assert.match(await host.fettle('incidents', String(incident.id)), /ready on 127\.0\.0\.1:8101/);
      });

      await t.test('one that hangs and ignores SIGTERM is killed with its whole group', async () => {
        await B.setFault({ freeze: true });
        await host.until(`nodes ${B.name}`, (node) => !node.gets_traffic, HEALED_MS);
        await host.until(`nodes ${B.name}`, isBack, HEALED_MS);
        const incident = await host.incidentOf(B.name);
        assert.match(incident.evidence.python, /^dump --nonblocking --pid \d+: wait/);
        const run = await runOf(host, incident, 'builtin-restart');
        const said = run.steps.find((step) => step.action === 'unit.restart').reason;
        assert.match(said, /it had to be killed after 5 s/);
      });

      await t.test('one that a person stopped stays stopped', async () => {
        const rank = await pidOfRank(C);
        // systemd forgets the unit before fettled can read it, as on a busy host.
        const signal = (name) => host.run('systemctl', 'kill', '--kill-who=main', `--signal=${name}`, 'fettled');
        await signal('STOP');
        await host.run('systemctl', 'stop', C.unit);
        await signal('CONT');
        const stopped = (node) => node.reason === 'stopped by an operator' && !node.gets_traffic;
        assert.strictEqual((await host.until(`nodes ${C.name}`, stopped, HEALED_MS)).incident, null);
        assert.strictEqual(await C.pid(), 0);
        assert.strictEqual(await pidOfRank(C), rank, 'its other unit is left alone');
        await host.run('systemctl', 'start', C.unit);
        await host.until(`nodes ${C.name}`, isBack, HEALED_MS);
      });

      await t.test('nobody was paged for any of it', async () => {
        assert.deepStrictEqual(host.alerts().map((page) => page.text), []);
      });
    }),
);
