// The nodes of a soak and their spec. A target is one process that answers for one or more nodes.
'use strict';

const { freeBlock } = require('../../support/js/ports.js');

/** The only member that may steer HAProxy. */
const STEERS = 'm1';
/** These members are never killed during the run, so their growth can be judged. */
const LASTING = ['m1', 'm2'];
const KILLED = 'm3';
const STEPS = ['first', 'second', 'third'];
const PAIRS = 10;
const STEADY_SHARE = 0.1;

/** `steady` never fails. Each of `flapping` is one node. Each of `pairs` is a whole service. */
function makeTargets(nodes) {
  let port = freeBlock(nodes);
  const target = (name, count) => ({
    name,
    nodes: Array.from({ length: count }, (_, i) => ({
      name: count === 1 ? name : `${name}-${i}`,
      port: port++,
    })),
  });
  const several = (length, name, count) =>
    Array.from({ length }, (_, i) => target(`${name}-${i}`, count));
  const steady = Math.ceil(nodes * STEADY_SHARE);
  return {
    steady: target('steady', steady),
    pairs: several(PAIRS, 'pair', 2),
    flapping: several(nodes - steady - 2 * PAIRS, 'flapping', 1),
  };
}

/**
 * Behind HAProxy every node is needed (`min_healthy`). Otherwise the hold-down of a node would
 * double with each flap, up to 10 minutes, and the load would change during the run.
 */
function serviceText(name, nodes, haproxy) {
  const steered = haproxy && `\
      - {name: traffic, interval: 2s}
    min_healthy: ${nodes.length}
    max_isolated: ${nodes.length}
    traffic: {kind: haproxy, socket: ${haproxy.socket}, backend: ${haproxy.backend}}
`;
  return `  - name: ${name}
    nodes:
${nodes.map((one) => `      - {name: ${one.name}, address: "127.0.0.1:${one.port}"}\n`).join('')}\
    probes:
      - {name: live, interval: 2s, timeout: 10s}
      - {name: port, interval: 1m, timeout: 10s, affects: none}
${steered ?? ''}`;
}

function playbookText(host, program) {
  const step = (id) => `      - {id: ${id}, action: exec.run, on: ${host}, timeout: 10m,
         input: {command: [${program}, ${id}]}}\n`;
  return `  - name: steps-${host}
    mode: enforce
    trigger: {verdict: manual}
    steps:
${STEPS.map(step).join('')}`;
}

function specText({ steady, pairs, flapping }, { haproxy, hook, program }) {
  return `version: 1
services:
${serviceText('steady', steady.nodes)}\
${serviceText('flapping', flapping.flatMap((one) => one.nodes), haproxy)}\
${pairs.map((pair) => serviceText(pair.name, pair.nodes, haproxy)).join('')}\
playbooks:
${LASTING.map((host) => playbookText(host, program)).join('')}\
receivers:
  - {name: oncall, kind: webhook, url: "http://127.0.0.1:${hook}/hook",
     retry: {count: 100, delay: 2s, backoff: 1}}
route: {receiver: oncall}
`;
}

module.exports = { STEERS, LASTING, KILLED, STEPS, makeTargets, specText };
