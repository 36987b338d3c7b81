// `fettle rollout` behind a real HAProxy, with nodes that are servers of this process. The program of the
// change calls the test, which notes what HAProxy does with that node. rollout.test.js adds systemd and restarts.
'use strict';

const assert = require('node:assert');
const { once } = require('node:events');
const fs = require('node:fs');
const http = require('node:http');
const path = require('node:path');
const { describe, it } = require('node:test');
const { eventually } = require('../../support/js/eventually.js');
const { haproxyAnswers, haproxyConfig, startHaproxy } = require('../../support/js/haproxy.js');
const { request } = require('../../support/js/http.js');
const { Scene, freePort } = require('../../support/js/scene.js');
const { SmallGroup } = require('../../support/js/small_group.js');

const WITHIN_MS = 240000;
const OPTIONS = { timeout: 900000 };
const USERS_EVERY_MS = 50;
const NAMES = ['a', 'b', 'c'];

/**
 * @param {Scene} scene
 * @param {http.RequestListener} respond
 * @returns {Promise<number>} its port
 */
async function serve(scene, respond) {
  const port = await freePort();
  const server = http.createServer(respond);
  await once(server.listen(port, '127.0.0.1'), 'listening');
  scene.atEnd(() => {
    server.close();
    server.closeAllConnections();
  });
  return port;
}

/**
 * @param {Scene} scene
 * @param {string} verifyFor
 */
async function startSite(scene, verifyFor) {
  const site = { versions: { a: 'v1', b: 'v1', c: 'v1' }, failing: '', changes: [] };
  const nodes = [];
  for (const name of NAMES) {
    const respond = (_, response) => response.writeHead(site.versions[name] === site.failing ? 500 : 200).end('fine');
    nodes.push({ name, port: await serve(scene, respond) });
  }
  const requestLog = path.join(scene.folder, 'requests.sock');
  const haproxy = haproxyConfig(scene.folder, await freePort(), nodes, { requestLog });
  await startHaproxy(scene.processes, haproxy);
  const ask = () => request({ port: haproxy.port, method: 'POST', path: '/v1/completions', timeoutMs: WITHIN_MS });
  const users = setInterval(() => ask().catch(() => {}), USERS_EVERY_MS); // versions are compared by these
  scene.atEnd(() => clearInterval(users));
  site.serving = async () => {
    const rows = (await haproxyAnswers(haproxy.socket, 'show stat')).split('\n');
    return NAMES.filter((name) => rows.some((row) => row.startsWith(`${haproxy.backend},${name},`) && !row.includes('MAINT')));
  };
  const installer = await serve(scene, async ({ url }, response) => {
    const [, name, version] = url.split('/');
    site.changes.push({ name, version, serving: await site.serving() });
    site.versions[name] = version;
    response.end();
  });
  const program = scene.write('set-version',
    `#!/bin/sh\nexec curl -sf --noproxy '*' "http://127.0.0.1:${installer}/$FETTLE_NODE/$1"\n`);
  fs.chmodSync(program, 0o755);
  const spec = `version: 1
services:
  - name: chat
    probes: [{name: live, interval: 500ms, timeout: 60s, rise: 1}, {name: port, timeout: 60s}]
    traffic: {kind: haproxy, socket: ${haproxy.socket}, backend: ${haproxy.backend}, requests: ${requestLog}}
    nodes:
${nodes.map(({ name, port }) => `      - {name: ${name}, address: "127.0.0.1:${port}", host: m1}\n`).join('')}\
rollouts:
  - name: chat-v2
    service: chat
    restart: false
    change:
      action: exec.run
      input: {command: [${program}, v2]}
      compensate: {action: exec.run, input: {command: [${program}, v1]}}
    verify: {for: ${verifyFor}, warm_up: 0s, latency: 100}
`;
  const group = await SmallGroup.make(scene, { spec, names: ['m1'], allow: { m1: [haproxy.socket] }, exec: [program] });
  await group.start('m1');
  await group.untilHealthy(WITHIN_MS);
  site.fettle = (...args) => group.fettle('m1', ...args);
  site.untilOver = async () =>
    (await group.until('it is over', WITHIN_MS, 'm1', '/v1/rollouts', ({ rollouts }) => rollouts[0].finished_at)).rollouts[0];
  await eventually(() => site.fettle('rollout', 'start', 'chat-v2', '--no-wait')); // once m1 has reported what it allows
  return site;
}

/** @type {(name: string, version: string) => object} The change of a node while only the others serve. */
const changeOf = (name, version) => ({ name, version, serving: NAMES.filter((one) => one !== name) });

describe('a new version', { concurrency: true }, () => {
  it('that is good reaches one node after the other, each out of traffic', OPTIONS, () =>
    Scene.play(async (scene) => {
      const site = await startSite(scene, '1s');
      const { state, reason } = await site.untilOver();
      assert.strictEqual(state, 'succeeded', reason);
      assert.deepStrictEqual(site.changes, NAMES.map((name) => changeOf(name, 'v2')));
      assert.deepStrictEqual(await site.serving(), NAMES);
    }));

  it('that fails in traffic is rolled back, and reaches no other node', OPTIONS, () =>
    Scene.play(async (scene) => {
      const site = await startSite(scene, '1h');
      await eventually(async () => assert.deepStrictEqual([site.versions.a, await site.serving()], ['v2', NAMES]), WITHIN_MS);
      site.failing = 'v2';
      const { state, reason } = await site.untilOver();
      assert.strictEqual(state, 'taken_back', reason);
      assert.deepStrictEqual(site.changes, [changeOf('a', 'v2'), changeOf('a', 'v1')]);
      await eventually(async () => assert.deepStrictEqual(await site.serving(), NAMES), WITHIN_MS);
    }));
});
