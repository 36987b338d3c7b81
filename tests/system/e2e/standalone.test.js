// A stand-alone member with the smallest files of the documentation, real backends, a real HAProxy.
'use strict';

const assert = require('node:assert');
const fs = require('node:fs');
const path = require('node:path');
const { test } = require('node:test');
const { HaproxyWatch } = require('../../support/js/haproxy_watch.js');
const { request } = require('../../support/js/http.js');
const { runToEnd } = require('../../support/js/processes.js');
const { FETTLE, FETTLED, Scene, modelServer } = require('../../support/js/scene.js');
const { Site } = require('../../support/js/site.js');
const { ISOLATED_MS, SMALLEST } = require('../../support/js/site_options.js');

const RESTORED_MS = 60000;

test('the smallest files, stand-alone: a killed backend is isolated, and restored when it is back',
  { timeout: 200000 },
  () =>
    Scene.play(async (scene) => {
      const site = await Site.prepare(scene, { ...SMALLEST, command: modelServer });
      await site.startNodes();
      await site.balancer.start();
      const watch = await site.balancer.watch();
      await runToEnd(FETTLED, ['--config', site.files.member, '--check']);
      await site.startFettle();
      await site.untilHealthy();

      const killed = performance.now();
      await site.node('chat-a').stop();
      await scene.bus.until('HAProxy holds chat-a in maintenance', ISOLATED_MS, () =>
        watch.changeTo('chat-a', 'maint', killed),
      );
      const [incident] = (await site.view('incidents')).incidents;
      assert.strictEqual(incident.node, 'chat-a');
      assert.match(incident.reason, /^connection refused at \S+$/);
      await scene.bus.until(
        'the firing alert',
        ISOLATED_MS,
        () => site.receiver.of(1, 'firing').length > 0,
      );

      await site.node('chat-a').start();
      await scene.bus.until('HAProxy has chat-a ready again', RESTORED_MS, () =>
        watch.changeTo('chat-a', 'ready', killed),
      );
      await scene.bus.until(
        'the resolved alert',
        RESTORED_MS,
        () => site.receiver.of(1, 'resolved').length > 0,
      );
      const [run] = (await site.until('runs', (said) =>
        said.runs.every((one) => one.state === 'succeeded'))).runs;
      assert.strictEqual(run.playbook, 'builtin-restore');
      assert.ok(!watch.changes.some((one) => one.server === 'chat-b' && one.before !== undefined));
    }),
);

test('kill -9 of the member between isolation and return: the next start restores the node',
  { timeout: 200000 },
  () =>
    Scene.play(async (scene) => {
      const site = await Site.start(scene, SMALLEST);
      const watch = await site.balancer.watch(HaproxyWatch.FAST_MS);
      const killed = performance.now();
      await site.node('chat-b').stop();
      await scene.bus.until('HAProxy holds chat-b in maintenance', ISOLATED_MS, () =>
        watch.changeTo('chat-b', 'maint', killed),
      );
      await site.kill('fettled');
      await site.startFettle();
      const [incident] = (await site.view('incidents')).incidents;
      assert.strictEqual(incident.node, 'chat-b', 'the incident outlived the process');
      assert.strictEqual(incident.resolved_at, null);
      await site.node('chat-b').start();
      await scene.bus.until('HAProxy has chat-b ready again', RESTORED_MS, () =>
        watch.changeTo('chat-b', 'ready', killed),
      );
    }),
);

test('a person isolates and restores over the local socket; the last node stays', { timeout: 200000 },
  () =>
    Scene.play(async (scene) => {
      const site = await Site.start(scene, SMALLEST);
      const watch = await site.balancer.watch(HaproxyWatch.FAST_MS);
      const began = performance.now();
      const run = await site.view('isolate', 'chat-a', '--reason', 'a new disk');
      assert.strictEqual(run.state, 'succeeded');
      assert.strictEqual(run.fence.term, (await site.view('status')).cluster.term);
      await scene.bus.until('HAProxy has changed chat-a', HaproxyWatch.SEEN_MS, () =>
        watch.changes.some((one) => one.server === 'chat-a' && one.at >= began));
      await assert.rejects(site.view('isolate', 'chat-b'), /exit 4\n[^]*last_node/);
      await assert.rejects(site.view('isolate', 'chat-x'), /exit 4\n[^]*chat-x/);
      assert.strictEqual((await site.view('restore', 'chat-a')).state, 'succeeded');
      const status = await site.view('status');
      assert.deepStrictEqual(status.services[0].nodes.map((node) => node.admin), ['in_service', 'in_service']);
    }),
);

test('the API answers at the address of its file, and at no other', { timeout: 60000 }, () =>
  Scene.play(async (scene) => {
    const site = await Site.prepare(scene, SMALLEST);
    await site.startFettle();
    await assert.rejects(request({ host: '127.0.0.2', port: site.files.api, path: '/healthz' }), /ECONNREFUSED/);
    const listeners = fs
      .readFileSync('/proc/net/tcp', 'utf8')
      .split('\n')
      .map((line) => line.trim().split(/\s+/))
      .filter(([, local, , state]) => state === '0A' && parseInt(local.split(':')[1], 16) === site.files.api)
      .map(([, local]) => local.split(':')[0]);
    assert.deepStrictEqual(listeners, ['0100007F']);

    const second = scene.write(
      'second.yaml',
      `data_dir: ${path.join(scene.folder, 'second')}
listen: {api: "127.0.0.1:${site.files.api}", socket: ${path.join(scene.folder, 'second.sock')}}
`,
    );
    await assert.rejects(
      runToEnd(FETTLED, ['--config', second]),
      new RegExp(`exit 1\n[^]*listen\\.api: cannot listen on 127\\.0\\.0\\.1:${site.files.api}: address in use`),
    );
  }),
);

test('bad files say every place, exit 2 and start nothing', { timeout: 30000 }, () =>
  Scene.play(async (scene) => {
    const site = await Site.prepare(scene, SMALLEST);
    fs.appendFileSync(site.files.spec, 'recievers: []\n');
    fs.appendFileSync(site.files.member, 'alow: {}\n');
    const wrong = /fettled\.yaml:5:1: alow: .*did you mean "allow"/;
    await assert.rejects(runToEnd(FETTLED, ['--config', site.files.member]), (error) => {
      assert.match(error.message, /exit 2/);
      assert.match(error.message, wrong);
      return true;
    });
    fs.writeFileSync(site.files.member, fs.readFileSync(site.files.member, 'utf8').replace('alow: {}\n', ''));
    await assert.rejects(
      runToEnd(FETTLED, ['--config', site.files.member]),
      /exit 2\n[^]*spec\.yaml:12:1: recievers: .*did you mean "receivers"/,
    );
    await assert.rejects(runToEnd(FETTLE, ['validate', '-f', site.files.spec]), /exit 2\n[^]*recievers/);
    fs.writeFileSync(site.files.spec, `version: 1\n#${'x'.repeat(1 << 20)}\n`);
    await assert.rejects(
      runToEnd(FETTLED, ['--config', site.files.member]),
      /exit 2\n[^]*spec\.yaml:1:1: the file is larger/,
    );
    await assert.rejects(
      runToEnd(FETTLE, ['--socket', path.join(scene.folder, 'none.sock'), 'status']),
      /exit 3\n/,
    );
    await assert.rejects(runToEnd(FETTLE, ['statsu']), /exit 2\n/);
  }),
);
