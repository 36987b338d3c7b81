// A cluster's second month, on three booted hosts under load, by the commands of docs/operate. The voter loses its
// power, the survivor repairs a hang and takes over, two hosts join, the leader dies, and hosts move. Every request
// that enters at a living gateway must get its whole text.
'use strict';

const assert = require('node:assert');
const { test } = require('node:test');
const { PORTS, bootGpuHosts, startUnit } = require('../../support/js/gpu_hosts.js');
const { Box, ENGINE_OPTIONS, patiently, startPager, underLoad } = require('../../support/js/power_cuts.js');
const { Scene } = require('../../support/js/scene.js');
const { skipWithoutRoot } = require('../../support/js/systemd_host.js');
const { blocksOf, commandsIn, follow } = require('../../support/js/tutorial_page.js');

const NAMES = ['gpu1', 'gpu2', 'gpu3'];
const UNITS = [...PORTS.map((port) => `vllm@${port}`), 'fettle-gateway', 'fettled'];
const CA_KEY = '/etc/fettle/tls/ca.key';
const NEW_ADDRESS = '10.77.0.13';

/** @typedef {{gpu1: Box, gpu2: Box, gpu3: Box, pager: {url: string, alerts: Function}}} Site */

/** Types a section's commands. The reader fills in the URL for alerts, and the tokens in the order of their printing. */
async function followSection(/** @type {Site} */ site, page, heading) {
  const steps = blocksOf(`docs/operate/${page}.md`, heading).flatMap((block) => commandsIn(block.text));
  assert.notDeepStrictEqual(steps, []);
  const tokens = [];
  let output = '';
  for (const step of steps) {
    const command = step.command.replace('https://hooks.example/oncall', site.pager.url).replace('fettle_…', () => tokens.shift());
    output = await follow(site[step.host].host, { ...step, command });
    tokens.push(...output.match(/(?<=--token )fettle_\S+/g) ?? []);
  }
  return output;
}

const engineOf = (/** @type {Box} */ box) => ({ address: `${box.host.address}:${PORTS[0]}` });

const untilServing = (/** @type {Box} */ box, count) => patiently(async () =>
  assert.strictEqual((await box.ask('status')).services[0].serving, count, await box.host.sh('fettle status')));

/** All nodes serve, no incident is open, and each gateway can continue a stream. */
async function untilHealthy(/** @type {Box[]} */ ...boxes) {
  await untilServing(boxes[0], boxes.length * PORTS.length);
  await patiently(() => boxes[0].host.sh('fettle status --check || { fettle status; false; }'));
  for (const box of boxes) {
    await patiently(async () => assert.match(await box.doctor(), /continues cut streams. It is proven for [^;]*chat/));
  }
}

async function hangIsRepaired(/** @type {Box} */ box) {
  await box.hang(engineOf(box));
  await patiently(async () => assert.ok(await box.answers(engineOf(box)), 'the engine is not restarted'));
}

/** @returns {Promise<Site>} as after the tutorial, with a third host that has only the package */
async function firstDay(scene) {
  const hosts = await bootGpuHosts(scene, NAMES.map((name) => ({ name })), ENGINE_OPTIONS);
  const pager = await startPager(scene, hosts);
  for (const host of hosts) {
    await host.sh('apt-get install -y /srv/fettle_*.deb');
    for (const port of PORTS) await startUnit(host, port);
  }
  const [gpu1, gpu2, gpu3] = hosts.map((host, i) => new Box({ host, name: NAMES[i], units: UNITS }));
  const { join } = await gpu1.ask('setup', '--yes', '--receiver', pager.url, '--invite', 'gpu2', '--listen', ':8080', '--address', gpu1.host.address);
  await gpu2.host.sh(`${join} --receiver ${pager.url}`);
  await untilHealthy(gpu1, gpu2);
  return { gpu1, gpu2, gpu3, pager };
}

async function survivorTakesOver(/** @type {Site} */ site) {
  const { gpu2 } = site;
  await followSection(site, 'recovery', 'Recover from lost quorum');
  await untilServing(gpu2, PORTS.length);
  await gpu2.host.sh(`systemctl kill --signal=KILL vllm@${PORTS[1]}`);
  await patiently(async () => assert.ok(await gpu2.answers({ address: `127.0.0.1:${PORTS[1]}` }), 'the new voter repairs nothing'));
  await untilServing(gpu2, PORTS.length);
}

async function oldVoterJoins(/** @type {Site} */ site) {
  const { gpu1, gpu2, pager } = site;
  await patiently(async () => assert.match(JSON.stringify(await pager.alerts()), /gpu2 has taken over.*member invite gpu1/));
  await followSection(site, 'recovery', 'Bring a host back after a takeover');
  await untilHealthy(gpu2, gpu1);
}

