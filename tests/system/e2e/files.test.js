// On a stand-alone member the files are the spec: what is edited is applied at a reload and at a start,
// wrong files change nothing and are an incident, and nobody else sets the spec.
'use strict';

const assert = require('node:assert');
const fs = require('node:fs');
const path = require('node:path');
const { test } = require('node:test');
const tls = require('node:tls');
const { haproxy } = require('../../support/js/balancers.js');
const { runToEnd, untilLogged } = require('../../support/js/processes.js');
const { request } = require('../../support/js/http.js');
const { FETTLE, FETTLED, Scene } = require('../../support/js/scene.js');
const { Site } = require('../../support/js/site.js');
const { ISOLATED_MS, QUICK } = require('../../support/js/site_options.js');

const SOON_MS = 10000;
const NOTICED_MS = 20000; // it looks every 5 s
const names = (status) => status.services.flatMap(({ nodes }) => nodes.map(({ name }) => name));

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
    const site = await Site.prepare(scene, { service: QUICK.service });
    site.writeSpec({ nodes: ['chat-a', 'chat-b'] });
    await site.start();

    site.writeSpec({ nodes: ['chat-b', 'chat-c'] });
    const unread = await site.until('status', ({ notes }) => notes.length > 0, NOTICED_MS);
    assert.match(unread.notes.join(), /were edited and are not in use yet: run `systemctl reload fettled`/);
    site.reload();
    const second = await site.until('status', ({ revision }) => revision === 2, SOON_MS);
    assert.deepStrictEqual(names(second), ['chat-b', 'chat-c'], 'what the files no longer name is gone');

    site.edit(site.files.spec, (text) => `${text}recievers: []\n`);
    site.reload();
    const bad = await site.until('status', (one) => one.open_incidents === 1, SOON_MS);
    assert.strictEqual(bad.revision, 2);
    const [incident] = (await site.view('incidents')).incidents;
    assert.strictEqual(incident.service, 'fettle');
    assert.match(incident.reason, /spec\.yaml:8:1: recievers: .*last good revision|last good revision.*recievers/);
    assert.match(bad.notes.join(), /recievers/);

    await site.kill('fettled');
    await site.startFettle();
    const again = await site.untilHealthy();
    assert.deepStrictEqual(names(again), ['chat-b', 'chat-c'], 'it starts with wrong files, too');
    assert.strictEqual(again.open_incidents, 1);

    site.edit(site.files.spec, (text) => text.replace('recievers', 'receivers'));
    site.reload();
    const good = await site.until('status', (one) => one.open_incidents === 0, SOON_MS);
    assert.deepStrictEqual(good.notes, []);
  }),
);

test('nobody but the files sets the spec; applying them is a reload', { timeout: 120000 }, () =>
  Scene.play(async (scene) => {
    const site = await Site.prepare(scene, QUICK);
    site.writeSpec({ nodes: ['chat-a'] });
    await site.start();
    const folder = path.dirname(site.files.spec);

    const other = scene.write('other.yaml', site.spec());
    await assert.rejects(site.view('apply', '-f', other), (error) => {
      assert.match(error.message, /exit 4\n/);
      assert.ok(error.message.includes(`the files in ${folder} are the spec`), error.message);
      return true;
    });
    site.writeSpec();
    assert.strictEqual((await site.view('apply', '-f', folder)).revision, 2);
    site.writeSpec({ nodes: ['chat-b'] });
    assert.strictEqual((await site.view('apply', '-f', folder)).revision, 3, 'without --prune');
    assert.deepStrictEqual(names(await site.view('status')), ['chat-b']);
  }),
);

