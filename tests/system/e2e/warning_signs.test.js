// Warning signs, through the real daemon: the probe `system` on real file systems of a test host,
// and an Ollama, played by this process, whose model falls back to the CPU.
'use strict';

const assert = require('node:assert');
const { test } = require('node:test');
const { BootedSite } = require('../../support/js/booted_site.js');
const { Scene } = require('../../support/js/scene.js');
const { Site } = require('../../support/js/site.js');
const { skipWithoutRoot } = require('../../support/js/systemd_host.js');

const WITHIN_MS = 60000;
const MODELS = '/srv/models';
const KMSG = '/run/kmsg';

async function bootWithSmallDisks(scene) {
  const environment = (unit, setting) => ({ [`etc/systemd/system/${unit}.service.d/test.conf`]: `[Service]\nEnvironment=${setting}\n` });
  const host = await BootedSite.prepare(scene, {
    service: { probes: '[{name: disk, kind: system, interval: 500ms}]' },
    files: { ...environment('model@8101', `HF_HOME=${MODELS}`), ...environment('fettled', `FETTLE_KERNEL_LOG=${KMSG}`) },
  });
  await host.sh(`mkdir -p ${MODELS} /var/lib/fettle; touch ${KMSG}
    mount -t tmpfs -o size=4m,nr_inodes=100 models ${MODELS}
    mount -t tmpfs -o size=200m data /var/lib/fettle`);
  return host.start();
}

test('the probe system', { timeout: 600000, skip: skipWithoutRoot(__filename) }, (t) =>
  Scene.play(async (scene) => {
    const host = await bootWithSmallDisks(scene);
    const [A] = host.nodes;
    const warnsUntil = async (fault, reason, repair) => {
      await host.sh(fault);
      const node = await host.until(`nodes ${A.name}`, (seen) => reason.test(seen.reason), WITHIN_MS);
      assert.deepStrictEqual([node.verdict, node.admin], ['degraded', 'in_service']);
      assert.strictEqual((await host.view('status')).services[0].healthy, 2);
      await host.sh(repair);
      await host.until(`nodes ${A.name}`, (seen) => seen.verdict === 'healthy', WITHIN_MS);
    };

    await t.test('a full disk', () => warnsUntil(`fallocate -l 4000k ${MODELS}/big`,
      /its model cache \(\/srv\/models\) is nearly full/, `rm ${MODELS}/big`));
    await t.test('few inodes', () => warnsUntil(`for i in $(seq 97); do : > ${MODELS}/$i; done`,
      /few inodes/, `rm ${MODELS}/*`));
    await t.test('read-only', () => warnsUntil(`mount -o remount,ro ${MODELS}`,
      /turned read-only/, `mount -o remount,rw ${MODELS}`));
    await t.test('a kill for memory counts until the next start', async () => {
      const now = process.hrtime.bigint() / 1000n;
      const line = `3,1,${now},-;Out of memory: Killed process ${await A.pid()} (node) total-vm:1kB`;
      await warnsUntil(`echo '${line}' >> ${KMSG}`, /for lack of memory/, `systemctl restart ${A.unit}`);
    });
    await t.test('a full disk or a missing program holds a planned restart back', async () => {
      const refusedUntil = async (fault, reason, repair) => {
        const open = (wanted) => host.until('incidents', ({ incidents }) =>
          wanted === incidents.some((one) => !one.resolved_at && reason.test(one.reason)), WITHIN_MS);
        await host.sh(fault);
        await open(true);
        await assert.rejects(host.sh(`fettle restart ${A.name}`), reason);
        await host.sh(repair);
        await open(false);
      };
      await refusedUntil(`fallocate -l 4m ${MODELS}/big`, /might not start again: .* is full/, `rm ${MODELS}/big`);
      const next = `/etc/systemd/system/${A.unit}.d/next.conf`;
      await refusedUntil(`printf '[Service]\\nExecStart=\\nExecStart=/opt/gone\\n' > ${next}; systemctl daemon-reload`,
        /the program \/opt\/gone is missing/, `rm ${next}; systemctl daemon-reload`);
    });
    await t.test('doctor and the metrics show what is read', async () => {
      const said = await host.sh('fettle doctor --verbose || true; curl -s http://127.0.0.1:7700/metrics');
      assert.match(said, /ok +gpu1 reads the disks of chat-a\n/);
      assert.match(said, /ok +the kernel's log can be read/);
      assert.match(said, /^fettle_disk_free_bytes\{node="chat-a",mount="\/srv\/models"\} 4194304$/m);
    });
    await t.test('a full data directory is a fault of the member, and of no node', async () => {
      const free = Number(await host.sh('df -k --output=avail /var/lib/fettle | tail -1'));
      await host.sh(`fallocate -l ${free - 8000}k /var/lib/fettle/big`);
      await host.until('incidents', ({ incidents }) =>
        incidents.some((one) => one.service === 'fettle' && /data directory of gpu1/.test(one.reason)), WITHIN_MS);
      assert.strictEqual((await host.view('status')).services[0].healthy, 3);
    });
  }));

/** An idle Ollama if `idle` is set, and otherwise one whose model never expires. */
function asOllama(engine) {
  const ollama = { onGpu: 100, idle: false, questions: 0 };
  const later = new Date(Date.now() + 3600000).toISOString();
  const bodies = () => ({
    '/v1/models': { object: 'list', data: [{ id: 'tiny:latest', owned_by: 'library' }] },
    '/api/ps': { models: [{ name: 'tiny:latest', size: 100, size_vram: ollama.onGpu,
      context_length: 2048, expires_at: ollama.idle ? later : '2319-01-01T00:00:00Z' }] },
    '/api/chat': { message: { content: '7 4 1' }, done: true },
  });
  engine.script = ({ request, response }) => {
    if (request.url === '/api/chat') ollama.questions += 1;
    response.end(`${JSON.stringify(bodies()[request.url] ?? {})}\n`);
  };
  return ollama;
}

test('an Ollama on the CPU is degraded, is not kept loaded, and recovers', { timeout: 240000 }, () =>
  Scene.play(async (scene) => {
    const probes = [{ name: 'canary', interval: '1s', timeout: '4s' }];
    const site = await Site.prepare(scene, { nodes: ['chat-0', 'chat-1'], service: { engine: 'ollama', probes } });
    const ollamas = site.nodes.map(asOllama);
    const { nodes } = await site.start();
    const until = (name, wanted) => site.until(`nodes ${name}`, wanted, WITHIN_MS);
    const canaries = (node) => node.probes.find(({ probe }) => probe === 'canary')?.looks ?? [];
    for (const { name } of nodes) await until(name, (node) => canaries(node).length >= 2);

    Object.assign(ollamas[1], { onGpu: 0, idle: true });
    const odd = await until('chat-1', (node) => node.verdict === 'degraded');
    assert.match(odd.reason, /^its model runs on the CPU, unlike at its peers/);
    const warnings = (node) => canaries(node).filter(({ outcome }) => outcome === 'warned').length;
    await until('chat-1', (node) => warnings(node) >= warnings(odd) + 1); // one may be under way
    const asked = ollamas[1].questions;
    await until('chat-1', (node) => warnings(node) >= warnings(odd) + 5);
    assert.strictEqual(ollamas[1].questions, asked);
    assert.strictEqual((await site.view('nodes', 'chat-0')).verdict, 'healthy');

    ollamas[1].onGpu = 100;
    await until('chat-1', (node) => node.verdict === 'healthy');
    assert.deepStrictEqual((await site.view('runs')).runs, []);
  }));
