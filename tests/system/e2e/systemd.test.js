// fettled under a real systemd: what is installed, the unit, READY and STATUS, the watchdog over
// both loops, a clean stop, and what is not restarted.
'use strict';

const assert = require('node:assert');
const fs = require('node:fs');
const path = require('node:path');
const { test } = require('node:test');
const { eventually } = require('../../support/js/eventually.js');
const { Scene } = require('../../support/js/scene.js');
const { SystemdHost, install, addStopThread, skipWithoutRoot } = require('../../support/js/systemd_host.js');
const { runToEnd } = require('../../support/js/processes.js');

const UNIT = '/usr/lib/systemd/system/fettled.service';
const EXAMPLES = 'usr/share/doc/fettle/examples';
const SOON_MS = 60000;
// WatchdogSec=10s, the core, RestartSec=1s, and a busy machine.
const RESTARTED_MS = 90000;
const STATE = [
  'ActiveState',
  'SubState',
  'Result',
  'NRestarts',
  'MainPID',
  'StatusText',
  'ExecMainStatus',
];
const FED = 'WatchdogTimestampMonotonic';
const LONGER_THAN_WATCHED_US = 12e6;

const needsRoot = skipWithoutRoot(__filename);

const serves = (shown) =>
  shown.ActiveState === 'active' && /^leader, 2 nodes/.test(shown.StatusText);

/** A host with the documentation's smallest files in /etc/fettle, as an operator copies them. */
function boot(scene) {
  return SystemdHost.boot(scene, async (tree) => {
    await install(tree, '/usr');
    addStopThread(tree);
    fs.cpSync(path.join(tree, EXAMPLES), path.join(tree, 'etc/fettle'), { recursive: true });
  });
}

async function ask(host) {
  return JSON.parse(await host.run('fettle', '--output', 'json', 'status'));
}

async function started(host) {
  await host.run('systemctl', 'start', 'fettled');
  return host.until('it leads its group of one', SOON_MS, STATE, serves);
}

test('it installs under DESTDIR and a prefix, and leaves /etc alone', { timeout: 60000 }, () =>
  Scene.play(async (scene) => {
    const tree = path.join(scene.folder, 'tree');
    await install(tree, '/opt/fettle');
    assert.deepStrictEqual(fs.readdirSync(tree), ['opt']);
    const installed = path.join(tree, 'opt/fettle');
    for (const file of [
      'bin/fettle',
      'sbin/fettle-gateway',
      'lib/systemd/system/fettle-gateway.service',
      'lib/sysusers.d/fettle.conf',
      'share/bash-completion/completions/fettle',
      'share/man/man1/fettle.1.gz',
      'share/man/man8/fettled.8.gz',
      'share/man/man8/fettle-gateway.8.gz',
      'share/doc/fettle/README.md',
      'share/doc/fettle/docs/operate/service.md',
      'share/doc/fettle/examples/fettled.yaml',
      'share/doc/fettle/examples/conf.d/chat.yaml',
    ]) {
      assert.ok(fs.existsSync(path.join(installed, file)), file);
    }
    const unit = path.join(installed, 'lib/systemd/system/fettled.service');
    const start = 'ExecStart=/opt/fettle/sbin/fettled --config /etc/fettle/fettled.yaml\n';
    assert.ok(fs.readFileSync(unit, 'utf8').includes(start));
    await runToEnd(path.join(installed, 'sbin/fettled'), ['--version']);
  }),
);

/** Holds one loop's thread still until systemd has ended the daemon for it, and started another. */
async function wedge(host, loop, name, restarts) {
  const { MainPID: pid } = await host.show('MainPID');
  const threads = await host.threads(pid);
  const found = threads.filter(
    (one) => one.name === name && (loop === 'group' || one.tid === pid),
  );
  assert.strictEqual(found.length, 1, JSON.stringify(threads));
  const { gone } = await host.stopThread(found[0].tid);
  await host.until('it was restarted and serves', RESTARTED_MS, STATE,
    (shown) => shown.NRestarts === String(restarts) && serves(shown));
  await gone;
  assert.notStrictEqual((await host.show('MainPID')).MainPID, pid);
  const journal = await host.journal();
  assert.match(journal, new RegExp(`watchdog.silent loop=${loop}: `));
  assert.strictEqual(journal.match(/Watchdog timeout \(limit 10s\)!/g).length, restarts);
  assert.match(journal, /Failed with result 'watchdog'/);
  assert.strictEqual((await ask(host)).services[0].name, 'chat');
}

