// Warning signs, through the real daemon: the probe `system` on real file systems of a test host,
// and an Ollama, played by this process, whose model falls back to the CPU.
'use strict';

const assert = require('node:assert');
const { once } = require('node:events');
const http = require('node:http');
const path = require('node:path');
const { test } = require('node:test');
const { HealHost, NODES, unitOf } = require('../../support/js/heal_host.js');
const { Scene, freePort } = require('../../support/js/scene.js');
const { ask, startMember, untilSays } = require('../../support/js/standalone.js');
const { skipWithoutRoot } = require('../../support/js/systemd_host.js');

const [A] = NODES;
const WITHIN_MS = 60000;
const MODELS = '/srv/models';
const KMSG = '/run/kmsg';

async function bootWithSmallDisks(scene) {
  const host = await HealHost.boot(scene, { fettle: false });
  const sh = (script) => host.run('sh', '-ec', script);
  const environment = (unit, setting) => sh(`mkdir -p /etc/systemd/system/${unit}.d
    printf '[Service]\\nEnvironment=${setting}\\n' > /etc/systemd/system/${unit}.d/test.conf`);
  await sh(`mkdir -p ${MODELS} /var/lib/fettle; touch ${KMSG}
    mount -t tmpfs -o size=4m,nr_inodes=100 models ${MODELS}
    mount -t tmpfs -o size=200m data /var/lib/fettle`);
  await environment(unitOf(A), `HF_HOME=${MODELS}`);
  await environment('fettled.service', `FETTLE_KERNEL_LOG=${KMSG}`);
  await sh(`sed -i 's/^    nodes:/    probes: [{name: disk, kind: system, interval: 500ms}]\\n&/' \\
      /etc/fettle/conf.d/chat.yaml
    systemctl daemon-reload; systemctl restart ${unitOf(A)}; systemctl start fettled`);
  await host.untilStatus('all are healthy', WITHIN_MS, (status) => status.services[0]?.healthy === 3);
  return { host, sh };
}

