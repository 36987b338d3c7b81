// Engines under a user's systemd, under a real supervisord, and under nohup, on a booted host with the installed
// fettled: setup's advice, the repair of a hang, and a restart of fettled that none of them notices.
'use strict';

const assert = require('node:assert');
const fs = require('node:fs');
const path = require('node:path');
const { test } = require('node:test');
const { ENGINE_PROGRAM } = require('../../support/js/engine/engine.js');
const { eventually } = require('../../support/js/eventually.js');
const { ROOT, Scene } = require('../../support/js/scene.js');
const { SystemdHost, inHost, install, skipWithoutRoot, userManagerFiles } = require('../../support/js/systemd_host.js');

const REPAIR_MS = 180000;
const PORTS = { user: 8001, supervised: 8002, bare: 8003, up: 8004 };
const WATCHED = ['user', 'supervised', 'bare'];
/** By this name Fettle knows that the process computes, so that its idleness confirms a hang. */
const PROGRAM = '/srv/llama-server';
const engine = (name) => `${PROGRAM} ${inHost(ENGINE_PROGRAM)} ${PORTS[name]} generic`;
const AS_ALICE = 'setpriv --reuid alice --regid alice --init-groups env XDG_RUNTIME_DIR=/run/user/4242';
const ODD_WORD = '$HOME %h "a b"\\';
const RUNS_AS = {
  user: 'unit: alice/engine.service',
  supervised: 'restart_user: root, restart_command: [/usr/bin/supervisorctl, -c, /srv/supervisord.conf, restart, engine]',
  bare: `restart_user: alice, restart_command: [/srv/restart.sh, '${ODD_WORD}']`,
};
const memberWith = (allow) => `name: gpu1\nspec: [/srv/spec.yaml]\nallow: {exec: [/usr/bin/supervisorctl, /srv/restart.sh], ${allow}}\n`;
const FILES = {
  'srv/spec.yaml': `version: 2\nservices:\n${WATCHED.map((name) => `  - name: ${name}-chat
    probes: [{name: canary, kind: inference}]
    nodes: [{name: ${name}, host: gpu1, address: "127.0.0.1:${PORTS[name]}", ${RUNS_AS[name]}}]\n`).join('')}\
  - {name: other, nodes: [{name: up, address: "127.0.0.1:${PORTS.up}"}]}\n`,
  'srv/restart.sh': `#!/bin/sh
[ ! -e /srv/broken ] || { echo the model is gone; exit 7; }
printf '%s %s' "$(id -un)" "$1" > ran
[ ! -e pid ] || kill -KILL "$(cat pid)"
[ ! -e /srv/silent ] || exit 0
nohup ${engine('bare')} >/dev/null 2>&1 &
echo $! > pid\n`,
  'srv/supervisord.conf': `[supervisord]\nlogfile=/run/supervisord.log\npidfile=/run/supervisord.pid
[unix_http_server]\nfile=/run/supervisor.sock\n[supervisorctl]\nserverurl=unix:///run/supervisor.sock
[rpcinterface:supervisor]\nsupervisor.rpcinterface_factory=supervisor.rpcinterface:make_main_rpcinterface
[program:engine]\ncommand=${engine('supervised')}\nuser=alice\nstopwaitsecs=2\n`,
  'etc/systemd/user/engine.service': `[Service]\nExecStart=/bin/sh -c 'echo loading the model; exec ${engine('user')}'\n`,
  'etc/systemd/user/up.service': `[Service]\nExecStart=/usr/bin/fettle up -- ${engine('up')}\nKillMode=mixed\nOOMPolicy=continue\n`,
  ...userManagerFiles,
};

async function furnish(tree) {
  await install(tree, '/usr');
  for (const part of ['usr/bin', 'usr/lib']) {
    fs.cpSync(path.join(ROOT, 'build/unpacked/supervisor', part), path.join(tree, part), { recursive: true });
  }
  for (const [file, text] of Object.entries(FILES)) {
    fs.mkdirSync(path.join(tree, path.dirname(file)), { recursive: true });
    fs.writeFileSync(path.join(tree, file), text, { mode: file.endsWith('.sh') ? 0o755 : 0o644 });
  }
  fs.symlinkSync(process.execPath, path.join(tree, PROGRAM));
}

