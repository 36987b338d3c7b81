// `fettle slo`, `fettle rollback` and `fettle kv lock`, at real members with light nodes.
// leases.test.js has locks under faults.
'use strict';

const assert = require('node:assert');
const fs = require('node:fs');
const path = require('node:path');
const { test } = require('node:test');
const { eventually } = require('../../support/js/eventually.js');
const { serviceYaml, startNodes } = require('../../support/js/light.js');
const { Scene } = require('../../support/js/scene.js');
const { SmallGroup, NAMES } = require('../../support/js/small_group.js');

const WITHIN_MS = 120000;

/** @type {(nodes: object[]) => string} */
const specOf = (nodes) => `version: 1\nservices:\n${serviceYaml('chat', nodes, '    slo: {availability: 99.9%, window: 30d}\n')}`;

/**
 * @param {string} title
 * @param {string[]} names of the voters
 * @param {(site: object) => Promise<void>} body
 */
function story(title, names, body) {
  test(title, { timeout: 300000 }, () =>
    Scene.play(async (scene) => {
      const nodes = await startNodes(scene, ['a', 'b']);
      const group = await SmallGroup.make(scene, { spec: specOf(nodes), names });
      await group.start(...names);
      await group.untilHealthy(WITHIN_MS);
      const fettle = (...args) => group.fettle('m1', ...args);
      const ask = async (...args) => JSON.parse(await fettle('--output', 'json', ...args));
      await body({ scene, nodes, group, fettle, ask });
    }));
}

story('slo counts an outage of all nodes', ['m1'], async ({ nodes, group, fettle, ask }) => {
  const byTime = async () => (await ask('slo')).services[0].by_time;
  assert.strictEqual((await byTime()).outages, 0);
  for (const node of nodes) await node.stop();
  await group.until('it is down', WITHIN_MS, 'm1', '/v1/status', ({ services }) => services[0].verdict === 'down');
  await eventually(async () => assert.ok((await byTime()).down_ms > 0), WITHIN_MS);
  const { outages, availability } = await byTime();
  assert.strictEqual(outages, 1);
  assert.ok(availability < 1, String(availability));
  assert.match(await fettle('slo'), /^chat .*99\.9%/m);
});

story('rollback applies an earlier revision', NAMES, async ({ scene, nodes, fettle, ask }) => {
  const names = async () => (await ask('status')).services[0].nodes.map(({ name }) => name);
  const { revision } = await ask('status');
  await fettle('apply', '-f', scene.write('less.yaml', specOf(nodes.slice(0, 1))), '--prune');
  assert.deepStrictEqual(await names(), ['a']);
  await fettle('rollback', String(revision));
  assert.deepStrictEqual(await names(), ['a', 'b']);
  assert.strictEqual((await ask('status')).revision, revision + 2);
});

story('a lock has one holder, and is free when its command ends', ['m1'], async ({ scene, fettle }) => {
  const held = path.join(scene.folder, 'held');
  const lock = (script) => fettle('kv', 'lock', 'nightly', '--ttl', '5m', '--wait', '0', '--', 'sh', '-c', script);
  const first = lock(`touch ${held}; while [ -e ${held} ]; do sleep 0.1; done`);
  await eventually(() => fs.accessSync(held), WITHIN_MS);
  await assert.rejects(lock('true'), /exit 4\n/);
  fs.rmSync(held);
  await first;
  await assert.rejects(lock('exit 7'), /exit 7\n/);
});
