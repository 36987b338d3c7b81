// `fettle setup --invite` on a host whose engine runs under `fettle up --install`, or was moved by
// `fettle setup --in-place`. The clients keep port 8101 throughout.
'use strict';

const assert = require('node:assert');
const { test } = require('node:test');
const { eventually } = require('../../support/js/eventually.js');
const { bootGpuHosts, startUnit, untilServing } = require('../../support/js/gpu_hosts.js');
const { Scene } = require('../../support/js/scene.js');
const { addFiles, skipWithoutRoot, userManagerFiles } = require('../../support/js/systemd_host.js');

const RECEIVER = '--receiver http://127.0.0.1:9099/hook';
const SPEC = '/etc/fettle/conf.d/services.yaml';
const WAIT_MS = 120000;
const ANNA = 'cd /srv/anna && runuser -u anna -- env HOME=/srv/anna XDG_RUNTIME_DIR=/run/user/$(id -u anna)';
const INVITE = 'fettle setup --yes --invite gpu2';
const ENGINE = `shift; exec ${process.execPath} --require /opt/cheap_model.js /engine/model_server.js --name vllm "$@"\n`;
const SCRIPT = `#!/bin/sh
[ "$GREETING" = 'a "b" $c' ] && { [ ! -e only-up ] || grep -q fettle-up /proc/self/cgroup; } || exit 1
${ENGINE}`;
const fileWith = (user) => `version: 2
playbooks:
  - {name: note, mode: enforce, trigger: {verdict: manual}, steps: [{id: check, action: exec.run, input: {command: [/srv/anna/note]${user}}}]}
`;

const untilHealthy = (host, nodes, fettle = 'fettle') => eventually(async () => assert.deepStrictEqual(
  JSON.parse(await host.sh(`${fettle} nodes --output json`)).nodes.map((one) => `${one.service} ${one.address} ${one.verdict}`).sort(),
  nodes.map((one) => `${one} healthy`)), WAIT_MS);
const untilUpServes = (host) => untilHealthy(host, ['chat 127.0.0.1:17800'], `${ANNA} fettle --name chat`);
const BOTH = ['chat 10.77.0.1:28101', 'chat 10.77.0.2:8101'];
const chat = (host, address) => host.run('curl', '-sf', '--noproxy', '*', '--max-time', '60', '--json',
  '{"messages": [{"role": "user", "content": "Hello"}], "max_tokens": 2}', `http://${address}/v1/chat/completions`);
const reaches = (host, address) =>
  host.run('curl', '-sf', '--noproxy', '*', '--connect-timeout', '2', `http://${address}/health`).then(() => true, () => false);
const untilShutOut = (host, address) => eventually(async () => assert.ok(!await reaches(host, address)), WAIT_MS);

