// The .rpm and the tarball on a host with a real systemd. The host is Debian, so rpm runs the package's
// scripts for real but knows none of the host's libraries. Needs root.
'use strict';

const assert = require('node:assert');
const fs = require('node:fs');
const path = require('node:path');
const { test } = require('node:test');
const { runToEnd } = require('../../support/js/processes.js');
const { Scene, ROOT } = require('../../support/js/scene.js');
const { SystemdHost } = require('../../support/js/systemd_host.js');
const { packageFile, copy } = require('./packages.js');

const LONG = { timeout: 280000 };
const SOON_MS = 60000;
const STATE = ['ActiveState', 'StatusText', 'MainPID'];

const bootWith = (scene, file) => SystemdHost.boot(scene, (tree) => {
  copy(file, tree, `srv/${path.basename(file)}`);
  for (const name of ['fettled.yaml', 'conf.d']) copy(path.join(ROOT, 'etc', name), tree, `srv/fettle/${name}`);
});

const untilServes = (host) =>
  host.until('it serves', SOON_MS, STATE, (shown) => /^leader, 2 nodes/.test(shown.StatusText));

async function configureAndStart(host) {
  await host.run('cp', '-r', '/srv/fettle', '/etc');
  await host.run('systemctl', 'start', 'fettled');
  return untilServes(host);
}

test('rpm verifies the package, which offers none of its private libraries', async () => {
  const query = (what) => runToEnd('rpm', ['--query', '--package', what, packageFile('.rpm')]);
  assert.match(await runToEnd('rpm', ['--checksig', packageFile('.rpm')]), /digests OK/);
  assert.doesNotMatch(await query('--provides'), /\.so/);
  const requires = await query('--requires');
  assert.match(requires, /^libc\.so\.6\(GLIBC_2\.34\)\(64bit\)$/m);
  assert.doesNotMatch(requires, /CURL_OPENSSL|libuv|websockets|sqlite|yaml/);
  assert.doesNotMatch(await query('--list'), /^\/usr(\/(bin|sbin|lib|lib\/systemd|share|share\/(doc|man)))?$/m);
});

test('rpm installs, upgrades and erases it', LONG, () =>
  Scene.play(async (scene) => {
    const host = await bootWith(scene, packageFile('.rpm'));
    const rpm = (words) => host.run('sh', '-c', `rpm --dbpath /var/lib/rpm --force-debian ${words} 2>&1`);
    await assert.rejects(rpm('--install /srv/*.rpm'), /libssl\.so\.3\(OPENSSL_3\.0\.0\)\(64bit\) is needed by fettle/);
    assert.match(await rpm('--install --nodeps /srv/*.rpm'), /^(Creating (group|user) .*\n)*fettle: not configured yet.*\n$/);
    assert.strictEqual(await host.run('rpm', '--dbpath', '/var/lib/rpm', '--verify', '--nodeps', 'fettle'), '');
    assert.deepStrictEqual(await host.show('UnitFileState'), { UnitFileState: 'enabled' });
    assert.match(await host.run('getent', 'group', 'fettle'), /^fettle:/);
    const before = await configureAndStart(host);
    await host.run('fettle', 'kv', 'put', 'kept', '"by an upgrade"');

    // A reinstallation runs the scripts as an upgrade does.
    assert.strictEqual(await rpm('--reinstall --nodeps /srv/*.rpm'), '');
    assert.notStrictEqual((await untilServes(host)).MainPID, before.MainPID);
    assert.deepStrictEqual(await host.show('UnitFileState'), { UnitFileState: 'enabled' });
    assert.match(await host.run('fettle', 'kv', 'get', 'kept'), /by an upgrade/);

    await rpm('--erase fettle');
    assert.doesNotMatch(await host.run('sh', '-c', 'cat /proc/[0-9]*/comm'), /fettle/);
    assert.strictEqual(await host.run('find', '/usr/bin', '/usr/sbin', '/usr/lib/systemd', '/usr/share/doc',
      '/etc/systemd', '-name', 'fettle*'), '');
    await host.run('ls', '/etc/fettle/fettled.yaml', '/var/lib/fettle/group.db');
  }));

test("the manual's commands install the tarball", LONG, () =>
  Scene.play(async (scene) => {
    const page = fs.readFileSync(path.join(ROOT, 'docs/guide/install.md'), 'utf8');
    const [, commands] = /^### From the tarball$.*?^```sh\n(.*?)^```/ms.exec(page);
    const host = await bootWith(scene, packageFile('.tar.gz'));
    await host.run('sh', '-ec', `cd /srv\n${commands}`);
    assert.deepStrictEqual(await host.show('UnitFileState'), { UnitFileState: 'enabled' });
    await configureAndStart(host);
    assert.match(await host.run('/usr/local/bin/fettle', 'status'), /chat/);
  }));
