// The probe `gpu` in a real daemon, against the double of NVML: faults, and a library that misbehaves.
// Two nodes name their GPUs in the spec. sandbox.test.js has a node whose processes name its GPU.
'use strict';

const assert = require('node:assert');
const fs = require('node:fs');
const { describe, test } = require('node:test');
const { eventually } = require('../../support/js/eventually.js');
const { LIBRARY, NOT_SUPPORTED, NvmlDouble, missing } = require('../../support/js/nvml_double.js');
const { Scene } = require('../../support/js/scene.js');
const { Site } = require('../../support/js/site.js');
const { childrenOf, readThreads } = require('../../support/js/threads.js');

const WITHIN_MS = 30000;

function hasEnded(pid) {
  return !fs.existsSync(`/proc/${pid}`) || /^State:\sZ/m.test(fs.readFileSync(`/proc/${pid}/status`, 'utf8'));
}

/** A member `gpu2` with the nodes `a` on GPU 0 and `b` on GPU 1. */
async function gpuHost(scene) {
  const nvml = new NvmlDouble(scene.folder, 2);
  scene.atEnd(() => nvml.close());
  const site = await Site.prepare(scene, {
    nodes: ['a', 'b'],
    nodeKeys: ({ name }) => ({ host: 'gpu2', gpus: [name === 'a' ? 0 : nvml.gpus[1].uuid] }),
    service: { probes: '[{name: port, kind: tcp, interval: 100ms, rise: 1}, {name: gpu, kind: gpu, xid: {119: ignore}}]' },
    config: { name: 'gpu2' },
  });
  await site.startNodes();
  const start = (env = nvml.env) => site.startFettle(['env', ...Object.entries(env).map(([name, value]) => `${name}=${value}`)]);
  const shows = (name, verdict, pattern = /./) => eventually(async () => {
    const node = await site.view('nodes', name);
    assert.strictEqual(node.verdict, verdict, JSON.stringify(node));
    assert.match(JSON.stringify(node), pattern);
  }, WITHIN_MS);
  const reports = (name, pattern) =>
    eventually(async () => assert.match(JSON.stringify(await site.view('nodes', name)), pattern), WITHIN_MS);
  return { nvml, start, shows, reports, site };
}

const story = (name, body, skip = missing()) => test(name, { timeout: 180000, skip }, () =>
  Scene.play(async (scene) => body(await gpuHost(scene), scene)));

