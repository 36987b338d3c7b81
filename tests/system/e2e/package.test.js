// The Debian package on a host with a real systemd: installed, configured by the manual's files,
// upgraded, removed, purged. It packs what is built and builds nothing.
'use strict';

const assert = require('node:assert');
const fs = require('node:fs');
const path = require('node:path');
const { test } = require('node:test');
const { Scene, ROOT } = require('../../support/js/scene.js');
const { SystemdHost, pack, packQuickly, skipWithoutRoot } = require('../../support/js/systemd_host.js');
const { runToEnd } = require('../../support/js/processes.js');

const SOON_MS = 60000;
const NEWER = '999.0';
const STATE = ['ActiveState', 'StatusText', 'MainPID'];

const needsRoot = skipWithoutRoot(__filename);

const serves = (shown) =>
  shown.ActiveState === 'active' && /^leader, 2 nodes/.test(shown.StatusText);

/** The files that the manual shows for setup: each begins with its path. */
function filesOfManual() {
  const page = fs.readFileSync(path.join(ROOT, 'docs/reference/setup.md'), 'utf8');
  const files = [...page.matchAll(/^```yaml\n# (\/etc\/\S+)\n(.*?)^```$/gms)];
  assert.deepStrictEqual(
    files.map(([, name]) => name),
    ['/etc/fettle/fettled.yaml', '/etc/fettle/conf.d/chat.yaml'],
  );
  return files.map(([, name, text]) => ({ name, text }));
}

// The host shows the machine's own files too; other tests write to /var/tmp meanwhile.
const ourFiles = "find /etc /usr /var -path /var/tmp -prune -o -path '*fettle*' -print | sort";

