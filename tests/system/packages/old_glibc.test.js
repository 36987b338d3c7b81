// The packaged programs in a root with glibc 2.34 and old versions of the declared libraries: three
// members with mutual TLS, a real HAProxy and real model servers. Needs root.
'use strict';

const assert = require('node:assert');
const { spawnSync } = require('node:child_process');
const dgram = require('node:dgram');
const fs = require('node:fs');
const https = require('node:https');
const os = require('node:os');
const path = require('node:path');
const { once } = require('node:events');
const { test, after } = require('node:test');

const folder = fs.mkdtempSync(path.join(os.tmpdir(), 'fettle-root-'));
after(() => fs.rmSync(folder, { recursive: true }));
process.env.FETTLE_BIN_DIR = path.join(folder, 'bin'); // before scene.js reads it

const { eventually } = require('../../support/js/eventually.js');
const { runToEnd } = require('../../support/js/processes.js');
const { Scene, BIN } = require('../../support/js/scene.js');
const { Site } = require('../../support/js/site.js');
const { CLUSTER } = require('../../support/js/site_options.js');
const { makeOldRoot } = require('./old_root.js');
const { packageFile, put, copy } = require('./packages.js');

const SCENES = path.join(folder, 'scenes');
const ROOT = path.join(folder, 'root');
const NAME_SERVER = '127.0.53.1';
const LONG = { timeout: 280000 };
const ONE_VOTER = { ...CLUSTER, cluster: { names: ['m1'] } };
const ALERT_MS = 60000;

const untilState = (site, state) => site.until(site.balancer.states, (states) => states['chat-a'] === state);

async function killAndReturn(site) {
  await site.node('chat-a').stop();
  await untilState(site, 'maint');
  await site.node('chat-a').start();
  await untilState(site, 'ready');
}

async function changeSpec(site, change) {
  site.edit(site.files.spec, change);
  await site.fettle('apply', '--file', site.files.spec);
}

test('the programs of the tarball start there, and the loader has no warning', LONG, async () => {
  fs.mkdirSync(SCENES);
  await makeOldRoot(folder, '/usr/local', SCENES);
  fs.mkdirSync(`${ROOT}/usr/local`, { recursive: true });
  await runToEnd('tar', ['-C', `${ROOT}/usr/local`, '--strip-components=1', '-xf', packageFile('.tar.gz')]);
  assert.match(await runToEnd('chroot', [ROOT, '/lib64/libc.so.6']), /version 2\.34\b/);
  for (const program of ['fettle', 'fettled', 'fettle-gateway']) {
    const { status, stdout, stderr } = spawnSync(path.join(BIN, program), ['--version'], { encoding: 'utf8' });
    assert.deepStrictEqual({ status, stderr }, { status: 0, stderr: '' });
    assert.match(stdout, /\d+\.\d+\.\d+/);
  }
});

test('the .deb has the same programs and libraries', LONG, async () => {
  await runToEnd('dpkg-deb', ['--extract', packageFile('.deb'), `${folder}/deb`]);
  await runToEnd('cmp', [`${folder}/deb/usr/bin/fettle`, `${ROOT}/usr/local/libexec/fettle`]);
  for (const name of ['sbin', 'lib/fettle']) {
    await runToEnd('diff', ['--recursive', `${folder}/deb/usr/${name}`, `${ROOT}/usr/local/${name}`]);
  }
});

test('a group isolates a dead node, alerts, restores it, and serves the API and the web UI', LONG, () =>
  Scene.play(async (scene) => {
    const site = await Site.start(scene, CLUSTER);
    const { group } = site;
    const { pid } = scene.processes.started.get('m1');
    assert.strictEqual(fs.readlinkSync(`/proc/${pid}/root`), ROOT);

    await site.node('chat-a').stop();
    await untilState(site, 'maint');
    const [incident] = (await group.get('m3', '/v1/incidents')).incidents;
    assert.strictEqual(incident.node, 'chat-a');
    await scene.bus.until('the alert', ALERT_MS, () => site.receiver.of(incident.id, 'firing').length > 0);
    assert.match(await group.fettle('m2', 'nodes'), /chat-a .*down/);

    await site.node('chat-a').start();
    await untilState(site, 'ready');
    await scene.bus.until('its end', ALERT_MS, () => site.receiver.of(incident.id, 'resolved').length > 0);

    assert.match((await group.tcp('m1', 'GET', '/')).body, /<title>.*Fettle/i);
    assert.match((await group.tcp('m1', 'GET', '/metrics')).body, /^fettle_/m);
  }, SCENES));

test("Debian's path of the public CAs leads to RHEL's", LONG, () =>
  Scene.play(async (scene) => {
    const site = await Site.start(scene, ONE_VOTER);
    const [key, cert] = ['key', 'cert'].map((name) => path.join(scene.folder, name));
    await runToEnd('openssl', ['req', '-x509', '-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256', '-nodes',
      '-subj', '/CN=node', '-addext', 'subjectAltName=IP:127.0.0.1', '-keyout', key, '-out', cert]);
    copy(cert, ROOT, 'etc/pki/tls/certs/ca-bundle.crt');
    let probes = 0;
    const server = https.createServer({ key: fs.readFileSync(key), cert: fs.readFileSync(cert) }, (_, response) => {
      probes += 1;
      response.end();
    });
    await once(server.listen(0, '127.0.0.1'), 'listening');
    scene.atEnd(() => server.close().closeAllConnections());
    await changeSpec(site, (spec) => spec.replace('receivers:', `  - name: hosted
    engine: generic
    nodes: [{name: hosted, address: "127.0.0.1:${server.address().port}"}]
    tls: {ca: /etc/ssl/certs/ca-certificates.crt}
receivers:`));
    await eventually(() => assert.ok(probes > 2, 'probes arrive over TLS'));
    assert.deepStrictEqual((await site.group.get('m1', '/v1/incidents')).incidents, []);
  }, SCENES));

test('a receiver that never responds is given up in time', LONG, () =>
  Scene.play(async (scene) => {
    const site = await Site.start(scene, ONE_VOTER);
    site.receiver.server.removeAllListeners('request');
    await assert.rejects(site.fettle('alert', 'test', 'oncall'), /no response in time/);
  }, SCENES));

test("a receiver's name server that never responds does not stall a member", LONG, () =>
  Scene.play(async (scene) => {
    const silent = dgram.createSocket('udp4');
    await once(silent.bind(53, NAME_SERVER), 'listening');
    scene.atEnd(() => silent.close());
    put(ROOT, 'etc/resolv.conf', `nameserver ${NAME_SERVER}\noptions timeout:30 attempts:5\n`);
    const site = await Site.start(scene, ONE_VOTER);
    const asked = once(silent, 'message');
    await changeSpec(site, (spec) => spec.replace('http://127.0.0.1', 'http://receiver.test'));
    // The second time begins after the timeouts of the first alert, long before its lookup ends.
    await killAndReturn(site);
    await asked;
    await killAndReturn(site);
  }, SCENES));
