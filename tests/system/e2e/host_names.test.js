// Nodes and HAProxy behind host names: a name with an IPv6 and an IPv4 address, and one name for
// several replicas (`server-template`).
'use strict';

const assert = require('node:assert');
const dgram = require('node:dgram');
const { test } = require('node:test');
const { haproxyAnswers, haproxyConfig, startHaproxy } = require('../../support/js/haproxy.js');
const { untilAnswers } = require('../../support/js/http.js');
const { runToEnd } = require('../../support/js/processes.js');
const { READY_MS, Scene, freePort } = require('../../support/js/scene.js');
const { FETTLE, FETTLED, HEALTHY_MS, untilSays } = require('../../support/js/standalone.js');
const light = require('../../support/js/light.js');

const skip = process.getuid() === 0 ? false : 'needs root: it mounts a hosts file of its own';
const WAIT_MS = 20000;

async function untilTrue(what, isSo) {
  const end = performance.now() + WAIT_MS;
  while (!(await isSo().catch(() => false))) {
    assert.ok(performance.now() < end, `never so: ${what}`);
    await new Promise((resolve) => setTimeout(resolve, 100));
  }
}

const statusOf = async (haproxy, server) =>
  (await haproxyAnswers(haproxy.socket, 'show stat'))
    .split('\n')
    .map((line) => line.split(','))
    .find((cells) => cells[1] === server)[17];

test('nodes and an admin socket that listen on one address of their name', { timeout: 120000, skip }, () =>
  Scene.play(async (scene) => {
    const nodes = await light.startNodes(scene, ['chat-a', 'chat-b', 'chat-c']);
    const admin = await freePort();
    const haproxy = haproxyConfig(scene.folder, await freePort(), nodes);
    haproxy.text = haproxy.text.replace('global\n', `global\n  stats socket 127.0.0.1:${admin} level admin\n`);
    await startHaproxy(scene.processes, haproxy);
    const traffic = `    traffic: {kind: haproxy, socket: "127.0.0.1:${admin}", backend: be_chat}\n`;
    const spec = `version: 1\nservices:\n${light.serviceYaml('chat', nodes, traffic)}`
      .replace('probes: [', 'probes: [{name: live, kind: http, interval: 200ms}, ')
      .replaceAll('127.0.0.1', 'both.test');
    const files = await light.memberFiles(scene, spec, [`both.test:${admin}`]);
    const hosts = scene.write('hosts', '::1 both.test\n127.0.0.1 both.test\n');
    const withHosts = ['--mount', 'sh', '-c', 'mount --bind "$0" /etc/hosts && exec "$@"', hosts];
    scene.processes.start('fettled', 'unshare', [...withHosts, FETTLED, '--config', files.member]);
    await untilAnswers(scene.bus, 'fettled is ready', READY_MS, { port: files.api, path: '/readyz' });
    await untilSays(files, HEALTHY_MS, light.everyServiceHealthy, 'status');

    await nodes[0].stop();
    await untilTrue('chat-a is isolated', async () => (await statusOf(haproxy, 'chat-a')) === 'MAINT');
    assert.strictEqual(await statusOf(haproxy, 'chat-b'), 'no check');
  }),
);

/** A name server that gives these IPv4 addresses for every name; its port. */
async function startNameServer(scene, addresses) {
  const server = dgram.createSocket('udp4');
  server.on('message', (query, peer) => {
    const end = query.indexOf(0, 12) + 5;
    const given = query.readUInt16BE(end - 4) === 1 ? addresses : [];
    const header = [query[0], query[1], 0x81, 0x80, 0, 1, 0, given.length, 0, 0, 0, 0];
    const record = (address) => [0xc0, 12, 0, 1, 0, 1, 0, 0, 0, 5, 0, 4, ...address.split('.').map(Number)];
    const response = [...header, ...query.subarray(12, end), ...given.flatMap(record)];
    server.send(Buffer.from(response), peer.port, peer.address);
  });
  await new Promise((resolve) => server.bind(0, '127.0.0.1', resolve));
  scene.atEnd(() => server.close());
  return server.address().port;
}

test('setup gives each slot of a server-template the address that HAProxy reports', { timeout: 120000 }, () =>
  Scene.play(async (scene) => {
    const port = await freePort();
    const hosts = ['127.0.0.11', '127.0.0.12', '127.0.0.13'];
    for (const host of hosts) {
      const node = new light.Node(host, port, host);
      await node.start();
      scene.atEnd(() => node.stop());
    }
    const haproxy = haproxyConfig(scene.folder, await freePort(), []);
    haproxy.text += `  server-template v 4 engines.test:${port} check resolvers dns init-addr none
resolvers dns
  nameserver one 127.0.0.1:${await startNameServer(scene, hosts)}
`;
    await startHaproxy(scene.processes, haproxy);
    let slots = [];
    await untilTrue('HAProxy has three addresses', async () => {
      const state = await haproxyAnswers(haproxy.socket, 'show servers state');
      slots = [...state.matchAll(/ (v\d) (127\S+) /g)];
      return slots.length === hosts.length;
    });

    const options = ['--haproxy-config', haproxy.file, '--backend', haproxy.backend,
      '--container-socket', `${scene.folder}/no-runtime.sock`];
    const proposal = await runToEnd(FETTLE, ['setup', '--dry-run', ...options]);
    for (const [, name, host] of slots) {
      assert.match(proposal, new RegExp(`name: ${name}, address: "?${host}:${port}\\b`));
    }
    assert.match(proposal, /Left out of be_chat: v\d\.\s+HAProxy\s+reports\s+no\s+address/);
  }),
);
