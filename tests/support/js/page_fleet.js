// A fleet for the page: three members and 500 nodes. The eight nodes of `chat` stand behind a real
// HAProxy and are probed often; the others are ports of fettle-soak-target, probed seldom.
'use strict';

const http = require('node:http');
const path = require('node:path');
const { haproxyConfig, startHaproxy } = require('./haproxy.js');
const { untilAnswers } = require('./http.js');
const { freeBlock } = require('./ports.js');
const { Node, startReceiver } = require('./light.js');
const { BIN, READY_MS, freePort } = require('./scene.js');
const { SmallGroup, NAMES } = require('./small_group.js');

const LARGE = { embed: 300, rerank: 160, speech: 32 };
const NO_PORT_PROBE = '{name: port, interval: 24h, affects: none}';

/** Takes a little time for each answer, so that its latency has a shape. */
class BusyNode extends Node {
  start() {
    this.server = http.createServer((_, response) =>
      setTimeout(() => response.end('fine\n'), 20 + 30 * Math.random()));
    return new Promise((resolve) => this.server.listen(this.port, this.host, resolve));
  }
}

const nodeLines = (nodes) => nodes.map(({ name, port }, i) => `      - {name: ${name}, \
address: "127.0.0.1:${port}", host: ${NAMES[i % 3]}, zone: az${(i % 3) + 1}}\n`).join('');

/** A repair that waits for a person, and then for the node. */
const PLAYBOOK = `playbooks:
  - name: replace-sick-node
    mode: approve
    trigger: {verdict: down, services: [chat]}
    steps:
      - {id: tell, action: notify.send, input: {receiver: oncall, text: "under repair"}}
      - {id: back, action: wait.healthy, timeout: 10m}
`;

const telling = (port) => `receivers:
  - {name: oncall, kind: webhook, url: "http://127.0.0.1:${port}/hook"}
route: {receiver: oncall, warn_after: 0s, group_wait: 0s}
`;

async function largeServices(scene) {
  const count = Object.values(LARGE).reduce((a, b) => a + b);
  let port = freeBlock(count);
  scene.processes.start('targets', path.join(BIN, 'fettle-soak-target'),
    ['--first-port', String(port), '--count', String(count)]);
  await untilAnswers(scene.bus, 'the targets answer', READY_MS, { port, path: '/health' });
  return Object.entries(LARGE).map(([name, length]) => `  - name: ${name}
    observers: 1
    slo: {availability: 99.9%, window: 30d}
    probes: [{name: live, interval: 5s, timeout: 30s, rise: 1}, ${NO_PORT_PROBE}]
    nodes:
${nodeLines(Array.from({ length }, (_, i) => ({ name: `${name}-${i + 1}`, port: port++ })))}`);
}

async function startFleet(scene) {
  const chat = [];
  for (const letter of 'abcdefgh') {
    const node = new BusyNode(`chat-${letter}`, await freePort());
    await node.start();
    scene.atEnd(() => node.stop());
    chat.push(node);
  }
  const front = await freePort();
  const haproxy = haproxyConfig(scene.folder, front, chat);
  await startHaproxy(scene.processes, haproxy);
  const program = 'action: exec.run, input: {command: [/usr/bin/true]}';
  const spec = `version: 1
services:
  - name: chat
    max_isolated: 3
    slo: {availability: 99.99%, window: 30d}
    traffic: {kind: haproxy, socket: ${haproxy.socket}, backend: ${haproxy.backend}}
    probes: [{name: live, interval: 500ms, timeout: 30s, fall: 2, rise: 1}, ${NO_PORT_PROBE}]
    nodes:
${nodeLines(chat)}${(await largeServices(scene)).join('')}${PLAYBOOK}rollouts:
  - {name: chat-v2, service: chat, restart: false, change: {${program}, compensate: {${program}}}}
drills:
  - {name: cut-one, service: chat, fault: port.drop}
${telling((await startReceiver(scene)).port)}`;
  const group = await SmallGroup.make(scene, { spec, allow: { m1: [haproxy.socket] },
    exec: ['/usr/bin/true'], zones: { m1: 'az1', m2: 'az2', m3: 'az3' } });
  await group.start(...NAMES);
  return { group, chat, front };
}

module.exports = { startFleet, telling, PLAYBOOK };