test('under systemd: ready, watched over both loops, stopped clean, not restarted in vain',
  { timeout: 500000, skip: needsRoot },
  async (t) =>
    Scene.play(async (scene) => {
      const host = await boot(scene);

      await t.test('systemd finds no fault in the unit', async () => {
        assert.strictEqual(await host.run('systemd-analyze', 'verify', UNIT), '');
        await host.run('systemd-sysusers');
      });

      await t.test('it is active once it serves, and says what it is', async () => {
        const shown = await started(host);
        // No HAProxy runs there, and Fettle says so beforehand.
        assert.match(shown.StatusText, /^leader, 2 nodes, \d open incidents?$/);
        assert.strictEqual(shown.SubState, 'running');
        assert.strictEqual((await ask(host)).services[0].name, 'chat');
        const socket = await host.run('stat', '-c', '%U:%G %a', '/run/fettle/fettle.sock');
        assert.strictEqual(socket, 'root:fettle 660\n');
        const names = (await host.threads(shown.MainPID)).map((one) => one.name);
        for (const name of ['fettled', 'fettle-group', 'fettle-disk', 'fettle-watchdog']) {
          assert.ok(names.includes(name), `a thread is called ${name}: ${names}`);
        }
      });

      await t.test('systemctl reload applies the files that were edited', async () => {
        const { revision } = await ask(host);
        await host.run('sh', '-c', 'echo "# edited" >> /etc/fettle/conf.d/chat.yaml');
        await host.run('systemctl', 'reload', 'fettled');
        const end = performance.now() + SOON_MS;
        while ((await ask(host)).revision === revision) assert.ok(performance.now() < end, 'in time');
        assert.match(await host.journal(), /files\.reloaded: .*and the spec/);
      });

      let restarts = 0;
      for (const [loop, name] of [['group', 'fettle-group'], ['work', 'fettled']]) {
        restarts += 1;
        await t.test(`a wedged ${loop} loop alone has it killed and started again`, () =>
          wedge(host, loop, name, restarts),
        );
      }

      await t.test('a slow disk is no wedge: a held disk worker leaves it running', async () => {
        const { MainPID: pid } = await host.show('MainPID');
        const disk = (await host.threads(pid)).find((one) => one.name === 'fettle-disk');
        const held = await host.stopThread(disk.tid);
        const fed = async () => Number((await host.show(FED))[FED]);
        const enough = (await fed()) + LONGER_THAN_WATCHED_US;
        const shown = await host.until('it is fed for longer than it is watched', RESTARTED_MS,
          [...STATE, FED], (now) => Number(now[FED]) > enough);
        assert.deepStrictEqual([shown.MainPID, shown.NRestarts], [pid, String(restarts)]);
        await host.run('systemctl', 'kill', '--signal=KILL', 'fettled');
        restarts += 1;
        await held.gone;
        await host.until('it serves again', RESTARTED_MS, STATE,
          (now) => now.NRestarts === String(restarts) && serves(now));
      });

      await t.test('a clean stop is a success and leaves no process', async () => {
        await host.run('systemctl', 'stop', 'fettled');
        const shown = await host.show(...STATE);
        assert.deepStrictEqual(
          [shown.ActiveState, shown.Result, shown.ExecMainStatus],
          ['inactive', 'success', '0'],
        );
        const names = await host.run('sh', '-c', 'cat /proc/[0-9]*/comm');
        assert.doesNotMatch(names, /fettle/);
        assert.match(await host.journal(), /fettled ended/);
      });

      await t.test('a wrong file is exit 2, said in the journal, not tried again', async () => {
        await host.put('/etc/fettle/fettled.yaml', 'alow: {}\n');
        await assert.rejects(host.run('systemctl', 'start', 'fettled'), /exit 1/);
        const shown = await host.show(...STATE);
        assert.deepStrictEqual(
          [shown.ActiveState, shown.Result, shown.ExecMainStatus, shown.NRestarts],
          ['failed', 'exit-code', '2', '0'],
        );
        const { RestartPreventExitStatus: kept } = await host.show('RestartPreventExitStatus');
        assert.strictEqual(kept, '2 76');
        assert.match(await host.journal(), /fettled\.yaml:1:1: alow: .*did you mean "allow"/);
      });
    }),
);

test("the manual's drop-in sends alerts through a proxy", { timeout: 200000, skip: needsRoot }, () =>
  Scene.play(async (scene) => {
    const manual = fs.readFileSync(path.join(__dirname, '../../../docs/guide/alerting.md'), 'utf8');
    const host = await boot(scene);
    await host.run('mkdir', '-p', '/etc/systemd/system/fettled.service.d');
    await host.put('/etc/systemd/system/fettled.service.d/override.conf', /^\[Service\][^`]*/m.exec(manual)[0]);
    await host.put('/etc/fettle/proxy.env', 'https_proxy=http://fettle:opensesame@127.0.0.1:3128\n');
    await host.put('/etc/fettle/conf.d/chat.yaml',
      'version: 1\nreceivers: [{name: oncall, kind: webhook, url: "https://hook.test:8443/"}]\n');
    await host.put('/srv/hook.js', `const fs = require('fs');
      const tls = { key: fs.readFileSync('/srv/key.pem'), cert: fs.readFileSync('/srv/cert.pem') };
      require('https').createServer(tls, (_, response) => response.end()).listen(8443, '127.0.0.1');`);
    await host.put('/srv/proxy.conf', 'Port 3128\nListen 127.0.0.1\nTimeout 30\nBasicAuth fettle opensesame\n');
    await host.put('/srv/hosts', '127.0.0.1 hook.test\n'); // only the proxy can resolve the name
    await host.run('sh', '-ec', `cd /srv
      openssl req -x509 -newkey ed25519 -nodes -keyout key.pem -out cert.pem -subj /CN=hook.test
      cat cert.pem >> /etc/ssl/certs/ca-certificates.crt
      systemd-run ${process.execPath} /srv/hook.js
      systemd-run -E LD_PRELOAD=libnss_wrapper.so -E NSS_WRAPPER_HOSTS=/srv/hosts tinyproxy -d -c /srv/proxy.conf
      systemctl daemon-reload
      systemctl start fettled`);
    await eventually(async () => assert.match(await host.run('fettle', 'alert', 'test', 'oncall'), /took the test/));
    assert.doesNotMatch(await host.run('systemctl', 'show', 'fettled') + await host.journal(), /opensesame/);
  }),
);
