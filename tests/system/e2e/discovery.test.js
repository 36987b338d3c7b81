// A service takes its nodes from a real HAProxy's list, and one with a fixed list names the rest.
'use strict';

const assert = require('node:assert');
const { test } = require('node:test');
const { eventually } = require('../../support/js/eventually.js');
const { haproxyConfig, startHaproxy, haproxyAnswers } = require('../../support/js/haproxy.js');
const { startNodes, serviceYaml, memberFiles, startLightMember } = require('../../support/js/light.js');
const { Scene, freePort } = require('../../support/js/scene.js');
const { untilSays } = require('../../support/js/standalone.js');

const SOON_MS = 30000;

async function start(scene, serviceOf) {
  const nodes = await startNodes(scene, ['chat-a', 'chat-b', 'chat-c']);
  const haproxy = haproxyConfig(scene.folder, await freePort(), nodes.slice(0, 2));
  await startHaproxy(scene.processes, haproxy);
  const traffic = `    traffic: {kind: haproxy, socket: ${haproxy.socket}, backend: ${haproxy.backend}}\n`;
  const files = await memberFiles(scene, `version: 1\nservices:\n${serviceOf(nodes, traffic)}`, [haproxy.socket]);
  await startLightMember(scene, files);
  return { nodes, haproxy, files };
}

const untilHealthy = (files, names) => untilSays(files, SOON_MS, ({ services }) =>
  services[0]?.nodes.map((node) => `${node.name} ${node.verdict}`).join() === names.map((name) => `${name} healthy`).join(), 'status');

test('the nodes follow the servers that an operator adds and deletes', { timeout: 120000 }, () =>
  Scene.play(async (scene) => {
    const { nodes, haproxy, files } = await start(scene, (_, traffic) =>
      `  - name: chat\n    discover: {from: load_balancer}\n    probes: [{name: port, kind: tcp, interval: 100ms}]\n${traffic}`);
    await untilHealthy(files, ['chat-a', 'chat-b']);
    const tell = (line) => haproxyAnswers(haproxy.socket, line);
    await tell(`add server ${haproxy.backend}/chat-c 127.0.0.1:${nodes[2].port}`);
    await tell(`enable server ${haproxy.backend}/chat-c`);
    await untilHealthy(files, ['chat-a', 'chat-b', 'chat-c']);
    await tell(`disable server ${haproxy.backend}/chat-a`);
    await eventually(async () => assert.match(await tell(`del server ${haproxy.backend}/chat-a`), /deleted/));
    await untilHealthy(files, ['chat-b', 'chat-c']);
    await untilSays(files, SOON_MS, (status) => status.open_incidents.length === 0, 'status');
  }));

test('with a fixed list, status names a server that is no node', { timeout: 120000 }, () =>
  Scene.play(async (scene) => {
    const { files } = await start(scene, (nodes, traffic) => serviceYaml('chat', [nodes[0]], traffic));
    await untilSays(files, SOON_MS, ({ notes }) => notes.some((note) => note.includes('HAProxy also lists chat-b')), 'status');
  }));
