// docs/guide/replicas.md, command by command, on two booted hosts: one with dockerd, one with systemd's
// units. Nothing is edited. Then each host loses its power, under load.
'use strict';

const assert = require('node:assert');
const { test } = require('node:test');
const { ENGINE_PORT, IMAGE } = require('../../support/js/container_runtime.js');
const { Docker } = require('../../support/js/docker_host.js');
const { PORTS, SAME_MODEL, bootGpuHosts, startUnit, untilServing } = require('../../support/js/gpu_hosts.js');
const { ENGINE_OPTIONS, cutEachBox, startPager } = require('../../support/js/power_cuts.js');
const { Scene } = require('../../support/js/scene.js');
const { blocksOf, commandsIn, follow } = require('../../support/js/tutorial_page.js');

const PAGE = blocksOf('docs/guide/replicas.md');
const RECEIVER = 'https://hooks.example/oncall';
const TOKEN = 'fettle_…';
// The cheap model writes 16 tokens. At this pace, streams run at each node when the power goes.
const OPTIONS = [...ENGINE_OPTIONS, '--fault', JSON.stringify({ stall_stream_ms: 120 })];
const DAEMONS = ['fettled', 'fettle-gateway'];

async function bootSite(scene) {
  const [gpu1, gpu2] = await bootGpuHosts(scene, [{ name: 'gpu1', runtime: Docker }, { name: 'gpu2' }], OPTIONS);
  await gpu1.sh('ip route add default dev eth0'); // setup chooses this interface; it leads only to gpu2
  const docker = await Docker.start(gpu1);
  for (const [i, port] of [...PORTS.entries()].reverse()) { // dockerd lists the newest first
    await docker.run('run', '--detach', '--name', `chat-${'ab'[i]}`, '--restart', 'unless-stopped', ...SAME_MODEL,
      '--publish', `${port}:${ENGINE_PORT}`, IMAGE, '--port', String(ENGINE_PORT), ...OPTIONS);
    await startUnit(gpu2, port);
    await untilServing(gpu1, port);
  }
  return { gpu1, gpu2 };
}

/** After a join, the older nodes are stale until the new host has probed them. That is over before a reader has typed. */
const untilProbedByAll = (host) =>
  host.sh(`timeout 10 sh -c 'while fettle status | grep -q "has no current check"; do sleep 0.2; done'`);

/** The reader fills in two things: the URL for alerts, and the token that the first host printed. */
async function followPage(hosts, pager) {
  assert.deepStrictEqual(PAGE.filter((block) => block.language !== 'console'), [], 'the reader edits no file');
  let token = '';
  for (const step of PAGE.flatMap((block) => commandsIn(block.text))) {
    const command = step.command.replace(RECEIVER, pager.url).replace(TOKEN, token);
    if (command === 'fettle status') await untilProbedByAll(hosts.gpu1);
    const output = await follow(hosts[step.host], { ...step, command });
    token = /--token (fettle_\S+)/.exec(output)?.[1] ?? token;
  }
  assert.match(JSON.stringify(await pager.alerts()), /test/);
  const { incidents } = JSON.parse(await hosts.gpu1.sh('fettle incidents --output json'));
  assert.strictEqual(incidents.length, 1, `only the drill is an incident: ${JSON.stringify(incidents)}`);
}

test('the tutorial: two hosts and the gateway', { timeout: 1500000, skip: Docker.skip(__filename) }, (t) =>
  Scene.play(async (scene) => {
    const hosts = await bootSite(scene);
    const pager = await startPager(scene, [hosts.gpu1, hosts.gpu2]);
    let followed = false;
    await t.test('each command works and prints what the page shows', async () => {
      await followPage(hosts, pager);
      followed = true;
    });
    if (process.env.FETTLE_HOLD === (followed ? 'setup' : 'failure')) await hosts.gpu1.hold();
    if (!followed) return;
    await cutEachBox(t, {
      voter: { host: hosts.gpu1, name: 'gpu1', units: ['docker.socket', 'docker.service', ...DAEMONS], scopes: ['docker-*.scope'] },
      agent: { host: hosts.gpu2, name: 'gpu2', units: [...PORTS.map((port) => `vllm@${port}`), ...DAEMONS] },
      port: 8080,
      alerts: pager.alerts,
    });
  }),
);
