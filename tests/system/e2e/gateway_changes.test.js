// Behind the gateway, ordinary changes open no incident, and its own downtime counts against availability.
'use strict';

const assert = require('node:assert');
const { describe, it } = require('node:test');
const { setTimeout: sleep } = require('node:timers/promises');
const { MODEL } = require('../../support/js/api.js');
const { eventually } = require('../../support/js/eventually.js');
const { GatewayHost } = require('../../support/js/gateway_host.js');
const { Scene } = require('../../support/js/scene.js');
const { WAIT_MS } = require('../../support/js/scripted_server.js');
const { ask } = require('../../support/js/standalone.js');

/** Longer than the shortest gap that counts as a downtime. */
const AWAY_MS = 3000;

const story = (title, body) =>
  it(title, { timeout: 5 * WAIT_MS }, () => Scene.play(async (scene) => body(await GatewayHost.prepare(scene))));

const incidents = async (host) => (await ask(host.files, 'incidents')).incidents.map(({ reason }) => reason);
const byTime = async (host) => (await ask(host.files, 'slo')).services[0].by_time;

function rename(server, id) {
  const { script } = server;
  const list = { object: 'list', data: [{ id, object: 'model', owned_by: 'vllm' }] };
  server.script = (call) => (call.request.url === '/v1/models' ? call.respond(200, list) : script(call));
}

function untilListed(host, ids) {
  return eventually(async () => {
    const { data } = await (await fetch(`http://127.0.0.1:${host.site.port}/v1/models`)).json();
    assert.deepStrictEqual(data.map(({ id }) => id).sort(), ids.sort());
  }, WAIT_MS);
}

/** Two canaries later, a wrong model would be a fault. */
async function untilAskedFor(server, model) {
  const { script } = server;
  let asked = 0;
  server.script = (call) => {
    if (call.request.method === 'POST' && call.json.model === model) asked++;
    return script(call);
  };
  await eventually(async () => assert.ok(asked >= 6), WAIT_MS);
}

describe('changes behind the gateway', { concurrency: 3 }, () => {
  story('a new node and a new address open no incident', async (host) => {
    await host.start();
    await host.untilHealthy();
    host.change({ nodes: 'abc' });
    await host.untilStates('a:ready b:ready c:ready');
    await host.untilHealthy();
    const { a, c } = host.site.servers;
    host.change({ more: { nodes: [{ name: 'a', address: `127.0.0.1:${c.port}` }, { name: 'b', address: `127.0.0.1:${a.port}` }] } });
    await host.untilStates('a:ready b:ready');
    await host.untilHealthy();
    assert.deepStrictEqual(await incidents(host), []);
  });

  story('a model is renamed one node at a time', async (host) => {
    host.write({ more: { model: { id: MODEL } } });
    await host.start();
    await host.untilHealthy();
    const { a, b } = host.site.servers;
    host.change({ more: { model: { id: 'renamed', previous: MODEL } } });
    await host.untilDoctorSays(/Remove `model\.previous`/);
    rename(a, 'renamed');
    await untilListed(host, [MODEL, 'renamed']);
    await Promise.all([untilAskedFor(a, 'renamed'), untilAskedFor(b, MODEL)]);
    rename(b, 'renamed');
    await untilListed(host, ['renamed']);
    await host.untilHealthy();
    assert.deepStrictEqual(await incidents(host), []);
  });

  story('a reboot counts as downtime, and an upgrade while fettled is away does not', async (host) => {
    const { processes } = host.scene;
    const comesBack = async () => {
      await host.startFettled();
      await host.untilDoctorSays(/its nodes could be taken out of traffic now/);
    };
    await host.start();
    await host.untilHealthy();
    await processes.kill('fettled').exit;
    await sleep(AWAY_MS);
    const before = (await host.site.identity()).process;
    processes.signal('gateway', 'SIGHUP');
    await eventually(async () => assert.notStrictEqual((await host.site.identity()).process, before));
    await comesBack();
    assert.strictEqual((await byTime(host)).down_ms, 0);

    await Promise.all(['fettled', 'gateway'].map((name) => processes.kill(name).exit));
    await sleep(AWAY_MS);
    await host.site.start();
    await comesBack();
    await eventually(async () => assert.ok((await byTime(host)).gateway_down_ms >= AWAY_MS), WAIT_MS);
    assert.strictEqual((await byTime(host)).outages, 1);
    assert.match(await host.fettle('slo'), /chat had no gateway for/);
  });
});