test('a start applies what was edited meanwhile; a node that Fettle holds out leaves once it is back',
  { timeout: 120000 },
  () =>
    Scene.play(async (scene) => {
      const site = await Site.start(scene, { service: QUICK.service, balancer: haproxy() });
      await site.nodes[0].stop();
      await site.until('nodes chat-a', (one) => one.admin === 'isolated', ISOLATED_MS);

      await site.kill('fettled');
      site.writeSpec({ nodes: ['chat-b'] });
      await site.startFettle();
      const kept = await site.until('status', ({ revision }) => revision === 2);
      assert.deepStrictEqual(names(kept).sort(), ['chat-a', 'chat-b']);
      await site.nodes[0].start();
      await site.until('status', (status) => names(status).join() === 'chat-b');
    }),
);

test('a reload takes over the log level and the allow-list, and says what waits for a restart',
  { timeout: 60000 },
  () =>
    Scene.play(async (scene) => {
      const site = await Site.start(scene, { ...QUICK, nodes: ['chat-a'] });
      const member = site.fettled;
      site.edit(site.files.member, (text) =>
        `${text.replace(/^allow: .*$/m, 'allow: {haproxy: [/run/other.sock]}').replace(/api: "[^"]*"/, 'api: "127.0.0.1:1"')}log: {level: warn}\n`);
      site.reload();
      await untilLogged(member, /restart fettled to change listen\.api/);
      const log = fs.readFileSync(member.log, 'utf8');
      assert.ok(!/files\.reloaded: zone/.test(log), 'information is no longer logged');
      assert.strictEqual((await request({ port: site.files.api, path: '/healthz' })).status, 200);

      site.edit(site.files.member, (text) => `${text}alow: {}\n`);
      site.reload();
      const bad = await site.until('status', (one) => one.open_incidents === 1, SOON_MS);
      assert.match(bad.notes.join(), /alow/);
    }),
);

test('in a group a reload takes over certificates, and an agent with a wrong file is told of',
  { timeout: 120000 },
  () =>
    Scene.play(async (scene) => {
      const { group } = await Site.start(scene, { ...QUICK, nodes: ['chat-a'], cluster: { agents: ['a1'] } });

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

test('with several voters a reload fails after an edit of the spec, and after no other', { timeout: 120000 }, () =>
  Scene.play(async (scene) => {
    const { group } = await Site.start(scene, { ...QUICK, nodes: ['chat-a'], cluster: {} });
    const { file } = group.member('m1');
    const folder = path.join(scene.folder, 'conf.d');
    const check = () => runToEnd(FETTLE, ['check-reload', '--config', file]);
    const advice = /exit 4.*not in force.*fettle apply -f \S*conf\.d/s;
    const playbook = (name) =>
      `version: 2\nplaybooks: [{name: ${name}, trigger: manual, steps: [{id: wait, action: wait.healthy}]}]\n`;
    await group.fettle('m1', 'apply', '-f', folder);
    assert.match(await check(), /no edit needs/);

    scene.write('conf.d/more.yaml', playbook('more'));
    fs.appendFileSync(file, '# edited with the spec\n');
    await assert.rejects(check(), advice);
    await assert.rejects(check(), advice, 'a second try applies nothing either');
    fs.appendFileSync(file, '# edited alone\n');
    assert.match(await check(), /fettle apply/);
    await group.fettle('m1', 'apply', '-f', folder);
    assert.match(await check(), /no edit needs/);

    const elsewhere = scene.write('elsewhere.yaml', playbook('newer'));
    await group.fettle('m2', 'apply', '-f', folder, '-f', elsewhere);
    assert.match(await check(), /no edit needs/, 'its files are only out of date');
  }),
);

test('a pattern that matches no file is an error with its place', { timeout: 30000 }, () =>
  Scene.play(async (scene) => {
    const site = await Site.prepare(scene);
    fs.renameSync(site.files.spec, `${site.files.spec}.old`);
    for (const [code, ...more] of [[3, '--check'], [2]]) {
      await assert.rejects(
        runToEnd(FETTLED, ['--config', site.files.member, ...more]),
        (error) => {
          assert.match(error.message, new RegExp(`exit ${code}\n`));
          assert.match(error.message, /fettled\.yaml:1:8: spec\[0\]: no file matches [^]*conf\.d\/\*\.yaml/);
          return true;
        },
      );
    }
  }),
);
