// Fettle mends model servers that are units of a real systemd: one that died, one that hangs and
// ignores SIGTERM, and one that cannot start. What a person stopped stays stopped.
'use strict';

const assert = require('node:assert');
const fs = require('node:fs');
const path = require('node:path');
const { test } = require('node:test');
const { Scene } = require('../../support/js/scene.js');
const { skipWithoutRoot } = require('../../support/js/systemd_host.js');
const { HealHost, NODES, unitOf } = require('../../support/js/heal_host.js');

const [A, B, C] = NODES;
const HEALED_MS = 120000;
const needsRoot = skipWithoutRoot(__filename);

const rankOf = (node) => `rank@${node.port}.service`;

/** chat-a and chat-c run as two units each, which share one fate; the host has what explains more. */
function addParts(tree) {
  const change = (file, from, to) => {
    const at = path.join(tree, file);
    const text = fs.readFileSync(at, 'utf8');
    assert(text.includes(from), `${file} has no ${from}`);
    fs.writeFileSync(at, text.replace(from, to));
  };
  for (const node of [A, C]) {
    const parts = [`{host: gpu1, unit: ${unitOf(node)}, gpus: [0]}`, `{host: gpu1, unit: ${rankOf(node)}}`];
    change('etc/fettle/conf.d/chat.yaml', `host: gpu1, unit: ${unitOf(node)}`, `parts: [${parts.join()}]`);
  }
  change('etc/fettle/fettled.yaml', '"model@*.service"', '"model@*.service", "rank@*.service"');
  fs.writeFileSync(path.join(tree, 'etc/systemd/system/rank@.service'),
    '[Service]\nExecStart=/usr/bin/sleep infinity\n');
  const tools = { 'nvidia-smi': 'GPU 0: ERR!', 'py-spy': '"$*": wait in threading.py' };
  fs.mkdirSync(path.join(tree, 'usr/bin'), { recursive: true });
  for (const [name, says] of Object.entries(tools)) {
    fs.writeFileSync(path.join(tree, 'usr/bin', name), `#!/bin/sh\necho ${says}\n`, { mode: 0o755 });
  }
}

const isBack = (node) => node.verdict === 'healthy' && node.gets_traffic;

async function incidentOf(host, node) {
  const { incidents } = await host.ask('incidents');
  const found = incidents.find((one) => one.node === node.name);
  return found && host.ask('incidents', String(found.id));
}

async function runOf(host, incident, playbook) {
  const { runs } = await host.ask('runs');
  return runs.find((one) => one.playbook === playbook && incident.runs.includes(one.id));
}

test('what can be mended is restarted once, and nobody is woken', { timeout: 600000, skip: needsRoot },
  async (t) =>
    Scene.play(async (scene) => {
      const host = await HealHost.boot(scene, { prepare: addParts });
      await host.run('systemctl', 'start', rankOf(A), rankOf(C));
      const pidOfRank = (node) =>
        host.run('systemctl', 'show', rankOf(node), '--property=MainPID', '--value');

      await t.test('a dead server leaves traffic, is explained, restarted and returns', async () => {
        const before = await host.pidOf(A);
        const rank = await pidOfRank(A);
        await host.run('kill', '-KILL', String(before));
        await host.untilNode(A.name, 'is out', HEALED_MS, (node) => !node.gets_traffic);
        await host.untilNode(A.name, 'is back', HEALED_MS, isBack);
        assert.notStrictEqual(await host.pidOf(A), before);
        assert.notStrictEqual(await pidOfRank(A), rank, 'its other unit is restarted too');
        const incident = await incidentOf(host, A);
        assert.match(incident.evidence[`log of ${unitOf(A)} on gpu1`], /ready on 127\.0\.0\.1:8101/);
        assert.strictEqual(incident.evidence[`gpus of ${unitOf(A)} on gpu1`], 'GPU 0: ERR!\n');
        const run = await runOf(host, incident, 'builtin-restart');
        assert.strictEqual(run.state, 'succeeded', JSON.stringify(run.steps));
        const said = run.steps.find((step) => step.action === 'unit.restart').reason;
        assert.match(said, /gpu1: rank@8101\.service started within \d+ s/);
        const report = await host.run('fettle', 'incidents', String(incident.id), '--output', 'markdown');
        assert.match(report, /^# Incident \d+: chat-a of chat was down/);
        assert.match(report, /^- [\d:.]+ unit.restart on chat-a: succeeded/m);
        assert.match(report, /<svg .*<\/svg>/);
        assert.match(report, /^```text\n[^`]*ready on 127\.0\.0\.1:8101/m);
      });

      await t.test('one that hangs and ignores SIGTERM is killed with its whole group', async () => {
        await host.setFault(B, { freeze: true });
        await host.untilNode(B.name, 'is out', HEALED_MS, (node) => !node.gets_traffic);
        await host.untilNode(B.name, 'is back', HEALED_MS, isBack);
        const incident = await incidentOf(host, B);
        assert.match(incident.evidence.python, /^dump --nonblocking --pid \d+: wait/);
        const run = await runOf(host, incident, 'builtin-restart');
        const said = run.steps.find((step) => step.action === 'unit.restart').reason;
        assert.match(said, /it did not stop within 5 s, so all of its processes were killed/);
      });

      await t.test('one that a person stopped stays stopped', async () => {
        const rank = await pidOfRank(C);
        // systemd forgets the unit before fettled can read it, as on a busy host.
        const signal = (name) => host.run('systemctl', 'kill', '--kill-who=main', `--signal=${name}`, 'fettled');
        await signal('STOP');
        await host.run('systemctl', 'stop', unitOf(C));
        await signal('CONT');
        const stopped = (node) => node.reason === 'stopped by an operator' && !node.gets_traffic;
        assert.strictEqual((await host.untilNode(C.name, 'is out', HEALED_MS, stopped)).incident, null);
        assert.strictEqual(await host.pidOf(C), 0);
        assert.strictEqual(await pidOfRank(C), rank, 'its other unit is left alone');
        await host.run('systemctl', 'start', unitOf(C));
        await host.untilNode(C.name, 'is back', HEALED_MS, isBack);
      });

      await t.test('nobody was paged for any of it', async () => {
        assert.deepStrictEqual((await host.pages()).map((page) => page.text), []);
      });
    }),
);
