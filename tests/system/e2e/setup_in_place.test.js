// `fettle setup --in-place` for systemd units on booted hosts: its refusals, its take-back and the owner's later edits with a
// stand-in, and the life of real engines in units as people write them.
'use strict';

const assert = require('node:assert');
const fs = require('node:fs');
const path = require('node:path');
const { test } = require('node:test');
const { programOf, unavailable } = require('../../engines/servers.js');
const { writeModel } = require('../../engines/tiny_model.js');
const { eventually } = require('../../support/js/eventually.js');
const { bootGpuHosts, untilServing } = require('../../support/js/gpu_hosts.js');
const { Scene } = require('../../support/js/scene.js');
const { SystemdHost, addFiles, packQuickly, skipWithoutRoot } = require('../../support/js/systemd_host.js');
const { type } = require('../../support/js/tutorial_page.js');

const SETUP = 'fettle setup --in-place --yes';
const UNIT = '/etc/systemd/system/chat.service';
const DROP_IN = `${UNIT}.d/zz-fettle.conf`;
const START = 'ExecStart=/usr/local/bin/vllm serve --host 0.0.0.0 --port 8000';
const WITHIN_MS = 60000;
// The stand-in records its arguments. At a moved port, /run/fault can end or delay it.
const VLLM = `#!/bin/sh
shift; printf '[%s]' "$@" >/tmp/arguments
while [ $# -gt 0 ]; do case $1 in --host) host=$2 ;; --port) port=$2 ;; esac; shift; done
[ $port -lt 20000 ] || [ ! -e /run/fault ] || . /run/fault
exec ${process.execPath} /engine/model_server.js --name vllm --host $host --port $port
`;

