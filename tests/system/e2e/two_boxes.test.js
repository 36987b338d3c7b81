// A voter and an agent, each under a real systemd with a gateway and its own model servers.
'use strict';

const assert = require('node:assert');
const fs = require('node:fs');
const path = require('node:path');
const { test } = require('node:test');
const { eventually } = require('../../support/js/eventually.js');
const { ENGINE_OPTIONS, TwoBoxes, cutEachBox, patiently, startPager, untilServed } = require('../../support/js/power_cuts.js');
const { runToEnd } = require('../../support/js/processes.js');
const { FETTLE, ROOT, Scene } = require('../../support/js/scene.js');
const { SystemdHost, install, skipWithoutRoot } = require('../../support/js/systemd_host.js');

const OPTIONS = { timeout: 900000, skip: skipWithoutRoot(__filename) };
const NAMES = ['gpu1', 'gpu2'];
const PORTS = [8000, 8001];
const ENGINES = PORTS.map((port) => `model@${port}.service`);
const UNITS = [...ENGINES, 'fettle-gateway.service', 'fettled.service'];

const ENGINE_UNIT = `[Service]
ExecStart=${process.execPath} --require /engine/cheap_model.js /engine/model_server.js --port %i ${ENGINE_OPTIONS.map((word) => `'${word}'`).join(' ')}
`;

const memberFile = (name, voter) => `name: ${name}
cluster:
  name: site
  role: ${name === 'gpu1' ? 'voter' : 'agent'}
  members: [{name: gpu1, address: "${voter}:7701"}]
${name === 'gpu1' ? `listen: {cluster: "${voter}:7701"}\nspec: [/etc/fettle/chat.json]` : ''}
tls: {ca: /etc/fettle/tls/ca.pem, cert: /etc/fettle/tls/${name}.pem, key: /etc/fettle/tls/${name}.key}
allow: {gateway: ["0.0.0.0:8080"], units: ["model@*.service"]}
`;

const specFile = (hosts) => JSON.stringify({
  version: 1,
  services: [{
    name: 'chat',
    engine: 'vllm',
    auth: { type: 'bearer', secret: 'key' },
    nodes: NAMES.flatMap((host, i) => PORTS.map((port) =>
      ({ name: `${host}-${port}`, address: `${hosts[i].address}:${port}`, host, unit: `model@${port}.service` }))),
    traffic: { kind: 'gateway', listen: '0.0.0.0:8080', hosts: NAMES },
  }],
  receivers: [{ name: 'oncall', kind: 'webhook', url_secret: 'hook' }],
  route: { receiver: 'oncall' },
});

/** Only the voter has the secrets, until `copySecret()`. */
async function startSite(scene) {
  const tls = path.join(scene.folder, 'tls');
  await runToEnd(FETTLE, ['init', 'tls', '--cluster', 'site', '--member', 'gpu1', '--agent', 'gpu2', '--out', tls]);
  const furnish = async (tree) => {
    await install(tree, '/usr');
    fs.cpSync(tls, path.join(tree, 'etc/fettle/tls'), { recursive: true });
    fs.mkdirSync(path.join(tree, 'etc/fettle/secrets'));
    fs.cpSync(path.join(ROOT, 'tests/system/trial'), path.join(tree, 'engine'), { recursive: true });
    fs.copyFileSync(path.join(ROOT, 'tests/support/js/inside/cheap_model.js'), path.join(tree, 'engine/cheap_model.js'));
    fs.writeFileSync(path.join(tree, 'usr/lib/systemd/system/model@.service'), ENGINE_UNIT);
  };
  const hosts = [await SystemdHost.boot(scene, furnish), await SystemdHost.boot(scene, furnish)];
  await SystemdHost.connect(hosts);
  const { url, alerts } = await startPager(scene, hosts);
  await hosts[0].put('/etc/fettle/chat.json', specFile(hosts));
  await hosts[0].put('/etc/fettle/secrets/hook', url);
  await hosts[0].put('/etc/fettle/secrets/key', 'any');
  for (const [i, host] of hosts.entries()) {
    await host.put('/etc/fettle/fettled.yaml', memberFile(NAMES[i], hosts[0].address));
    await host.run('systemd-sysusers');
    await host.run('systemctl', 'start', ...UNITS);
  }
  const copySecret = async () => {
    await hosts[1].put('/etc/fettle/secrets/hook', url);
    await hosts[1].put('/etc/fettle/secrets/key', 'any');
    await hosts[1].run('systemctl', 'reload', 'fettled');
  };
  const [voter, agent] = hosts.map((host, i) => ({ host, name: NAMES[i], units: UNITS }));
  return { voter, agent, port: 8080, alerts, timed: false, copySecret };
}