test('engines without a system unit', { skip: skipWithoutRoot(__filename), timeout: 3 * REPAIR_MS }, (t) => Scene.play(async (scene) => {
  const host = await SystemdHost.boot(scene, furnish);
  const sh = (script) => host.run('sh', '-ec', script);
  const shows = (script, pattern) => eventually(async () => assert.match(await sh(`${script} 2>&1 || true`), pattern));
  const pidOf = async (name) => Number(await sh(`pgrep -fx '${engine(name)}' || true`));
  const replaced = (name, old) => eventually(async () => {
    assert.ok(![0, old, NaN].includes(await pidOf(name)), await host.journal());
    assert.match(await sh(`fettle nodes ${name}`), /is healthy/);
  }, REPAIR_MS);
  await sh(`systemd-sysusers; useradd -m -d /srv/alice -u 4242 alice; systemctl start user@4242
    ${AS_ALICE} systemctl --user start engine up; systemd-run -u supervisor supervisord -n -c /srv/supervisord.conf
    cd /srv/alice; ${AS_ALICE} /srv/restart.sh`);
  for (const port of [...Object.values(PORTS), 8080]) await shows(`curl -s 127.0.0.1:${port}/v1/models`, /reciter/);

  await t.test("setup finds the user's unit, and advises on the bare process", async () => {
    const setup = (...ports) => `fettle setup --dry-run ${ports.map((port) => `--node 127.0.0.1:${port}`).join(' ')}`;
    await assert.rejects(sh(setup(PORTS.up)), /exit 4[^]*the engine or the gateway of a running `fettle up`/);
    const said = await sh(setup(PORTS.user, PORTS.supervised, PORTS.bare));
    for (const text of ['unit: alice/engine.service', 'units: [alice/engine.service]', 'loginctl enable-linger alice',
      `cd /srv/alice && fettle up --receiver URL -- ${engine('bare')}`, `ExecStart=${engine('bare')}`]) {
      assert.ok(said.includes(text), `${text}\n${said}`);
    }
  });

  await t.test('each needs its entry in allow, and doctor warns of a node without a restart', async () => {
    await sh('mkdir -p /etc/fettle');
    await host.put('/etc/fettle/fettled.yaml', memberWith('units: ["*"], users: [root]'));
    await sh('systemctl start fettled');
    await shows('fettle restart user --force', /does not hold alice\/engine.service/);
    await shows('fettle restart bare --force', /users: \["alice"\]/);
    await shows('fettle doctor', /Fettle cannot restart up\./);
    await host.put('/etc/fettle/fettled.yaml', memberWith('units: [alice/engine.service], users: [root, alice]'));
    await sh('systemctl reload fettled');
    await shows('fettle doctor --verbose', /reads the processes of bare, supervised(,| and) user/);
    for (const name of WATCHED) await shows(`fettle nodes ${name}`, /is healthy/);
  });

  await t.test('a hang is repaired at each', async () => {
    const old = await Promise.all(Object.keys(PORTS).map(pidOf));
    await sh(`kill -STOP ${old.join(' ')}`);
    for (const [i, name] of Object.keys(PORTS).entries()) await replaced(name, old[i]);
    assert.strictEqual(await sh('cat /srv/alice/ran'), `alice ${ODD_WORD}`);
    await shows("fettle incidents $(fettle incidents | awk '/user-chat.user/ { print $1; exit }')", /loading the model/);
    await shows('fettle runs', /(succeeded[^]*){3}/);
  });

  await t.test('none notices a restart of fettled', async () => {
    const pids = await Promise.all(WATCHED.map(pidOf));
    await sh('systemctl restart fettled');
    await shows('fettle doctor --verbose', /reads the processes of bare, supervised(,| and) user/);
    assert.deepStrictEqual(await Promise.all(WATCHED.map(pidOf)), pids);
  });

  await t.test('a restart command that fails is reported with its log', async () => {
    await sh('touch /srv/broken');
    assert.match(await sh('fettle restart bare --force 2>&1 || true'), /exit code 7; its log ends with: the model is gone/);
  });

  await t.test('a restart command that starts nothing is tried again', async () => {
    const old = await pidOf('bare');
    await sh(`mv /srv/broken /srv/silent; kill -KILL ${old}`);
    await eventually(async () => assert.match(await host.journal(), /left no process running/), REPAIR_MS);
    await sh('rm /srv/silent');
    await replaced('bare', old);
  });

  await t.test("a user's own stop holds", async () => {
    await sh(`${AS_ALICE} systemctl --user stop engine up`);
    await shows('fettle nodes user', /stopped/);
    assert.deepStrictEqual([await pidOf('user'), await pidOf('up')], [0, 0]);
  });
}));
