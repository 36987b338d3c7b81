// fettle-gateway.service under a real systemd, from the package: `fettle setup --gateway` starts it, its
// sandbox holds, no reload, restart or upgrade cuts a stream, and its port stays open through a crash.
'use strict';

const assert = require('node:assert');
const fs = require('node:fs');
const path = require('node:path');
const { test } = require('node:test');
const { setTimeout: sleep } = require('node:timers/promises');
const { streamText } = require('../../support/js/client.js');
const { engineCommand } = require('../../support/js/engine/engine.js');
const { HELD_AT, TEXT } = require('../../support/js/engine/model.js');
const { eventually } = require('../../support/js/eventually.js');
const { Scene } = require('../../support/js/scene.js');
const { SystemdHost, inHost, packQuickly, skipWithoutRoot } = require('../../support/js/systemd_host.js');

const UNIT = 'fettle-gateway.service';
const EXPOSURE_MAX = 14; // in tenths
const PORTS = [8101, 8102];
const SETUP = ['fettle', 'setup', '--yes', ...PORTS.flatMap((port) => ['--node', `127.0.0.1:${port}`])];
const HELD_CHAT = ['curl', '-sN', '--noproxy', '*', '127.0.0.1:80/v1/chat/completions', '--json',
  JSON.stringify({ model: 'reciter', stream: true, messages: [{ role: 'user', content: 'hold' }] })];

async function boot(scene) {
  const deb = await packQuickly(path.join(scene.folder, 'packed'), '1.0');
  const host = await SystemdHost.boot(scene, (tree) => {
    fs.mkdirSync(path.join(tree, 'srv'), { recursive: true });
    fs.copyFileSync(deb, path.join(tree, 'srv/fettle.deb'));
  });
  for (const port of PORTS) {
    await host.run('systemd-run', `--unit=model-${port}`, ...engineCommand({ port, generic: true }).map(inHost));
  }
  for (const port of PORTS) await eventually(() => host.run('curl', '-sf', `127.0.0.1:${port}/health`));
  await host.run('dpkg', '-i', '/srv/fettle.deb');
  return host;
}

