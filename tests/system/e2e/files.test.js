// On a stand-alone member the files are the spec: what is edited is applied at a reload and at a start,
// wrong files change nothing and are an incident, and nobody else sets the spec.
'use strict';

const assert = require('node:assert');
const fs = require('node:fs');
const path = require('node:path');
const { test } = require('node:test');
const tls = require('node:tls');
const { runToEnd } = require('../../support/js/processes.js');
const { request } = require('../../support/js/http.js');
const { haproxyConfig, startHaproxy } = require('../../support/js/haproxy.js');
const { Scene, freePort } = require('../../support/js/scene.js');
const { SmallGroup, NAMES } = require('../../support/js/small_group.js');
const { FETTLE, FETTLED, HEALTHY_MS, ISOLATED_MS, RESTORED_MS, ask, untilSays } = require('../../support/js/standalone.js');
const {
  startNodes,
  serviceYaml,
  memberFiles,
  startLightMember,
  untilLogged,
  everyServiceHealthy,
} = require('../../support/js/light.js');

const SOON_MS = 10000;
const NOTICED_MS = 20000; // it looks every 5 s
const specOf = (nodes, more = '') => `version: 1\nservices:\n${serviceYaml('chat', nodes, more)}`;
const names = (status) => status.services.flatMap(({ nodes }) => nodes.map(({ name }) => name));

function edit(file, change) {
  fs.writeFileSync(file, change(fs.readFileSync(file, 'utf8')));
}

/** The serial number of the certificate that a member shows on its cluster port. */
function shownSerial(group, name) {
  const { clusterPort } = group.member(name);
  const file = (one) => fs.readFileSync(path.join(group.tls, one));
  return new Promise((resolve, reject) => {
    const socket = tls.connect(
      { host: '127.0.0.1', port: clusterPort, servername: name, ca: file('ca.pem'),
        cert: file('m1.pem'), key: file('m1.key') },
      () => {
        resolve(socket.getPeerCertificate().serialNumber);
        socket.destroy();
      },
    );
    socket.on('error', reject);
  });
}

test('a reload applies the files, and a wrong one leaves the last good revision', { timeout: 120000 }, () =>
  Scene.play(async (scene) => {
    const nodes = await startNodes(scene, ['chat-a', 'chat-b', 'chat-c']);
    const files = await memberFiles(scene, specOf(nodes.slice(0, 2)));
    await startLightMember(scene, files);
    await untilSays(files, HEALTHY_MS, everyServiceHealthy, 'status');

    fs.writeFileSync(files.spec, specOf(nodes.slice(1)));
    const unread = await untilSays(files, NOTICED_MS, ({ notes }) => notes.length > 0, 'status');
    assert.match(unread.notes.join(), /were edited and are not in use yet: run `systemctl reload fettled`/);
    scene.processes.signal('fettled', 'SIGHUP');
    const second = await untilSays(files, SOON_MS, ({ revision }) => revision === 2, 'status');
    assert.deepStrictEqual(names(second), ['chat-b', 'chat-c'], 'what the files no longer name is gone');

    edit(files.spec, (text) => `${text}recievers: []\n`);
    scene.processes.signal('fettled', 'SIGHUP');
    const bad = await untilSays(files, SOON_MS, (one) => one.open_incidents === 1, 'status');
    assert.strictEqual(bad.revision, 2);
    const [incident] = (await ask(files, 'incidents')).incidents;
    assert.strictEqual(incident.service, 'fettle');
    assert.match(incident.reason, /spec\.yaml:8:1: recievers: .*last good revision|last good revision.*recievers/);
    assert.match(bad.notes.join(), /recievers/);

    await scene.processes.kill('fettled').exit;
    await startLightMember(scene, files);
    const again = await untilSays(files, HEALTHY_MS, everyServiceHealthy, 'status');
    assert.deepStrictEqual(names(again), ['chat-b', 'chat-c'], 'it starts with wrong files, too');
    assert.strictEqual(again.open_incidents, 1);

    edit(files.spec, (text) => text.replace('recievers', 'receivers'));
    scene.processes.signal('fettled', 'SIGHUP');
    const good = await untilSays(files, SOON_MS, (one) => one.open_incidents === 0, 'status');
    assert.deepStrictEqual(good.notes, []);
  }),
);

test('nobody but the files sets the spec; applying them is a reload', { timeout: 120000 }, () =>
  Scene.play(async (scene) => {
    const nodes = await startNodes(scene, ['chat-a', 'chat-b']);
    const files = await memberFiles(scene, specOf(nodes.slice(0, 1)));
    await startLightMember(scene, files);
    await untilSays(files, HEALTHY_MS, everyServiceHealthy, 'status');
    const folder = path.dirname(files.spec);

    const other = scene.write('other.yaml', specOf(nodes));
    await assert.rejects(ask(files, 'apply', '-f', other), (error) => {
      assert.match(error.message, /exit 4\n/);
      assert.ok(error.message.includes(`the files in ${folder} are the spec`), error.message);
      return true;
    });
    fs.writeFileSync(files.spec, specOf(nodes));
    assert.strictEqual((await ask(files, 'apply', '-f', folder)).revision, 2);
    fs.writeFileSync(files.spec, specOf(nodes.slice(1)));
    assert.strictEqual((await ask(files, 'apply', '-f', folder)).revision, 3, 'without --prune');
    assert.deepStrictEqual(names(await ask(files, 'status')), ['chat-b']);
  }),
);