async function refuses({ gpu1 }) {
  addFiles(`/proc/${gpu1.pid}/root`, { ...userManagerFiles, 'var/lib/systemd/linger/anna': '' });
  await gpu1.sh('useradd -m -d /srv/anna anna && systemctl daemon-reload && systemctl start user@$(id -u anna)');
  await gpu1.put('/srv/anna/vllm', SCRIPT);
  await gpu1.put('/srv/anna/own.yaml', fileWith(', user: root'));
  await gpu1.put('/srv/anna/note', '#!/bin/sh\ntest $(id -un) = anna\n');
  await gpu1.sh(`chmod 755 /srv/anna/vllm /srv/anna/note && chown anna /srv/anna/* && ${ANNA} GREETING='a "b" $c' fettle up --name chat --in-place --install --file own.yaml ${RECEIVER} \
    -- ./vllm serve --host 127.0.0.1 --port 8101`);
  await untilUpServes(gpu1);
  await assert.rejects(gpu1.sh(`${ANNA} fettle member invite gpu2 --role agent`), /sudo fettle setup --invite gpu2 --listen 0.0.0.0:8101/);
  await assert.rejects(gpu1.sh('fettle setup --dry-run'), /anna's `fettle up --name chat`.*17800 is left to the `fettle up`/s);
  for (const port of [8101, 17800]) {
    await assert.rejects(gpu1.sh(`fettle setup --yes --in-place http://127.0.0.1:${port}`), /exit 4.*of a running `fettle up`/s);
  }
  await assert.rejects(gpu1.sh('fettle setup --yes --cluster llm --address 10.77.0.1'), /exit 4.*cluster would be empty/s);
  await assert.rejects(gpu1.sh(INVITE), /exit 4.*add: --listen 0.0.0.0:8101/s);
  await assert.rejects(gpu1.sh(`${INVITE} --listen 0.0.0.0:8101`), /exit 4.*Write `user: anna`/s);
  await gpu1.sh('test ! -e /etc/fettle/fettled.yaml');
  await gpu1.put('/srv/anna/own.yaml', fileWith(''));
  await eventually(() => gpu1.sh(`${INVITE} --listen 0.0.0.0:8101 --dry-run`), WAIT_MS);
}

async function takesBack({ gpu1 }) {
  await gpu1.sh('touch /srv/anna/only-up');
  await assert.rejects(gpu1.sh(`${INVITE} --listen 0.0.0.0:8101`), /chat-engine.service does not serve.*has undone/s);
  await untilUpServes(gpu1);
  await untilServing(gpu1, 8101);
  await gpu1.sh('test ! -e /etc/systemd/system/chat-engine.service && test ! -e /etc/fettle/fettled.yaml && rm /srv/anna/only-up');
}

async function adopts({ gpu1, gpu2 }) {
  await gpu1.sh("kill -9 $(ss -Hltnp 'sport = 17800' | grep -oP 'pid=\\K[0-9]+')");
  await eventually(async () => assert.match(await gpu1.sh(`${ANNA} fettle --name chat incidents`), /chat-gpu1/), WAIT_MS);
  await untilServing(gpu1, 17800);
  await untilUpServes(gpu1);
  const { join } = JSON.parse(await gpu1.sh(`${INVITE} --listen 0.0.0.0:8101 --output json`));
  await assert.rejects(gpu1.sh(`${ANNA} fettle --name chat incidents`), /exit 3.*chat-gpu1.*SIGKILL.*into a cluster.*STORED/s);
  assert.strictEqual(await gpu1.sh('ps -o user= -p $(systemctl show -p MainPID --value chat-engine)'), 'anna\n');
  assert.match(await gpu1.sh('fettle run note --node chat-gpu1'), /succeeded/);
  assert.doesNotMatch(await gpu2.sh(join), /No response came/);
  await untilHealthy(gpu1, BOTH);
  assert.match(await chat(gpu2, '10.77.0.1:28101'), /choices/);
  await gpu1.sh('fettle stop chat-gpu1 && ! systemctl is-active chat-engine');
  assert.match(await chat(gpu1, '127.0.0.1:8101'), /choices/, "gpu2 serves gpu1's clients");
  await gpu1.sh('fettle start chat-gpu1');
  await untilHealthy(gpu1, BOTH);
  assert.match(await gpu1.sh('fettle setup --yes --invite gpu5'), /fettle join/);
}

async function healsAfterReboot({ gpu1 }) {
  await gpu1.reboot();
  await gpu1.sh('ip link add own type veth peer name other && ip address add 10.77.0.1/32 dev own && ip link set own up && systemctl restart fettled');
  await untilServing(gpu1, 8101);
  assert.match(await gpu1.sh('nft list table inet fettle_engines'), /28101.*10\.77\.0\.2/s);
  for (const signal of ['KILL', 'STOP']) {
    await eventually(async () => assert.match(await gpu1.sh('fettle nodes'), /chat-gpu1.*healthy/), WAIT_MS);
    const pid = await gpu1.sh('systemctl show -p MainPID --value chat-engine');
    await gpu1.sh(`kill -s ${signal} ${pid}`);
    await eventually(async () => assert.ok(![pid, '0\n'].includes(await gpu1.sh('systemctl show -p MainPID --value chat-engine'))), WAIT_MS);
    await untilServing(gpu1, 28101);
  }
  await gpu1.sh('test ! -e /srv/anna/.config/systemd/user/fettle-up-chat.service');
}

async function givesBack({ gpu1 }) {
  await gpu1.sh('apt-get remove -y fettle');
  await untilServing(gpu1, 8101);
}

async function growsInPlace({ gpu3, gpu4 }) {
  await gpu3.sh(`fettle setup --yes --in-place ${RECEIVER} && chmod 600 ${SPEC}`);
  const { join } = JSON.parse(await gpu3.sh('fettle setup --yes --invite gpu4 --output json'));
  await gpu4.sh(join);
  await untilHealthy(gpu3, ['vllm-8101 10.77.0.3:28101', 'vllm-8101 10.77.0.4:8101']);
  assert.strictEqual(await gpu3.sh(`stat -c %a ${SPEC}`), '600\n');
  assert.match(await chat(gpu4, '10.77.0.3:28101'), /choices/);
  assert.match(await chat(gpu4, '10.77.0.3:8101'), /choices/);
}

async function admitsOnlyMembers({ gpu1: stranger, gpu3, gpu4 }) {
  const ENGINE_AT = '10.77.0.3:28101';
  assert.ok(await reaches(stranger, '10.77.0.3:8101'));
  assert.ok(!await reaches(stranger, ENGINE_AT));
  await gpu3.sh('nft flush ruleset');
  await untilShutOut(stranger, ENGINE_AT);
  assert.ok(await reaches(gpu4, ENGINE_AT));

  await gpu3.sh('systemctl stop fettled && nft flush ruleset && systemctl restart vllm@8101');
  await untilServing(gpu3, 28101);
  assert.deepStrictEqual([await reaches(stranger, ENGINE_AT), await reaches(gpu4, ENGINE_AT)], [false, true], 'without fettled');
  await gpu3.sh('systemctl start fettled');

  await gpu4.sh('systemctl stop fettled');
  await eventually(() => gpu3.sh('fettle member remove gpu4'), WAIT_MS);
  await untilShutOut(gpu4, ENGINE_AT);
  await gpu3.sh('fettle uninstall --yes');
  await untilServing(gpu3, 8101);
  assert.doesNotMatch(await gpu3.sh('nft list tables'), /fettle/);
}

test('one host grows', { timeout: 900000, skip: skipWithoutRoot(__filename) }, (t) =>
  Scene.play(async (scene) => {
    const hosts = await bootGpuHosts(scene, [1, 2, 3, 4].map((number) => ({ name: `gpu${number}` })));
    const [gpu1, gpu2, gpu3, gpu4] = hosts;
    await gpu3.put('/opt/vllm', `#!/bin/sh\n${ENGINE}`);
    await gpu3.sh(`sed -i 's,^ExecStart=.*,ExecStart=/opt/vllm serve --host 0.0.0.0 --port %i,' /etc/systemd/system/vllm@.service &&
      chmod 755 /opt/vllm && systemctl daemon-reload`);
    await Promise.all(hosts.map(async (host) => {
      await host.sh('apt-get install -y /srv/fettle_*.deb');
      if (host !== gpu1) await startUnit(host, 8101);
    }));
    let isOnTrack = true; // each story builds on the one before
    const story = (name, play) => t.test(name, { skip: !isOnTrack }, async () => {
      isOnTrack = false;
      await play({ gpu1, gpu2, gpu3, gpu4 });
      isOnTrack = true;
    });
    await story('setup changes nothing, and prints the steps, where it cannot adopt', refuses);
    await story('`fettle up` gets an engine back that does not serve as a unit', takesBack);
    await story('the engine keeps its user, playbook and history, and gets a second node', adopts);
    await story('a host that was set up in place grows too', growsInPlace);
    await story("only members reach a moved engine's port", admitsOnlyMembers);
    await story('a crash and a hang are healed after a reboot', healsAfterReboot);
    await story("the package's removal leaves the engine at its clients' address", givesBack);
  }),
);