describe('the probe gpu', { concurrency: true }, () => {
  story('what NVML shows stands as long as it shows', async ({ nvml, start, shows }) => {
    await start();
    await shows('b', 'healthy');
    for (const [keys, text] of [
      [{ error: 15 }, /GPU 1 of gpu2 is lost to the driver/],
      [{ error: 0, recovery: 2 }, /is marked for a reboot/],
      [{ recovery: 0, remap_failed: 1 }, /failed to remap a memory row/],
      [{ remap_failed: 0, ecc: 1 }, /had an uncorrectable memory error/],
    ]) {
      nvml.set(1, keys);
      await shows('b', 'down', text);
      await shows('a', 'healthy');
    }
    nvml.set(1, { ecc: 0 });
    await shows('b', 'healthy');
  });

  story('a lost GPU makes the driver mark all, and takes only its own node down', async ({ nvml, start, shows }) => {
    await start();
    await shows('b', 'healthy');
    nvml.set(1, { recovery: 2 });
    nvml.set(0, { recovery: 2 });
    nvml.xid(1, 79, 'GPU has fallen off the bus.');
    await shows('b', 'down', /Xid 79/);
    await shows('a', 'degraded', /marked for a reboot by the driver, but shows no fault of its own/);
  });

  story('Xid 79 outlives the daemon; harmless lines do nothing', async ({ nvml, start, shows, site }, scene) => {
    const daemon = await start();
    await shows('a', 'healthy');
    nvml.xid(0, 79, 'from before the start', { secondsAgo: 3600 });
    nvml.xid(0, 79, 'from a user', { priority: 11 });
    nvml.xid(0, 119, 'overridden');
    nvml.xid(0, 13, 'of another process', { pid: 1 });
    nvml.xid(1, 79, 'GPU has fallen off the bus.');
    await shows('b', 'down', /GPU 1 of gpu2 fell off the bus \(Xid 79\)/);
    await shows('a', 'healthy');

    const stored = `${nvml.gpus[1].pci}${String.fromCharCode(79)}`; // the address, then the code
    await eventually(() => assert.ok(fs.readFileSync(`${scene.folder}/data/gpus`).includes(stored)), WITHIN_MS);
    const [child, ...more] = childrenOf(daemon.pid);
    assert.ok(child && more.length === 0);
    await site.kill('fettled');
    await eventually(() => assert.ok(hasEnded(child), 'the child dies with the daemon'), WITHIN_MS);
    nvml.set(0, { recovery: 1 });
    await start();
    await shows('a', 'down', /marked for a reset/); // so the new daemon has spoken
    await shows('b', 'down', /Xid 79/);
  });

  story("without the kernel's log, Xids come from NVML, also of a GPU that hangs", async ({ nvml, start, shows, site }, scene) => {
    await start({ ...nvml.env, FETTLE_KERNEL_LOG: `${scene.folder}/absent` });
    await eventually(async () => assert.match(await site.get('/v1/doctor'), /Xids come from NVML/), WITHIN_MS);
    nvml.xidEvent(0, 13);
    nvml.set(1, { hangs: 1 });
    nvml.xidEvent(1, 120);
    await shows('b', 'down', /GPU 1 of gpu2 had a firmware error \(Xid 120\)/);
    await shows('a', 'healthy');
  });

  story('doctor says when nothing gives the Xids', async ({ nvml, start, reports, site }, scene) => {
    nvml.set(1, { events_error: NOT_SUPPORTED });
    await start({ ...nvml.env, FETTLE_KERNEL_LOG: `${scene.folder}/absent` });
    await reports('b', /NVML double/);
    assert.match(await site.get('/v1/doctor'), /Xids are not seen on this host, and kills for memory are only counted/);
  });

  story('a GPU that hangs hides no other, and delays no exit', async ({ nvml, start, shows, reports }, scene) => {
    await start();
    await shows('a', 'healthy');
    nvml.set(0, { hangs: 1 });
    await reports('a', /NVML does not respond for GPU 0 of gpu2/);
    nvml.set(1, { error: 15 });
    await shows('b', 'down', /is lost to the driver/);
    await shows('a', 'healthy');
    const daemon = scene.processes.kill('fettled', 'SIGTERM');
    await daemon.exit;
    assert.strictEqual(daemon.how, 'exit code 0');
  });

  story('an updated driver and persistence mode are named beforehand', async ({ nvml, start, shows, site }, scene) => {
    const library = `${scene.folder}/libnvidia-ml.so.1`;
    const install = (init) => {
      nvml.setLibrary({ init });
      fs.copyFileSync(LIBRARY, `${library}.new`);
      fs.renameSync(`${library}.new`, library);
    };
    const says = (path, pattern) =>
      eventually(async () => assert.match(await site.get(path), pattern), WITHIN_MS);
    nvml.set(0, { persistent: 1 });
    install(0);
    await start({ ...nvml.env, LD_LIBRARY_PATH: scene.folder });
    await says('/v1/doctor', /may refuse to reset a GPU of a.*persistence mode is on/);
    install(18);
    await says('/v1/incidents', /might not start again: .*version mismatch.*gpu2 needs a reboot/);
    await shows('a', 'healthy');
    nvml.set(1, { error: 15 }); // the old library is still read
    await shows('b', 'down', /is lost to the driver/);
  });

  story('a late driver is found, and a crash is survived', async ({ nvml, start, shows }) => {
    nvml.setLibrary({ init: 9 });
    const daemon = await start();
    await shows('b', 'healthy');
    nvml.set(1, { recovery: 1 });
    nvml.setLibrary({ init: 0 });
    await shows('b', 'down', /marked for a reset/);
    nvml.setLibrary({ crash: 1 });
    await eventually(() => assert.deepStrictEqual(childrenOf(daemon.pid), []), WITHIN_MS);
    await shows('b', 'down', /marked for a reset/);
    nvml.set(1, { recovery: 0 });
    nvml.setLibrary({ crash: 0 });
    await shows('b', 'healthy');
  });

  story('a host without a driver starts no thread or child', async ({ start, shows }) => {
    const { pid } = await start({ LD_LIBRARY_PATH: '' });
    await shows('a', 'healthy');
    assert.deepStrictEqual(childrenOf(pid), []);
    const threads = [...readThreads(pid, 'comm').values()];
    assert.ok(!threads.includes('fettle-gpus\n'), threads.join(''));
  }, fs.existsSync('/sys/module/nvidia') && 'this machine has a driver');
});
