// "Set it up" of docs/guide/load-balancers.md, command by command, on a booted systemd with Debian's HAProxy
// and two model servers. Then the other promises of `fettle setup` (docs/guide/install.md).
'use strict';

const assert = require('node:assert');
const fs = require('node:fs');
const path = require('node:path');
const { test } = require('node:test');
const { Scene, ROOT, BIN } = require('../../support/js/scene.js');
const { SystemdHost, skipWithoutRoot } = require('../../support/js/systemd_host.js');
const { runToEnd } = require('../../support/js/processes.js');
const { blocksOf, commandsIn, follow, type } = require('../../support/js/tutorial_page.js');

const PAGE = blocksOf('docs/guide/load-balancers.md', 'HAProxy');
const PACK_MS = 120000;
const PORTS = [8101, 8102];
const SETUP = 'fettle setup --receiver http://127.0.0.1:9099/hook';
const GROUP = 'fettle setup --yes --cluster prod --address 10.9.0.1';
const SPEC = '/etc/fettle/conf.d/services.yaml';
const SECOND = `name: gpu2
data_dir: /srv/gpu2
listen: {cluster: "127.0.0.2:7701", api: "127.0.0.2:7700", socket: /srv/gpu2.sock}
cluster: {name: prod, members: [{name: gpu1, address: "10.9.0.1:7701"}]}
tls: {ca: /etc/fettle/tls/ca.pem, cert: /etc/fettle/tls/gpu2.pem, key: /etc/fettle/tls/gpu2.key}
`;

const blocks = (language) => PAGE.filter((one) => one.language === language).map((one) => one.text);
const steps = () => blocks('console').flatMap(commandsIn);

/** The host as the page's reader has it. Of Fettle it has only the package's file. */
async function bootSite(scene) {
  const packed = path.join(scene.folder, 'packed');
  const config = path.join(BIN, '../CPackConfig.cmake');
  const quick = ['-D', 'CPACK_DEBIAN_COMPRESSION_TYPE=none'];
  await runToEnd('cpack', ['--config', config, '-B', packed, ...quick], PACK_MS);
  const deb = fs.readdirSync(packed).find((name) => name.endsWith('.deb'));
  const host = await SystemdHost.boot(scene, (tree) => {
    const copy = (from, to) =>
      fs.cpSync(from, path.join(tree, to), { recursive: true, dereference: true });
    copy(path.join(packed, deb), `srv/${deb}`);
    copy(path.join(ROOT, 'tests/system/trial'), 'opt/trial');
    copy(path.join(__dirname, '../../support/js/inside/pager.js'), 'opt/pager.js');
  });
  await host.run('hostname', 'gpu1');
  await host.run('ip', 'addr', 'add', '10.9.0.1/24', 'dev', 'lo');
  // Without lists and sources apt cannot try the network for recommended packages.
  await host.run('sh', '-c', 'rm -rf /etc/apt/sources.list* /var/lib/apt/lists/*');
  await host.put('/etc/systemd/system/model@.service',
    `[Service]\nExecStart=${process.execPath} /opt/trial/model_server.js --port %i\n`);
  await host.put('/etc/haproxy/haproxy.cfg', blocks('haproxy')[0]);
  await host.run('systemd-run', process.execPath, '/opt/pager.js', '9099', '/run/pages');
  await host.run('systemctl', 'start', ...PORTS.map((port) => `model@${port}`));
  for (const port of PORTS) {
    const patient = ['--retry', '100', '--retry-delay', '1', '--retry-connrefused'];
    await host.run('curl', '-sf', ...patient, `http://127.0.0.1:${port}/health`);
  }
  await host.run('systemctl', 'start', 'haproxy');
  return host;
}

async function followPage(host, sh) {
  const server = () => sh('systemctl show model@8101 -p MainPID --value');
  const before = await server();
  assert.deepStrictEqual([...blocks('sh'), ...blocks('')], [], 'commands belong in console blocks');
  assert.match(steps()[0].command, /^apt install/);
  for (const step of steps()) {
    if (step.answer) await sh('test ! -e /etc/fettle/fettled.yaml');
    await follow(host, step);
  }
  assert.ok(![before, '0\n'].includes(await server()), 'the killed server runs again');
  assert.match(await sh('cat /run/pages'), /test/);
  assert.strictEqual(await sh('stat -c %a /etc/fettle/secrets/oncall_url'), '600\n');
}