test('the probe system', { timeout: 600000, skip: skipWithoutRoot(__filename) }, (t) =>
  Scene.play(async (scene) => {
    const { host, sh } = await bootWithSmallDisks(scene);
    const warnsUntil = async (fault, reason, repair) => {
      await sh(fault);
      const node = await host.untilNode(A.name, `${reason}`, WITHIN_MS, (seen) => reason.test(seen.reason));
      assert.deepStrictEqual([node.verdict, node.admin], ['degraded', 'in_service']);
      assert.strictEqual((await host.ask('status')).services[0].healthy, 2);
      await sh(repair);
      await host.untilNode(A.name, 'is healthy', WITHIN_MS, (seen) => seen.verdict === 'healthy');
    };

    await t.test('a full disk', () => warnsUntil(`fallocate -l 4000k ${MODELS}/big`,
      /its model cache \(\/srv\/models\) is nearly full/, `rm ${MODELS}/big`));
    await t.test('few inodes', () => warnsUntil(`for i in $(seq 97); do : > ${MODELS}/$i; done`,
      /few inodes/, `rm ${MODELS}/*`));
    await t.test('read-only', () => warnsUntil(`mount -o remount,ro ${MODELS}`,
      /turned read-only/, `mount -o remount,rw ${MODELS}`));
    await t.test('a kill for memory counts until the next start', async () => {
      const now = process.hrtime.bigint() / 1000n;
      const line = `3,1,${now},-;Out of memory: Killed process ${await host.pidOf(A)} (node) total-vm:1kB`;
      await warnsUntil(`echo '${line}' >> ${KMSG}`, /for lack of memory/, `systemctl restart ${unitOf(A)}`);
    });
    await t.test('a full disk or a missing program holds a planned restart back', async () => {
      const refusedUntil = async (fault, reason, repair) => {
        const open = (wanted) => host.until(`${reason}: ${wanted}`, WITHIN_MS, () => host.ask('incidents'), ({ incidents }) =>
          wanted === incidents.some((one) => !one.resolved_at && reason.test(one.reason)));
        await sh(fault);
        await open(true);
        await assert.rejects(sh(`fettle restart ${A.name}`), reason);
        await sh(repair);
        await open(false);
      };
      await refusedUntil(`fallocate -l 4m ${MODELS}/big`, /might not start again: .* is full/, `rm ${MODELS}/big`);
      const next = `/etc/systemd/system/${unitOf(A)}.d/next.conf`;
      await refusedUntil(`printf '[Service]\\nExecStart=\\nExecStart=/opt/gone\\n' > ${next}; systemctl daemon-reload`,
        /the program \/opt\/gone is missing/, `rm ${next}; systemctl daemon-reload`);
    });
    await t.test('doctor and the metrics show what is read', async () => {
      const said = await sh('fettle doctor || true; curl -s http://127.0.0.1:7700/metrics');
      assert.match(said, /ok +gpu1 reads the disks of chat-a\n/);
      assert.match(said, /ok +the kernel's log can be read/);
      assert.match(said, /^fettle_disk_free_bytes\{node="chat-a",mount="\/srv\/models"\} 4194304$/m);
    });
    await t.test('a full data directory is a fault of the member, and of no node', async () => {
      const free = Number(await sh('df -k --output=avail /var/lib/fettle | tail -1'));
      await sh(`fallocate -l ${free - 8000}k /var/lib/fettle/big`);
      await host.until('an incident', WITHIN_MS, () => host.ask('incidents'), ({ incidents }) =>
        incidents.some((one) => one.service === 'fettle' && /data directory of gpu1/.test(one.reason)));
      assert.strictEqual((await host.ask('status')).services[0].healthy, 3);
    });
  }));

/** An idle Ollama if `idle` is set, and otherwise one whose model never expires. */
async function startOllama(scene) {
  const ollama = { onGpu: 100, idle: false, questions: 0, port: await freePort() };
  const later = new Date(Date.now() + 3600000).toISOString();
  const bodies = () => ({
    '/v1/models': { object: 'list', data: [{ id: 'tiny:latest', owned_by: 'library' }] },
    '/api/ps': { models: [{ name: 'tiny:latest', size: 100, size_vram: ollama.onGpu,
      context_length: 2048, expires_at: ollama.idle ? later : '2319-01-01T00:00:00Z' }] },
    '/api/chat': { message: { content: '7 4 1' }, done: true },
  });
  const server = http.createServer((request, response) => {
    if (request.url === '/api/chat') ollama.questions += 1;
    request.resume().on('end', () => response.end(`${JSON.stringify(bodies()[request.url] ?? {})}\n`));
  });
  await once(server.listen(ollama.port, '127.0.0.1'), 'listening');
  scene.atEnd(() => {
    server.close();
    server.closeAllConnections();
  });
  return ollama;
}

test('an Ollama on the CPU is degraded, is not kept loaded, and recovers', { timeout: 240000 }, () =>
  Scene.play(async (scene) => {
    const ollamas = [await startOllama(scene), await startOllama(scene)];
    const nodes = ollamas.map(({ port }, i) => ({ name: `chat-${i}`, address: `127.0.0.1:${port}` }));
    const probes = [{ name: 'canary', interval: '1s', timeout: '4s' }];
    const spec = { version: 1, services: [{ name: 'chat', engine: 'ollama', nodes, probes }] };
    const files = { api: await freePort(), socket: path.join(scene.folder, 'fettle.sock') };
    const member = scene.write('fettled.yaml', JSON.stringify({
      spec: [scene.write('spec.yaml', JSON.stringify(spec))],
      data_dir: path.join(scene.folder, 'data'),
      listen: { api: `127.0.0.1:${files.api}`, socket: files.socket },
    }));
    await startMember(scene, { ...files, member });
    const until = (name, wanted) => untilSays(files, WITHIN_MS, wanted, 'nodes', name);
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
    assert.strictEqual((await ask(files, 'nodes', 'chat-0')).verdict, 'healthy');

    ollamas[1].onGpu = 100;
    await until('chat-1', (node) => node.verdict === 'healthy');
    assert.deepStrictEqual((await ask(files, 'runs')).runs, []);
  }));
