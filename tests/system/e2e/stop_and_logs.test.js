// `fettle stop`, `start` and `logs` on a booted host with the installed package, through a reboot: an enabled system
// unit, a user's unit, and a container with `restart: always`. up_unattended.test.js has a command under `fettle up`.
'use strict';

const assert = require('node:assert');
const fs = require('node:fs');
const path = require('node:path');
const { test } = require('node:test');
const { Docker } = require('../../support/js/docker_host.js');
const { ENGINE_PROGRAM } = require('../../support/js/engine/engine.js');
const { eventually } = require('../../support/js/eventually.js');
const { Scene } = require('../../support/js/scene.js');
const { SystemdHost, addFiles, inHost, packQuickly, userManagerFiles } = require('../../support/js/systemd_host.js');

const WITHIN_MS = 120000;
const ENGINES = { system: 'unit: engine.service', user: 'unit: alice/engine.service', boxed: 'container: boxed' };
const NAMES = Object.keys(ENGINES);
const portOf = (name) => 8001 + NAMES.indexOf(name);
const unitOf = (name, target) => `[Service]
ExecStart=/bin/sh -c 'echo "start $INVOCATION_ID"; exec ${process.execPath} ${inHost(ENGINE_PROGRAM)} ${portOf(name)} generic'
[Install]\nWantedBy=${target}.target\n`;
const DROP_IN = 'etc/systemd/system/fettled.service.d/test.conf';
const FILES = {
  ...userManagerFiles,
  'etc/systemd/system/engine.service': unitOf('system', 'multi-user'),
  'etc/systemd/user/engine.service': unitOf('user', 'default'),
  'srv/fettled.yaml': `name: gpu1\nspec: [/srv/spec.yaml]\nallow: {units: [engine.service, alice/engine.service], containers: [boxed]}\n`,
  'srv/spec.yaml': `version: 2\nservices:\n${NAMES.map((name) => `  - name: ${name}
    nodes: [{name: ${name}-a, host: gpu1, address: "127.0.0.1:${portOf(name)}", ${ENGINES[name]}}]\n`).join('')}`,
  [DROP_IN]: '[Service]\nUser=root\nCapabilityBoundingSet=~\n',
};

test('engines are stopped, read and started', { skip: Docker.skip(__filename), timeout: 8 * WITHIN_MS }, (t) => Scene.play(async (scene) => {
  const deb = await packQuickly(path.join(scene.folder, 'package'), '1.0');
  const host = await SystemdHost.boot(scene, (tree) => {
    Docker.furnish(tree);
    addFiles(tree, FILES);
    fs.copyFileSync(deb, path.join(tree, 'srv/fettle.deb'));
  }, Docker.shared);
  const sh = (script) => host.run('sh', '-ec', script);
  const shows = (script, pattern) => eventually(async () => assert.match(await sh(`${script} 2>&1 || true`), pattern), WITHIN_MS);
  const listening = async () => NAMES.filter(((ports) => (name) => ports.includes(`:${portOf(name)} `))(await sh('ss -Hltn')));
  const docker = await Docker.start(host);
  await docker.startEngine('boxed', portOf('boxed'), ['--restart', 'always']);
  await sh(`useradd -m -d /srv/alice -u 4242 alice; systemctl --global enable engine
    systemctl add-wants multi-user.target user@4242.service docker.service; systemctl start user@4242; systemctl enable --now engine
    dpkg -i --force-depends /srv/fettle.deb; install -D /srv/fettled.yaml /etc/fettle/fettled.yaml; systemctl restart fettled`);
  for (const name of NAMES) await shows(`fettle nodes ${name}`, /is healthy/);

  await t.test('the log of each start is its own', async () => {
    assert.match(await sh('fettle stop system 2>&1 || true'), /--cut-requests/);
    for (const name of NAMES) {
      const first = await sh(`fettle logs ${name}`);
      assert.notStrictEqual(first, '');
      await sh(`systemd-run -q -p StandardOutput=file:/srv/${name}.log fettle logs ${name} -f`);
      await shows(`cat /srv/${name}.log`, /./);
      await sh(`fettle stop ${name} --cut-requests`);
      assert.ok(!(await listening()).includes(name));
      await sh(`fettle start ${name}`);
      const [previous, newest] = [await sh(`fettle logs ${name} --previous`), await sh(`fettle logs ${name}`)];
      assert.ok(previous.startsWith(first), previous);
      assert.strictEqual(newest.split('\n').length, first.split('\n').length, newest);
      await eventually(async () => assert.strictEqual(await sh(`cat /srv/${name}.log`), previous + newest));
    }
  });

  await t.test('a stop lasts through a reboot', async () => {
    for (const name of NAMES) await sh(`fettle stop ${name} --cut-requests`);
    // A test host shares the machine's kernel, so it gets the new ID of a real boot from a file.
    await sh(`cat /proc/sys/kernel/random/uuid >/srv/boot_id
      echo BindReadOnlyPaths=/srv/boot_id:/proc/sys/kernel/random/boot_id >>/${DROP_IN}`);
    await host.reboot();
    await shows('fettle runs | grep -c "operator-stop.*succeeded"', new RegExp(`^${3 * NAMES.length}\n`));
    assert.deepStrictEqual(await listening(), []);
    assert.match(await sh('fettle status --check'), /^OK/);
  });

  await t.test('a start by hand ends it, and so do its time and the package\'s removal', async () => {
    await sh('docker start boxed; fettle stop user --for 5s');
    for (const name of ['boxed', 'user']) await shows(`fettle nodes ${name}`, /is healthy/);
    assert.deepStrictEqual(JSON.parse(await sh('fettle incidents --output json')).incidents.filter((one) => one.node), []);
    assert.match(await sh('dpkg -r fettle'), /Start system-a/);
    await eventually(async () => assert.deepStrictEqual(await listening(), NAMES));
  });
}));