/** A failure shows the journals. */
const play = (body) => Scene.play(async (scene) => {
  const site = await startSite(scene);
  await body(site).catch(async (error) => {
    for (const { name, host } of [site.voter, site.agent]) console.error(`--- ${name}\n${await host.journal()}`);
    throw error;
  });
});

test("an agent's operator drains its own nodes; without the voter it serves by an isolated one, alerts, and restarts it", OPTIONS, () =>
  play(async (site) => {
    const boxes = new TwoBoxes(site);
    const { voter, agent } = boxes;
    const fettle = (...words) => agent.host.run('fettle', ...words);
    const nodeNamed = (name) => voter.ask('nodes', name);

    await patiently(() => assert.rejects(fettle('doctor'), /exit 1.*gpu2\s+could\s+not\s+alert.*\/etc\/fettle\/secrets\/hook/s));
    await patiently(async () => assert.match(await voter.doctor(), /no secret named key .* on gpu2/));
    await site.copySecret();
    await boxes.untilWell();
    await eventually(() => fettle('doctor'));
    const untilAlert = await boxes.listen();
    await fettle('alert', 'test', 'oncall');
    await untilAlert('firing', /Fettle on gpu2 reaches you/);

    for (const verb of ['drain', 'maintain']) {
      await assert.rejects(fettle(verb, 'gpu1-8000'), /gpu1-8000 runs on gpu1.*Ask a voter/);
      await fettle(verb, 'gpu2-8000');
      assert.notStrictEqual((await nodeNamed('gpu2-8000')).admin, 'in_service');
      await fettle('restore', 'gpu2-8000');
      await boxes.untilWell();
    }

    await agent.host.run('systemctl', 'stop', ENGINES[0]);
    await patiently(async () => assert.strictEqual((await nodeNamed('gpu2-8000')).admin, 'isolated'));
    await boxes.underLoad(agent, async (load) => {
      await voter.powerOff(agent);
      await agent.host.run('systemctl', 'start', ENGINES[0]);
      await agent.host.run('systemctl', 'stop', ENGINES[1]);
      await untilServed(load);
      await agent.host.run('systemctl', 'restart', 'fettled', 'fettle-gateway');
      const { text } = await untilAlert('firing', /gpu2 has reached no leader/);
      assert.match(text, /goes on with 1 of 4 nodes of chat.*gpu2-8001 does not serve.*stopped by an operator.*start gpu1/);
      await untilServed(load);
      await assert.rejects(fettle('status'), /exit 3.*gpu1-8000 .* down/s);
      assert.match(await agent.doctor(), /exit 3.*gpu2 has had no leader.*gpu2-8001: stopped by an operator/);
      assert.doesNotMatch(await agent.doctor(), /two voters|no `route`|could be taken out|Nobody is served/);
      await agent.host.run('systemctl', 'start', ENGINES[1]);
      const [crashed, other] = boxes.nodesOn(agent);
      await patiently(async () => assert.ok(await agent.answers(other)));
      assert.match(await fettle('freeze'), /only to restarts on gpu2/);
      await agent.host.run('systemctl', 'kill', '--signal=KILL', ENGINES[0]);
      await patiently(async () => assert.match(await agent.doctor(), /when the freeze ends/));
      await fettle('unfreeze');
      await patiently(async () => assert.ok(await agent.answers(crashed), 'it is not restarted'));
      await voter.powerOn();
      await untilAlert('resolved', /gpu2 has a leader again/);
      await untilAlert('firing', /gpu2 had no leader, and restarted gpu2-8000 at/);
      await boxes.untilWell();
    });
  }));

test('each box loses its power in turn', OPTIONS, (t) =>
  play(async (site) => {
    await site.copySecret();
    await cutEachBox(t, site);
  }));
