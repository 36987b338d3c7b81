// From one host to two with the package, `fettle setup` and `fettle join`: a first host that stood
// alone, servers that listen only on loopback, and commands that fail halfway or are repeated.
'use strict';

const assert = require('node:assert');
const { test } = require('node:test');
const { eventually } = require('../../support/js/eventually.js');
const { bootGpuHosts, startUnit, untilServing } = require('../../support/js/gpu_hosts.js');
const { Scene } = require('../../support/js/scene.js');
const { skipWithoutRoot } = require('../../support/js/systemd_host.js');
const { type } = require('../../support/js/tutorial_page.js');

const SPEC = '/etc/fettle/conf.d/services.yaml';
const RECEIVER = '--receiver http://127.0.0.1:9099/hook';
const WAIT_MS = 60000;

const nodesOf = async (host) => JSON.parse(await host.sh('fettle nodes --output json')).nodes
  .map(({ name, address }) => `${name} ${address}`).sort();
const filesOf = (host) => host.sh('grep -rs "" /etc/fettle; systemctl show fettled fettle-gateway -p MainPID');

async function proposesGateway({ gpu1 }) {
  for (const yes of ['', '--yes']) assert.match(await gpu1.sh(`fettle setup ${yes} --dry-run`), /gateway, listen: "127.0.0.1:8080"/);
  await assert.rejects(gpu1.sh('fettle setup --yes localhost:8101 localhost:8103'), /exit 4.*8103 does not respond/s);

  await gpu1.sh('systemd-run -u up -p StandardOutput=file:/run/up fettle up --listen :8080 http://0.0.0.0:8101/v1,8102');
  const [command] = await eventually(async () => (await gpu1.sh('cat /run/up')).match(/(?<=sudo )fettle setup .*/) ??
    assert.fail('`fettle up` has printed no command'), WAIT_MS);
  await gpu1.sh('systemctl stop up');
  const { code, output } = await type(gpu1, `${command} ${RECEIVER}`, 'y');
  assert.strictEqual(code, 0, output);
  assert.match(output, /Send the clients of guesslang to http:\/\/gpu1:8080\/v1/);
  assert.match(await gpu1.sh('curl -sf --noproxy "*" http://127.0.0.1:8080/v1/models'), /guesslang/);
}

async function invites(site) {
  const { gpu1 } = site;
  await gpu1.sh(`echo '# mine' >>${SPEC}`);
  const before = await filesOf(gpu1);
  await assert.rejects(gpu1.sh('fettle setup --yes --invite gpu2'), /exit 4.*port 8102 listens only on loopback/s);
  assert.strictEqual(await filesOf(gpu1), before);

  await startUnit(gpu1, 8102);
  site.join = JSON.parse(await gpu1.sh('fettle setup --yes --invite gpu2 --output json')).join;
  assert.match(site.join, /^fettle join 10.77.0.1:7700 --token fettle_\S+ --yes$/);
  await eventually(async () => assert.deepStrictEqual(await nodesOf(gpu1),
    ['guesslang-8101 10.77.0.1:8101', 'guesslang-8102 10.77.0.1:8102']), WAIT_MS);
}

async function refusesLoopback({ gpu2, join }) {
  await assert.rejects(gpu2.sh(join), /exit 4.*Nothing was changed.*port 8101 listens only on loopback/s);
  await startUnit(gpu2, 8101);
  const proposal = await gpu2.sh(`${join} --dry-run`);
  assert.match(proposal, /gpu2-8101 +10.77.0.2:8101.*port 8102 listens only on loopback/s);
  assert.match(proposal, /cannot alert while gpu1 is down. Pass --receiver URL, or copy oncall_url/);
  await gpu2.sh('test ! -e /etc/fettle/fettled.yaml && test ! -e /etc/fettle/tls');
}

async function finishesAfterFailure({ gpu1, gpu2, join }) {
  await gpu1.sh(`cp ${SPEC} /srv/spec && echo '# half an edit' >>${SPEC}`);
  await assert.rejects(gpu2.sh(join), /exit 4.*files on gpu1 are not the spec in force/s);
  await gpu1.sh(`cp /srv/spec /etc/spec && ln -sf /etc/spec ${SPEC}`);
  await assert.rejects(gpu2.sh(join), /exit 4.*fettled on gpu1 may not write to \/etc,/s);
  await gpu1.sh(`rm ${SPEC} && sed 's/^    engine: vllm/&\\n    auth: {type: bearer, secret: key}/' /srv/spec >${SPEC} &&
    echo k >/etc/fettle/secrets/key && fettle apply -f ${SPEC}`);
  await assert.rejects(gpu2.sh(join), /exit 4.*Nothing was changed.*Copy key from/s);
  await gpu2.sh('test ! -e /etc/fettle/tls && mkdir -p /etc/fettle/secrets && echo k >/etc/fettle/secrets/key');

  await gpu2.sh('systemctl mask --runtime fettle-gateway');
  await assert.rejects(gpu2.sh(`${join} ${RECEIVER}`), /masked/);
  await gpu2.sh('test -e /etc/fettle/fettled.yaml && systemctl unmask --runtime fettle-gateway');
  assert.match(await gpu2.sh(`${join} ${RECEIVER}`), /gpu2 has joined, with 1 of its servers/);
  assert.strictEqual(await gpu2.sh('stat -c %a /etc/fettle/secrets/oncall_url'), '600\n');

  const before = [await filesOf(gpu1), await filesOf(gpu2)];
  await gpu2.sh(`${join} ${RECEIVER}`);
  assert.match(await gpu1.sh('fettle setup --yes --invite gpu2'), /gpu2 is a member already, and needs no invitation/);
  assert.deepStrictEqual([await filesOf(gpu1), await filesOf(gpu2)], before);
}