async function renumber(/** @type {Box} */ { host }, address) {
  await host.sh(`ip address del ${host.address}/24 dev eth0; ip address add ${address}/24 dev eth0`);
  host.address = address;
}

/** The operator comes late. The open streams of the agent's gateway to the other host's healthy nodes are cut silently. */
async function agentMoves(/** @type {Site} */ { gpu1, gpu2 }) {
  await renumber(gpu1, '10.77.0.11');
  await untilServing(gpu2, PORTS.length);
  await gpu2.host.sh('fettle member move gpu1 --address 10.77.0.11 --yes');
  await untilHealthy(gpu2, gpu1);
}

async function thirdHostJoins(/** @type {Site} */ site) {
  const { gpu1, gpu2, gpu3 } = site;
  await followSection(site, 'cluster', 'Grow to three voters');
  assert.deepStrictEqual((await gpu1.ask('members')).members.map((one) => one.role), ['voter', 'voter', 'voter']);
  await patiently(async () => assert.match(await gpu1.doctor(), /the CA's key is only on gpu2/));
  await gpu1.host.put(CA_KEY, await gpu2.host.run('cat', CA_KEY));
  await patiently(async () => assert.doesNotMatch(await gpu1.doctor(), /the CA's key|two voters/));
  await untilHealthy(gpu1, gpu2, gpu3);
}

async function leaderDies(/** @type {Site} */ { gpu1, gpu2, gpu3 }) {
  await gpu2.host.sh('fettle member transfer gpu2');
  await gpu2.powerOff(gpu1);
  await hangIsRepaired(gpu3);
  await untilServing(gpu1, 2 * PORTS.length);
}

/** The dead leader is still away, so the cluster has no majority until the command is run. */
async function voterMoves(/** @type {Site} */ site) {
  const { gpu1, gpu2, gpu3 } = site;
  await renumber(gpu3, NEW_ADDRESS);
  const output = await followSection(site, 'cluster', 'Change an address');
  await untilServing(gpu1, 2 * PORTS.length);
  await patiently(() => gpu1.host.sh(`curl -sSf --noproxy '*' --cacert /etc/fettle/tls/ca.pem https://${NEW_ADDRESS}:7700/readyz`));
  await gpu2.powerOn();
  await patiently(() => gpu2.host.sh('fettle members'));
  await gpu2.host.sh(`${/On gpu2, to update its spec files: (.*)/.exec(output)[1]} --yes`);
  await untilHealthy(gpu2, gpu1, gpu3);
  await patiently(async () => assert.doesNotMatch(await gpu2.host.sh('fettle status'), /files differ/));
}

async function liveMonth(t, /** @type {Site} */ site) {
  const { gpu1, gpu2, gpu3 } = site;
  /** A subtest, with users at each of these gateways. A failure ends the story. */
  const chapter = async (title, boxes, play) => {
    let done;
    await t.test(title, (subtest) => (done = boxes.reduce((inner, box) => () => underLoad(box, 8080, engineOf(box), async (load) => {
      await inner();
      subtest.diagnostic(`${load.requests.length} requests at ${box.name}`);
    }), () => play(site))()));
    await done;
  };
  await chapter('the voter loses its power, and the survivor repairs its own hang', [gpu2], async () => {
    await gpu1.powerOff(gpu2);
    await hangIsRepaired(gpu2);
  });
  await chapter('the survivor takes over', [gpu2], async () => {
    await survivorTakesOver(site);
    await gpu1.powerOn();
    await patiently(async () => assert.ok(await gpu1.answers(engineOf(gpu1))));
  });
  await chapter('the old voter says how to join, and joins', [gpu1, gpu2], oldVoterJoins);
  await chapter('an agent moves', [gpu1, gpu2], agentMoves);
  await chapter('a third host joins, and all three vote', [gpu1, gpu2], thirdHostJoins);
  await chapter('the leader dies, and a hang is repaired', [gpu1, gpu3], leaderDies);
  await chapter('a voter moves', [gpu1, gpu3], voterMoves);
}

test('the second month', { timeout: 2400000, skip: skipWithoutRoot(__filename) }, (t) =>
  Scene.play(async (scene) => {
    const site = await firstDay(scene);
    await liveMonth(t, site).catch(async (error) => {
      for (const name of NAMES) console.error(`--- ${name}\n${await site[name].host.journal()}`);
      if (process.env.FETTLE_HOLD === 'failure') await site.gpu2.host.hold();
      throw error;
    });
  }),
);