test('a start applies what was edited meanwhile; a node that Fettle holds out leaves once it is back',
  { timeout: 120000 },
  () =>
    Scene.play(async (scene) => {
      const nodes = await startNodes(scene, ['chat-a', 'chat-b', 'chat-c']);
      const haproxy = haproxyConfig(scene.folder, await freePort(), nodes);
      await startHaproxy(scene.processes, haproxy);
      const traffic = `    traffic: {kind: haproxy, socket: ${haproxy.socket}, backend: ${haproxy.backend}}\n`;
      const files = await memberFiles(scene, specOf(nodes, traffic), [haproxy.socket]);
      await startLightMember(scene, files);
      await untilSays(files, HEALTHY_MS, everyServiceHealthy, 'status');
      await nodes[0].stop();
      await untilSays(files, ISOLATED_MS, (one) => one.admin === 'isolated', 'nodes', 'chat-a');

      await scene.processes.kill('fettled').exit;
      fs.writeFileSync(files.spec, specOf(nodes.slice(1, 2), traffic));
      await startLightMember(scene, files);
      const kept = await untilSays(files, HEALTHY_MS, ({ revision }) => revision === 2, 'status');
      assert.deepStrictEqual(names(kept).sort(), ['chat-a', 'chat-b']);
      await nodes[0].start();
      await untilSays(files, RESTORED_MS, (status) => names(status).join() === 'chat-b', 'status');
    }),
);

test('a reload takes over the log level and the allow-list, and says what waits for a restart',
  { timeout: 60000 },
  () =>
    Scene.play(async (scene) => {
      const nodes = await startNodes(scene, ['chat-a']);
      const files = await memberFiles(scene, specOf(nodes));
      const member = await startLightMember(scene, files);
      await untilSays(files, HEALTHY_MS, everyServiceHealthy, 'status');
      edit(files.member, (text) =>
        `${text.replace(/^allow: .*$/m, 'allow: {haproxy: [/run/other.sock]}').replace(/api: "[^"]*"/, 'api: "127.0.0.1:1"')}log: {level: warn}\n`);
      scene.processes.signal('fettled', 'SIGHUP');
      await untilLogged(member, /restart fettled to change listen\.api/);
      const log = fs.readFileSync(member.log, 'utf8');
      assert.ok(!/files\.reloaded: zone/.test(log), 'information is no longer logged');
      assert.strictEqual((await request({ port: files.api, path: '/healthz' })).status, 200);

      edit(files.member, (text) => `${text}alow: {}\n`);
      scene.processes.signal('fettled', 'SIGHUP');
      const bad = await untilSays(files, SOON_MS, (one) => one.open_incidents === 1, 'status');
      assert.match(bad.notes.join(), /alow/);
    }),
);

test('in a group a reload takes over certificates, and an agent with a wrong file is told of',
  { timeout: 120000 },
  () =>
    Scene.play(async (scene) => {
      const nodes = await startNodes(scene, ['chat-a']);
      const group = await SmallGroup.make(scene, { spec: specOf(nodes), agents: ['a1'] });
      await group.start(...NAMES, 'a1');
      await group.untilHealthy();

      const before = await shownSerial(group, 'm2');
      for (const ending of ['key', 'pem']) fs.rmSync(path.join(group.tls, `m2.${ending}`));
      await runToEnd(FETTLE, ['init', 'tls', '--member', 'm2', '--out', group.tls]);
      assert.strictEqual(await shownSerial(group, 'm2'), before);
      const m2 = scene.processes.signal('m2', 'SIGHUP');
      await untilLogged(m2, /files\.reloaded: /);
      assert.notStrictEqual(await shownSerial(group, 'm2'), before);

      const { file } = group.member('a1');
      const good = fs.readFileSync(file, 'utf8');
      fs.writeFileSync(file, `${good}alow: {}\n`);
      scene.processes.signal('a1', 'SIGHUP');
      const noted = (wanted) => (said) => wanted.test((said.notes || ['-']).join());
      await group.until('the fault is told', SOON_MS, 'm1', '/v1/status', noted(/files of a1 .*alow/));
      fs.writeFileSync(file, good);
      scene.processes.signal('a1', 'SIGHUP');
      await group.until('the fault is over', SOON_MS, 'm1', '/v1/status', noted(/^$/));
    }),
);

test('a pattern that matches no file is an error with its place', { timeout: 30000 }, () =>
  Scene.play(async (scene) => {
    const files = await memberFiles(scene, 'version: 1\n');
    fs.renameSync(files.spec, `${files.spec}.old`);
    for (const [code, ...more] of [[3, '--check'], [2]]) {
      await assert.rejects(
        runToEnd(FETTLED, ['--config', files.member, ...more]),
        (error) => {
          assert.match(error.message, new RegExp(`exit ${code}\n`));
          assert.match(error.message, /fettled\.yaml:1:8: spec\[0\]: no file matches [^]*conf\.d\/\*\.yaml/);
          return true;
        },
      );
    }
  }),
);