async function keepsEdits(host, sh) {
  const state = () => sh('grep -r "" /etc/fettle /etc/haproxy/*.cfg; systemctl show fettled -p MainPID');
  const first = await state();
  await sh(`${SETUP} --yes`);
  assert.strictEqual(await state(), first);

  await sh(`echo '# mine' >>${SPEC}`);
  const edited = await state();
  await assert.rejects(sh(`${SETUP} --yes`), /exit 4.*Pass --replace/s);
  await assert.rejects(sh(`echo y | ${SETUP} --replace`), /exit 2.*Pass --yes/s);
  assert.strictEqual((await type(host, `${SETUP} --replace`, '')).code, 1);
  assert.doesNotMatch(await sh(`${SETUP} --replace --yes --dry-run --output json`), /9099/);
  assert.strictEqual(await state(), edited);

  const { written } = JSON.parse(await sh(`${SETUP} --replace --yes --output json`));
  assert.deepStrictEqual(written, [`${SPEC}.old-1`, SPEC]);
  assert.match(await sh(`cat ${SPEC}.old-1`), /# mine/);
}

async function becomesGroup(host, sh) {
  const ask = async (words) => JSON.parse(await sh(`fettle --output json ${words}`));
  await sh('fettle isolate chat-b');
  assert.match(await sh(GROUP), /cannot reach the loopback address of chat-a, chat-b/);
  assert.strictEqual(await sh('stat -c %a /etc/fettle/tls/*.key'), '600\n600\n');
  assert.match(await sh('fettle why chat-b'), /out of traffic on purpose[^]*An operator took it out/);
  assert.match(await sh('fettle drill report chat-kill'), /passed/);
  await sh('fettle snapshot save /srv/state');
  assert.strictEqual((await ask('snapshot inspect /srv/state')).cluster, 'prod');

  await sh('fettle init tls --member gpu2 --out /etc/fettle/tls');
  await host.put('/srv/gpu2.yaml', SECOND);
  await sh('systemd-run -u gpu2 -p Type=notify fettled --config /srv/gpu2.yaml');
  await sh('fettle member add gpu2 --address 127.0.0.2:7701');
  const { members } = (await ask('status')).cluster;
  assert.deepStrictEqual(members.map((one) => one.address), ['10.9.0.1:7701', '127.0.0.2:7701']);
  assert.deepStrictEqual(JSON.parse(await sh(`${GROUP} --output json`)).written, []);
}

async function foundsWithoutHaproxy(host, sh) {
  await sh('systemctl stop gpu2 fettled haproxy; rm -r /etc/fettle /etc/haproxy');
  await assert.rejects(sh(GROUP), /exit 4.*data of an earlier member/s);
  await sh('rm -r /var/lib/fettle; systemctl disable fettled');
  // On an engine's usual port, as a child of the unit's main process.
  await sh(`systemd-run -u jobs sh -c '${process.execPath} /opt/trial/model_server.js --port 8000; :'`);
  await sh('curl -sf --retry 100 --retry-delay 1 --retry-connrefused http://127.0.0.1:8000/health');
  const { nodes } = JSON.parse(await sh(`${GROUP} --node localhost:8101 --output json`));
  assert.deepStrictEqual(nodes.map((one) => [one.address, one.unit]),
    [['localhost:8101', 'model@8101.service'], ['127.0.0.1:8000', '']]);
  assert.match(await sh('systemctl is-enabled fettled && fettle status --check'), /OK/);
}

/** The first voter moves to other folders, so that this host is free for a second member. */
async function joinsWithOneCommand(host, sh) {
  await assert.rejects(sh('fettle member invite gpu2 --role voter'), /exit 4.*loopback address/s);
  await sh(`echo 'version: 1' >${SPEC} && fettle apply -f ${SPEC} --prune`);
  const invitation = await sh('fettle member invite gpu2 --role voter');
  await sh(`systemctl disable --now fettled && mv /etc/fettle /srv/gpu1 && mv /var/lib/fettle /srv/data &&
    sed -i 's|/etc/fettle|/srv/gpu1|; s|^listen:|data_dir: /srv/data\\n&\\n  socket: /srv/gpu1.sock|' /srv/gpu1/fettled.yaml &&
    systemd-run -u gpu1 -p Type=notify fettled --config /srv/gpu1/fettled.yaml`);
  await sh('curl -sf --retry 30 --retry-delay 1 --cacert /srv/gpu1/tls/ca.pem https://10.9.0.1:7700/readyz');
  assert.match(await sh(`${invitation.trim()} --address 10.9.0.2`),
    /gpu2 has joined prod as voter.*cannot send alerts/s);
  assert.match(await sh('systemctl is-enabled fettled && fettle members'), /gpu1.*\ngpu2/);
}

test('fettle setup behind HAProxy', { timeout: 280000, skip: skipWithoutRoot(__filename) }, (t) =>
  Scene.play(async (scene) => {
    const host = await bootSite(scene);
    const story = (name, play) => t.test(name, () => play(host, (line) => host.run('sh', '-c', line)));
    await story('each command works and prints what the page shows', followPage);
    await story('nothing is replaced without --replace and a yes', keepsEdits);
    await story('the member becomes a group that another one joins', becomesGroup);
    await story('a new host without HAProxy founds a group', foundsWithoutHaproxy);
    await story('the next host joins with one command', joinsWithOneCommand);
  }),
);