async function addsLaterServer({ gpu1, gpu2, join }) {
  await startUnit(gpu2, 8102);
  await gpu2.sh('chmod 600 /etc/fettle/fettled.yaml');
  await gpu1.sh('fettle token revoke gpu2');
  await assert.rejects(gpu2.sh(join), /not a valid invitation.*--role admin/);
  const token = (await gpu1.sh('fettle token create once --role admin --for 10m')).trim();
  assert.match(await gpu2.sh(join.replace(/fettle_\S+/, token)), /with 2 of its servers/);
  assert.strictEqual(await gpu2.sh('stat -c %a /etc/fettle/fettled.yaml'), '600\n');
}

/** The service has the key `k` by now. */
async function comparesModelsBehindKeys({ gpu2, join }) {
  await gpu2.put('/opt/locked.js', `for (const [port, key, id] of [[8201, 'k', 'guesslang'], [8202, 'k', 'embedder'], [8203, 'other', 'embedder']]) {
    require('http').createServer(({ url, headers }, response) => {
      if (url !== '/v1/models') return response.writeHead(url === '/health' ? 200 : 404).end();
      if (headers.authorization !== 'Bearer ' + key) return response.writeHead(401).end('{"error": "Unauthorized"}');
      response.end(JSON.stringify({ object: 'list', data: [{ id, owned_by: 'vllm' }] }));
    }).listen(port, '0.0.0.0');
  }`);
  await gpu2.sh(`systemd-run -u locked ${process.execPath} /opt/locked.js`);
  await untilServing(gpu2, 8203);
  const proposal = (port) => gpu2.sh(`${join} --dry-run localhost:${port}`);
  assert.match(await proposal(8201), /^guesslang +gpu2-8201/m);
  assert.match(await proposal(8202), /^embedder +gpu2-8202/m);
  assert.match(await proposal(8203), /8203 is left out: its model could not be compared/);
  await gpu2.sh('systemctl stop locked');
}

async function keepsAddition({ gpu1, gpu2 }) {
  await gpu1.sh('systemctl restart fettled');
  assert.match(await gpu1.sh(`cat ${SPEC}`), /hosts: \[gpu1, gpu2\].*# mine/s);
  await assert.rejects(gpu1.sh(`fettle setup --yes --replace ${RECEIVER}`), /exit 4.*does not replace its files/s);
  await eventually(async () => {
    assert.match(await gpu1.sh('fettle status'), /4 of 4 can serve/);
    await gpu1.sh('fettle doctor');
    await gpu2.sh('fettle doctor');
  }, WAIT_MS);
  await gpu1.sh('fettle restart gpu2-8102');
  assert.match(await gpu1.sh('curl -sf --noproxy "*" http://10.77.0.2:8080/v1/models'), /guesslang/);
}

test('a second host', { timeout: 600000, skip: skipWithoutRoot(__filename) }, (t) =>
  Scene.play(async (scene) => {
    const [gpu1, gpu2] = await bootGpuHosts(scene, [{ name: 'gpu1' }, { name: 'gpu2' }]);
    await Promise.all([gpu1, gpu2].map(async (host) => {
      await host.sh('apt-get install -y /srv/fettle_*.deb');
      await startUnit(host, 8101, host === gpu1 ? '0.0.0.0' : '127.0.0.1');
      await startUnit(host, 8102, '127.0.0.1');
    }));
    await gpu1.sh(`systemd-run ${process.execPath} /opt/pager.js 9099 /run/pages`);
    await gpu2.sh(`systemd-run ${process.execPath} /opt/pager.js 9099 /run/pages`);
    const site = { gpu1, gpu2 };
    const story = (name, play) => t.test(name, () => play(site));
    await story('setup proposes the gateway, but not to an old script, and keeps what `fettle up` ran', proposesGateway);
    await story('--invite opens the addresses, or names the server that is on loopback', invites);
    await story('join changes nothing while the other host could reach no server', refusesLoopback);
    await story('the same command finishes a join that failed, and then changes nothing', finishesAfterFailure);
    await story('join compares models by the API key, and leaves out what it cannot compare', comparesModelsBehindKeys);
    await story("an admin's token adds a server after the invitation has ended", addsLaterServer);
    await story("the first host's files keep the addition, and it can be repaired", keepsAddition);
  }),
);