test('setup --in-place moves a unit', { skip: skipWithoutRoot(__filename), timeout: 600000 }, (t) => Scene.play(async (scene) => {
  const [host] = await bootGpuHosts(scene, [{ name: 'gpu1' }]);
  const { sh } = host;
  const outcome = (line) => sh(`${line} 2>&1; echo "exit $?"`);
  const listener = async (port) => /"([^"]+)"/.exec(await sh(`ss -Hltnp sport = :${port}`))?.[1];
  const restart = async (port = 8000) => {
    await sh('systemctl daemon-reload && systemctl reset-failed && systemctl restart chat');
    await untilServing(host, port);
  };
  const start = async (lines) => {
    await host.put(UNIT, `[Service]\nUser=nobody\n${lines}\n`);
    await restart();
  };
  const assertUntouched = async () => {
    await sh(`test ! -e ${DROP_IN} && test ! -e /etc/fettle/fettled.yaml && ! systemctl -q is-active fettled fettle-gateway`);
    await untilServing(host, 8000);
  };
  await host.put('/usr/local/bin/vllm', VLLM);
  await sh('chmod 755 /usr/local/bin/vllm && dpkg --force-depends -i /srv/fettle_*.deb');

  await t.test('a refusal changes nothing', async () => {
    await start(`${START}\nIPAddressAllow=localhost`);
    assert.match(await outcome(SETUP), /would bypass its `IPAddressAllow=`[^]*exit 4/);
    await host.put('/etc/systemd/system/chat.socket', '[Socket]\nListenStream=127.0.0.1:8999\n');
    await start(START);
    await sh('systemctl stop chat && systemctl start chat.socket chat');
    await untilServing(host, 8000);
    assert.match(await outcome(SETUP), /socket activation[^]*exit 4/);
    await sh('systemctl stop chat.socket && rm /etc/systemd/system/chat.socket');
    await assertUntouched();
  });

  await t.test('an engine that ends at its new address gets the old one back', async () => {
    await start(START);
    await host.put('/run/fault', 'sleep 1; exit 1');
    assert.match(await outcome(SETUP), /ended during its start[^]*has undone its changes[^]*exit 1/);
    await assertUntouched();
  });

  await t.test('so does one whose setup is interrupted', async () => {
    await host.put('/run/fault', 'exec sleep 1000');
    await sh(`systemd-run -q -u setup ${SETUP}`);
    await eventually(() => sh('journalctl -u setup | grep -q "Waiting until"'), WITHIN_MS);
    await sh('systemctl kill --kill-who=main -s INT setup');
    await eventually(() => sh('journalctl -u setup | grep -q "has undone its changes"'), WITHIN_MS);
    await assertUntouched();
    await sh('rm /run/fault');
  });

  await t.test('a script is moved after the printed edit', async () => {
    const script = (flags) => host.put('/opt/run.sh', `exec /usr/local/bin/vllm serve ${flags}\n`);
    await script('--host 0.0.0.0 --port 8000');
    await start('ExecStart=/bin/sh /opt/run.sh');
    const [, edit] = /In \/opt\/run.sh, .*\n(.*)/.exec(await outcome(SETUP));
    await assertUntouched();
    await script(edit);
    await sh(SETUP);
    assert.strictEqual(await listener(8000), 'fettle-gateway');
    await sh('fettle uninstall --yes && rm -rf /etc/fettle/fettled.yaml /etc/fettle/conf.d/* /var/lib/fettle');
    await assertUntouched();
  });

  let expanded;
  await t.test('an operator is offered the move, which changes only the address of a private command', async () => {
    await start(`Environment="A=one 'two three'"
ExecStart=-/usr/local/bin/vllm serve $A \${A} a$A $$A $NONE \${A:-b} %n %h 5%% '{"a": 1}' \\
# a comment
  "\\x41\\s" \\d --api-key s3cret --host 0.0.0.0 --port 8000
ExecStartPost=/bin/sh -c 'until curl -sf http://127.0.0.1:8000/health; do sleep 0.2; done'
ProtectSystem=full`);
    await sh(`chmod 600 ${UNIT}`);
    expanded = await sh('cat /tmp/arguments');
    const { code, output } = await type(host, 'fettle setup', 'y');
    assert.strictEqual(code, 0, output);
    assert.match(output, /zz-fettle.conf[^]*chat.service will restart[^]*\[y\/N\]/);
    assert.doesNotMatch(output, /s3cret/);
    assert.doesNotMatch(await sh('journalctl -u chat'), /the drop-in's copy/);
    assert.strictEqual(await sh(`stat -c %a ${DROP_IN}`), '600\n');
    assert.strictEqual(await sh('cat /tmp/arguments'), expanded.replace('[0.0.0.0][--port][8000]', '[127.0.0.1][--port][28000]'));
  });

  await t.test('a second setup changes nothing', async () => {
    const state = () => sh('systemctl show -p InvocationID chat fettled; cat /etc/fettle/fettled.yaml');
    const before = await state();
    assert.deepStrictEqual(JSON.parse(await sh(`${SETUP} --output json`)).written, []);
    assert.deepStrictEqual(JSON.parse(await sh('fettle setup --yes --replace --output json')).written, []);
    assert.strictEqual(await state(), before);
  });

  const override = (lines) => host.put(`${UNIT}.d/override.conf`, `[Service]\nExecStartPost=\nExecStart=\n${lines}\n`);
  const LATER = START.replace('--port 8000', '--later --port 8002');

  await t.test("the owner's later command runs, also from a private file, and the gateway follows its port", async () => {
    await override(LATER);
    await sh(`chmod 600 ${UNIT}.d/override.conf`);
    await restart(8002);
    assert.strictEqual(await sh('cat /tmp/arguments'), '[--later][--host][127.0.0.1][--port][28000]');
    assert.deepStrictEqual([await listener(8000), await listener(8002)], [undefined, 'fettle-gateway']);
    assert.match(await outcome(SETUP), /--replace[^]*exit 4/);
    await sh(`${SETUP} --replace`);
    await untilServing(host, 8002);
  });

  await t.test('after an edit that Fettle cannot follow, the engine runs without it until that is undone', async () => {
    await override(`${LATER}\nExecStartPre=/bin/sh -c '! ss -Hltn sport = :8002 | grep -q .'`);
    await sh('systemctl daemon-reload; systemctl start chat');
    assert.strictEqual(await listener(8002), 'fettle-gateway', 'an edit took effect without a restart');
    await restart(8002);
    assert.strictEqual(await listener(28000), undefined);
    const invocation = await sh('systemctl show -P InvocationID chat');
    await eventually(async () => assert.match(await outcome('fettle status'), /is not watched[^]*ExecStartPre=/), WITHIN_MS);
    await eventually(async () => assert.match(await outcome('fettle nodes'), /down +maintenance/), WITHIN_MS);
    assert.strictEqual(await sh('systemctl show -P InvocationID chat'), invocation);
    await override(LATER);
    await restart(8002);
    assert.strictEqual(await listener(8002), 'fettle-gateway');
    await eventually(() => sh('fettle status --check'), WITHIN_MS);
  });

  await t.test("without Fettle's programs the unit starts at its own address", async () => {
    await sh('systemctl stop fettled fettle-gateway && rm /usr/bin/fettle /usr/sbin/fettled /usr/sbin/fettle-gateway');
    await restart(8002);
    assert.strictEqual(await listener(28000), undefined);
  });
}));

// The first is what Ollama's install.sh writes, and the second what its FAQ adds.
const REAL_UNITS = {
  'etc/systemd/system/ollama.service': `[Unit]
Description=Ollama Service
After=network-online.target

[Service]
ExecStart=/usr/local/bin/ollama serve
User=ollama
Group=ollama
Restart=always
RestartSec=3
Environment="PATH=/usr/local/bin:/usr/bin:/bin"

[Install]
WantedBy=default.target
`,
  'etc/systemd/system/ollama.service.d/override.conf': '[Service]\nEnvironment="OLLAMA_HOST=0.0.0.0:11434"\nEnvironment="OLLAMA_NO_CLOUD=1"\n',
  'etc/systemd/system/llama@.service': `[Service]
DynamicUser=yes
EnvironmentFile=/etc/default/llama-%i
ExecStart=-/usr/local/bin/llama-server \\
  --model "/srv/my models/tiny.gguf" --alias %i \\
  --threads 1 --ctx-size 2048 --offline $FLAGS
[Install]
WantedBy=multi-user.target
`,
  'etc/default/llama-chat': '# The port and the key\nLLAMA_ARG_PORT=8001\nLLAMA_API_KEY="s3cret"\n',
  'etc/default/llama-code': 'FLAGS="--host 0.0.0.0 --port 8002"\n',
};
const REAL_PORTS = { ollama: 11434, 'llama@chat': 8001, 'llama@code': 8002 };
const skipReal = skipWithoutRoot(__filename) || unavailable('llamacpp') || unavailable('ollama');