test('the unit of the gateway', { timeout: 600000, skip: skipWithoutRoot(__filename) }, (t) =>
  Scene.play(async (scene) => {
    const host = await boot(scene);
    const shown = async (name) => (await host.run('systemctl', 'show', '--value', '-p', name, UNIT)).trim();
    const processes = async () =>
      (await host.run('cat', `/sys/fs/cgroup${await shown('ControlGroup')}/cgroup.procs`)).trim().split('\n');
    const healthy = () => eventually(() => host.run('curl', '-sf', '127.0.0.1:80/health'));

    /** `meanwhile` runs in the middle of an answer, which must then arrive whole. */
    async function underStream(meanwhile) {
      let body = '';
      const curl = host.spawn(...HELD_CHAT);
      curl.stdout.on('data', (part) => (body += part));
      const ended = new Promise((resolve) => curl.once('close', resolve));
      await eventually(() => assert.strictEqual(streamText(body), HELD_AT, body));
      await meanwhile();
      for (const port of PORTS) await host.run('curl', '-sf', `127.0.0.1:${port}/release`);
      assert.deepStrictEqual([await ended, streamText(body)], [0, TEXT], body);
    }

    async function upgradedBy(...command) {
      await eventually(async () => assert.strictEqual((await processes()).length, 1));
      const pid = await shown('MainPID');
      await underStream(async () => {
        await host.run(...command);
        await eventually(async () => assert.strictEqual((await processes()).length, 2));
        await healthy();
      });
      assert.strictEqual(await shown('MainPID'), pid);
      assert.strictEqual(await host.run('readlink', `/proc/${pid}/exe`), '/usr/sbin/fettle-gateway\n');
    }

    /** While `cause` runs, no connection is refused. A request that the crash itself cuts is not counted. */
    async function withOpenPort(cause) {
      const knocks = host.spawn('sh', '-c', `rm -f /run/enough; until [ -e /run/enough ]; do
        curl -s -o /dev/null --noproxy '*' 127.0.0.1:80/health; echo $?; done`);
      let codes = '';
      knocks.stdout.on('data', (part) => (codes += part));
      const ended = new Promise((resolve) => knocks.once('close', resolve));
      await eventually(() => assert.match(codes, /^0$/m));
      await cause().then(healthy).finally(() => host.run('touch', '/run/enough'));
      await ended;
      assert.doesNotMatch(codes, /^7$/m);
    }

    const untilProcesses = (count) => eventually(async () => assert.strictEqual((await processes()).length, count));

    await t.test('the package leaves it off; its exposure is low, and each exception has a reason', async () => {
      assert.deepStrictEqual([await shown('ActiveState'), await shown('UnitFileState')], ['inactive', 'disabled']);
      const file = await shown('FragmentPath');
      assert.strictEqual(await host.run('systemd-analyze', 'verify', '--man=no', file), '');
      const points = JSON.parse(await host.run('systemd-analyze', 'security', '--json=short',
        `--threshold=${EXPOSURE_MAX}`, UNIT));
      const open = points.filter((one) => Number(one.exposure) > 0)
        .map(({ name }) => name.split('~').at(-1).split('/')[0]);
      const explained = (await host.run('cat', file)).match(/(?<=^# {3})\S+(?= +\S)/gm);
      assert.deepStrictEqual(open.toSorted(), explained.toSorted());
    });

    await t.test('setup enables it, and the sandboxed fettled makes it listen on a low port', async () => {
      assert.match(await host.run(...SETUP, '--no-gateway', '--dry-run'), /run: fettle setup --gateway --dry-run/);
      assert.match(await host.run(...SETUP, '--dry-run'), /kind: gateway, listen: "127.0.0.1:8080"/);
      assert.match(await host.run(...SETUP, '--gateway', '80'), /to http:\/\/127.0.0.1:80\/v1/);
      assert.strictEqual(await shown('UnitFileState'), 'enabled');
      await healthy();
      assert.doesNotMatch(await host.run(...SETUP), /^wrote |gateway.*in use/m);
    });

    await t.test("it has no root, one capability and no core, and cannot read fettled's data", async () => {
      const proc = `/proc/${await shown('MainPID')}`;
      const status = await host.run('cat', `${proc}/status`);
      assert.match(status, /^Uid:\t[1-9]/m);
      assert.match(status, /^CapBnd:\t0+400$/m);
      assert.match(await host.run('cat', `${proc}/limits`), /^Max core file size +0 +0/m);
      assert.match(await host.run('ls', '/var/lib/fettle'), /group.db/);
      await assert.rejects(host.run('runuser', '-u', 'fettle-gateway', '--', 'ls', '/var/lib/fettle'), /denied/);
      await host.run('systemctl', 'restart', UNIT); // now the folder exists, so the sandbox hides it too
      await host.run('test', '!', '-e', `/proc/${await shown('MainPID')}/root/var/lib/fettle/group.db`);
      await healthy();
    });

    await t.test("beside it, a user's `fettle up` runs, and that user's commands say whom they mean", async () => {
      await host.run('systemd-run', '--unit=up', '--uid=nobody', 'nohup', 'fettle', 'up', `127.0.0.1:${PORTS[0]}`);
      const status = () => host.run('runuser', '-u', 'nobody', '--', 'sh', '-c', 'fettle status 2>&1');
      await eventually(async () => assert.match(await status(), /This is about your `fettle up`.* is healthy\./s));
      // fettled may not have polled the gateway since its restart above.
      await eventually(async () => assert.match(await host.run('fettle', 'status'), /of 2 can serve/));
      await host.run('systemctl', 'kill', '--kill-whom=main', '--signal=HUP', 'up'); // nohup ignores it
      await host.run('curl', '-sf', '127.0.0.1:8080/v1/models');
      assert.match(await status(), / is healthy\./);
      await host.run('systemctl', 'stop', 'up');
    });

    await t.test('a reload cuts no stream', () => upgradedBy('systemctl', 'reload', UNIT));

    await t.test('an upgrade of the package reloads it', () => upgradedBy('dpkg', '-i', '/srv/fettle.deb'));

    await t.test('a restart after an upgrade, as by needrestart, cuts no stream and keeps the port open', async () => {
      await untilProcesses(1);
      const pid = await shown('MainPID');
      await underStream(() => withOpenPort(async () => {
        await host.run('dpkg', '-i', '/srv/fettle.deb');
        await untilProcesses(2);
        await host.run('systemctl', 'restart', UNIT);
      }));
      assert.notStrictEqual(await shown('MainPID'), pid);
      await underStream(() => withOpenPort(() => host.run('systemctl', 'restart', UNIT)));
      await untilProcesses(1);
    });

    await t.test('a new address takes the place of the old one, also in what systemd holds', async () => {
      const spec = (await host.run('sh', '-c', 'ls /etc/fettle/conf.d/*')).trim().split('\n');
      const move = async (from, to) => {
        await host.run('sed', '-i', `s/"${from}"/"${to}"/`, '/etc/fettle/fettled.yaml', ...spec);
        await host.run('systemctl', 'reload', 'fettled');
        await eventually(async () => assert.match(await host.run('ss', '-Hltn', 'sport', '=', '80'), new RegExp(`^LISTEN.* ${to} .*\\n$`)));
        await eventually(async () => assert.strictEqual(await shown('NFileDescriptorStore'), '1'));
      };
      await move('127.0.0.1:80', '0.0.0.0:80');
      await move('0.0.0.0:80', '127.0.0.1:80');
      await healthy();
    });

    await t.test('without fettled it serves; a crash closes no port, and spares the streams of an older process', async () => {
      await underStream(async () => {
        await host.run('systemctl', 'stop', 'fettled');
        await host.run('systemctl', 'reload', UNIT);
        await untilProcesses(2);
        await withOpenPort(async () => {
          await host.run('systemctl', 'kill', '--kill-whom=main', '--signal=KILL', UNIT);
          await eventually(async () => assert.strictEqual(await shown('NRestarts'), '1'));
        });
      });
    });

    await t.test('a frozen process is replaced, also after a reload, and an older one keeps its stream', async () => {
      await untilProcesses(1);
      await underStream(async () => {
        await host.run('systemctl', 'reload', UNIT);
        await untilProcesses(2);
        await healthy();
        await withOpenPort(async () => {
          await host.run('systemctl', 'kill', '--kill-whom=main', '--signal=STOP', UNIT);
          await eventually(async () => assert.strictEqual(await shown('NRestarts'), '2'), 60000);
        });
      });
    });

    for (const verb of ['reload', 'restart']) {
      await t.test(`a stop closes the port, and waits for a stream at the process from before a ${verb}`, async () => {
        await host.run('systemctl', 'start', UNIT);
        await untilProcesses(1);
        await underStream(async () => {
          await host.run('systemctl', verb, UNIT);
          await untilProcesses(2);
          await healthy();
          await eventually(async () => assert.match(await host.run('ss', '-Hx'), /control.sock/)); // the older one's
          await host.run('systemctl', 'stop', '--no-block', UNIT);
          await eventually(() => assert.rejects(host.run('curl', '-s', '127.0.0.1:80/health'), /exit 7/));
          await sleep(1000); // a process with nothing to wait for has ended by then
          assert.strictEqual(await shown('ActiveState'), 'deactivating');
        });
        await eventually(async () => assert.strictEqual(await shown('ActiveState'), 'inactive'));
        assert.doesNotMatch(await host.run('sh', '-c', 'cat /proc/[0-9]*/comm'), /fettle-gateway/);
      });
    }

    await t.test('a purge stops it, and leaves neither its list nor its link', async () => {
      await host.run('systemctl', 'start', UNIT);
      await host.run('dpkg', '-P', 'fettle');
      assert.doesNotMatch(await host.run('sh', '-c', 'cat /proc/[0-9]*/comm'), /fettle/);
      assert.strictEqual(await host.run('find', '/etc', '/var/lib', '-name', 'fettle-gateway*'), '');
    });
  }));