test('the package installs, starts, upgrades and purges', { timeout: 280000, skip: needsRoot }, (t) =>
  Scene.play(async (scene) => {
    const first = await pack(path.join(scene.folder, 'first'));
    const newer = await packQuickly(path.join(scene.folder, 'newer'), NEWER);
    const host = await SystemdHost.boot(scene, (tree) => {
      fs.mkdirSync(path.join(tree, 'srv'), { recursive: true });
      fs.copyFileSync(first, path.join(tree, 'srv/first.deb'));
      fs.copyFileSync(newer, path.join(tree, 'srv/newer.deb'));
    });
    await host.run('sh', '-c', `${ourFiles} >/run/before`);

    await t.test('it needs what the daemon loads, and nothing that only tests need', async () => {
      const depends = await runToEnd('dpkg-deb', ['-f', first, 'Depends']);
      for (const name of ['libc6', 'libssl3', 'libssl3t64', 'libcurl4', 'libsystemd0', 'systemd']) {
        assert.ok(depends.split(/[ ,\n]+/).includes(name), `${name}: ${depends}`);
      }
      assert.doesNotMatch(depends, /prometheus|node|haproxy|gtest|-dev|libuv|websockets|sqlite|yaml/);
    });

    await t.test('installed without files, it waits for them and is no failure', async () => {
      assert.match(await host.run('dpkg', '-i', '/srv/first.deb'), /fettle: not configured yet/);
      assert.doesNotMatch(await host.run('systemctl', 'show', '-p', 'Wants', 'multi-user.target'), /fettled/, 'systemd was reloaded');
      await host.run('sh', '-ec', 'systemctl daemon-reload; systemctl start default.target'); // as at a boot
      assert.deepStrictEqual(
        await host.show('ActiveState', 'UnitFileState', 'ConditionResult'),
        { ActiveState: 'inactive', UnitFileState: 'enabled', ConditionResult: 'no' },
      );
      await assert.rejects(
        host.run('systemctl', 'status', 'fettled'),
        /ConditionPathExists=\/etc\/fettle\/fettled.yaml was not met/,
      );
      assert.match(await host.run('getent', 'group', 'fettle'), /^fettle:/);
    });

    await t.test("with the manual's files it starts and answers", async () => {
      await host.run('mkdir', '-p', '/etc/fettle/conf.d');
      for (const { name, text } of filesOfManual()) await host.put(name, text);
      // This host has neither HAProxy nor a receiver, and the check says so.
      await assert.rejects(host.run('fettled', '--check'), /exit 1\nthe files are valid, but 2 things/);
      await host.run('systemctl', 'start', 'fettled');
      await host.until('it leads its group of one', SOON_MS, STATE, serves);
      assert.match(await host.run('fettle', 'status'), /chat/);
      const maps = await host.run('cat', `/proc/${(await host.show('MainPID')).MainPID}/maps`);
      const folders = maps.match(/\/\S+(?=\/lib(uv|websockets|sqlite3)\b)/g);
      assert.deepStrictEqual([...new Set(folders)], ['/usr/lib/fettle']);
      await host.run('fettle', 'kv', 'put', 'kept', '"by every upgrade"');
    });

    await t.test('a boot starts it', async () => {
      await host.run('systemctl', 'stop', 'fettled');
      await host.run('systemctl', 'start', 'default.target');
      await host.until('it was started', SOON_MS, STATE, serves);
    });

    await t.test('an upgrade restarts it and keeps its data', async () => {
      const { MainPID: before } = await host.show('MainPID');
      await host.run('dpkg', '-i', '/srv/newer.deb');
      assert.match(await host.run('dpkg-query', '-W', 'fettle'), new RegExp(`\t${NEWER}\n`));
      const shown = await host.until('it serves again', SOON_MS, STATE, serves);
      assert.notStrictEqual(shown.MainPID, before);
      assert.match(await host.run('fettle', 'kv', 'get', 'kept'), /by every upgrade/);
    });

    await t.test('an upgrade with a wrong member file leaves the old daemon running', async () => {
      const file = '/etc/fettle/fettled.yaml';
      const before = await host.show('ActiveState', 'MainPID');
      await host.run('sh', '-c', `cp ${file} /run/good.yaml && echo 'alow: {}' >>${file}`);
      const said = await host.run('sh', '-c', 'dpkg -i /srv/newer.deb 2>&1');
      await host.run('cp', '/run/good.yaml', file);
      assert.match(said, /fettled\.yaml.*NOT restarted/s);
      assert.deepStrictEqual(await host.show('ActiveState', 'MainPID'), before);
    });

    await t.test('`fettle uninstall` asks, stops and disables it, and keeps its data', async () => {
      assert.match(await host.run('fettle', 'uninstall', '--dry-run'), /Stop and disable fettled/);
      await assert.rejects(host.run('fettle', 'uninstall'), /Pass --yes/);
      assert.ok(serves(await host.show(...STATE)));
      await host.run('fettle', 'uninstall', '--yes');
      assert.strictEqual(await host.run('sh', '-c', 'systemctl is-active fettled; systemctl is-enabled fettled || true'), 'inactive\ndisabled\n');
      assert.match(await host.run('fettle', 'uninstall'), /^Nothing is installed/);
      await host.run('systemctl', 'enable', '--now', 'fettled');
      await host.until('it serves again', SOON_MS, STATE, serves);
      assert.match(await host.run('fettle', 'kv', 'get', 'kept'), /by every upgrade/);
    });

    await t.test('removed, it is stopped, and its files and data stay', async () => {
      await host.run('dpkg', '-r', 'fettle');
      const names = await host.run('sh', '-c', 'cat /proc/[0-9]*/comm');
      assert.doesNotMatch(names, /fettle/);
      await host.run('ls', '/etc/fettle/fettled.yaml', '/var/lib/fettle/group.db');
    });

    await t.test("purged, nothing is left but the administrator's files", async () => {
      await host.run('dpkg', '-P', 'fettle');
      const left = await host.run('sh', '-c', `${ourFiles} | comm -13 /run/before -`);
      assert.deepStrictEqual(left.trim().split('\n'), [
        '/etc/fettle',
        '/etc/fettle/conf.d',
        '/etc/fettle/conf.d/chat.yaml',
        '/etc/fettle/fettled.yaml',
      ]);
    });
  }),
);