test('real engines keep their addresses', { skip: skipReal, timeout: 600000 }, (t) => Scene.play(async (scene) => {
  const deb = await packQuickly(path.join(scene.folder, 'packed'), '9.0.0');
  const host = await SystemdHost.boot(scene, (tree) => {
    addFiles(tree, { ...REAL_UNITS, 'srv/my models/tiny.gguf': '' });
    writeModel(path.join(tree, 'srv/my models/tiny.gguf'));
    fs.copyFileSync(deb, path.join(tree, 'srv/fettle.deb'));
  });
  const sh = (script) => host.run('sh', '-ec', `exec 2>&1; ${script}`);
  const shows = (script, pattern) => eventually(async () => assert.match(await sh(`${script} || true`), pattern), WITHIN_MS);
  // On loopback, Ollama itself refuses a request that names another host.
  const serves = (port, key = 's3cret') => shows(`curl -s -m 5 --noproxy '*' -H 'Host: gpu1.example.com' -H 'Authorization: Bearer ${key}' \
    -w ' status %{http_code}' 127.0.0.1:${port}/${port === REAL_PORTS.ollama ? 'api/tags' : 'props'}`, /status 200$/);
  const allServe = async (byGateway, key) => {
    for (const port of Object.values(REAL_PORTS)) {
      await serves(port, key);
      assert.strictEqual((await sh(`ss -Hltnp sport = :${port}`)).includes('fettle-gateway'), byGateway);
    }
  };
  const ownersFiles = () => sh(`cd /; sha256sum ${Object.keys(REAL_UNITS).filter((file) => file.includes('systemd')).join(' ')}`);
  for (const program of [programOf('ollama'), programOf('llamacpp')]) {
    await sh(`ln -sf ${program} /usr/local/bin/; for folder in $(namei -l ${program} | awk '/^d/ { print at = at "/" $NF }'); do chmod o+x $folder; done`);
  }
  await sh(`rm -rf /etc/haproxy; useradd -r -U -m -d /srv/ollama ollama; chmod 600 /etc/default/llama-chat
    systemctl enable --now ${Object.keys(REAL_PORTS).join(' ')}; dpkg -i --force-depends /srv/fettle.deb`);
  await allServe(false);
  const written = await ownersFiles();

  await t.test('setup moves each to loopback, and copies the key only into a private file', async () => {
    assert.doesNotMatch(await sh(SETUP), /s3cret/);
    await allServe(true);
    assert.doesNotMatch(await sh('ss -Hltnp | grep -v fettle'), /^LISTEN\s+\d+\s+\d+\s+(?!127\.)\S+:\d+ .*llama/m);
    assert.strictEqual(await sh('grep -rl s3cret /etc/fettle /etc/systemd | xargs stat -c %a'), '600\n');
    await shows('fettle nodes | grep -cw healthy', /^3$/m);
  });

  await t.test("the owner's later key reaches the engine and the probes", async () => {
    await sh('sed -i s/s3cret/newer/ /etc/default/llama-chat; systemctl restart llama@chat');
    await serves(8001, 'newer');
    assert.strictEqual(await sh('cat /etc/fettle/secrets/*_unit_key'), 'newer\n');
    await shows('fettle nodes | grep -cw healthy', /^3$/m);
  });

  await t.test('stop, start and logs reach the unit', async () => {
    await sh('fettle stop ollama');
    assert.strictEqual(await sh('systemctl is-active ollama || true'), 'inactive\n');
    await sh('fettle start ollama');
    await serves(11434);
    await shows('fettle logs ollama', /Listening on 127.0.0.1:21434/);
  });

  await t.test('uninstall gives each its address back, also a stopped one, and after a reboot', async () => {
    await sh('fettle stop ollama; fettle uninstall --yes');
    assert.match(await sh('fettle status 2>&1 || true'), /Fettle was uninstalled[^]*fettle setup --in-place/);
    await allServe(false, 'newer');
    await host.reboot();
    await allServe(false, 'newer');
  });

  await t.test("the move lasts through a reboot, until the package's removal", async () => {
    await sh(SETUP);
    await host.reboot();
    await allServe(true, 'newer');
    await sh('dpkg -r fettle');
    await allServe(false, 'newer');
    await host.reboot();
    await allServe(false, 'newer');
    assert.strictEqual(await ownersFiles(), written);
    assert.strictEqual(await sh('find /etc/systemd -name zz-fettle.conf -o -name "fettle-follow*"'), '');
  });
}));
