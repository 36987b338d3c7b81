// Diversions by a standalone member at a real HAProxy.
'use strict';

const assert = require('node:assert');
const { describe, it } = require('node:test');
const { BALANCER } = require('../../support/js/balancers.js');
const { DIVERTING, PATIENT, WEIGHT, diversionEvents, hang, startUsers, untilWeight } = require('../../support/js/diversions.js');
const { eventually } = require('../../support/js/eventually.js');
const { READY_MS, Scene } = require('../../support/js/scene.js');
const { Site } = require('../../support/js/site.js');

const STANDS = 'requests stall there';

const story = (title, body, keys = {}) =>
  it(title, { timeout: 180000 }, () =>
    Scene.play(async (scene) => {
      const site = await Site.start(scene, { ...DIVERTING, service: { ...PATIENT, ...keys } });
      const users = await startUsers(site);
      await body(site, users);
    }));

const divertedMetric = (site, node) => site.metric(`fettle_node_diverted{service="chat",node="${node}"}`);
const kindsOf = async (site, node) => (await diversionEvents(site, node)).map((one) => one.kind);
const apply = (site, spec) => site.fettle('apply', '-f', site.scene.write('conf.d/spec.yaml', spec));

async function recover(site, node, weight = WEIGHT) {
  site.node(node).setFault('');
  await untilWeight(site, node, weight);
}

/** The node hangs, and keeps its weight while far more requests pile up there than a diversion needs. */
async function keepsWeight(site, node, weight = WEIGHT) {
  const engine = site.node(node);
  const enough = engine.jobs.length + 8;
  await eventually(async () => assert.ok(engine.jobs.length >= enough || (await site.balancer.weight(node)) !== weight));
  assert.strictEqual(await site.balancer.weight(node), weight);
}

async function assertShown(site) {
  const why = await eventually(async () => {
    const one = await site.view('why', 'a');
    assert.strictEqual(one.diversion.confirmed_by.length, 1);
    return one;
  });
  const { cause, reason, witness, since, confirmed_by: hosts, blocked_by: blockedBy } = why.diversion;
  assert.deepStrictEqual([cause, reason, hosts, blockedBy], ['waiting', STANDS, [witness], null]);
  assert.ok(Date.parse(since) > 0, since);
  const [service] = (await site.view('status')).services;
  assert.strictEqual(service.diverts, true);
  const { nodes } = await site.view('nodes');
  for (const one of [why, service.nodes[0], nodes[0]]) {
    assert.deepStrictEqual([one.diverted, one.diversion, one.verdict, one.admin],
      [true, why.diversion, 'healthy', 'in_service']);
  }
  assert.deepStrictEqual([nodes[1].diverted, nodes[1].diversion], [false, null]);
  assert.match(await site.fettle('status'), /3 of 3 can serve requests[^]*cause: +a gets no new requests for now/);
  for (const table of ['status', 'nodes']) {
    const rows = (await site.fettle(table)).split('\n').filter((row) => /\sdiverted\s/.test(row));
    assert.match(rows.join('\n'), /^.*\ba\b.*healthy.*diverted.*$/, table);
  }
  const text = await site.fettle('why', 'a', '--verbose');
  assert.match(text, /a of chat: healthy.*, diverted: gets no new requests/);
  assert.match(text, new RegExp(`suspect: +${STANDS}`));
  assert.match(text, /fettle restore a/);
  const events = await diversionEvents(site, 'a');
  assert.deepStrictEqual(events.map((one) => [one.kind, one.value]), [['node.diverted', 'waiting']]);
  assert.deepStrictEqual([await divertedMetric(site, 'a'), await divertedMetric(site, 'b')], [1, 0]);
  assert.strictEqual(await site.metric('fettle_diversions_total{cause="waiting"}'), 1);
  assert.strictEqual(await site.metric('fettle_node_admin{service="chat",node="a",admin="in_service"}'), 1);
}

describe('divert', { concurrency: 2 }, () => {
  story('a hang diverts, every view shows it, and it ends by itself', async (site, users) => {
    await hang(site, 'a');
    const streams = site.node('a').jobs.filter((job) => job.output === 3).length;
    assert.ok(streams >= 2, `${streams} streams run at a`);
    await assertShown(site);
    assert.deepStrictEqual(new Set((await users.next(6, READY_MS)).map((one) => one.server)), new Set(['b', 'c']));

    const from = performance.now();
    await recover(site, 'a');
    await eventually(() => assert.ok(users.started().filter((one) => one.end > from && one.server === 'a').length > streams));
    assert.deepStrictEqual(users.failed(), [], 'no stream was cut');
    assert.deepStrictEqual(await kindsOf(site, 'a'), ['node.diverted', 'node.diversion_ended']);
    assert.strictEqual(await divertedMetric(site, 'a'), 0);
    const why = await site.view('why', 'a');
    assert.deepStrictEqual([why.diverted, why.diversion], [false, null]);
  });

  story('a weight that an operator set before comes back', async (site) => {
    await site.balancer.set('b', 'weight 70');
    await hang(site, 'b');
    await recover(site, 'b', 70);
  });

  story("an operator's `set weight` ends a diversion", async (site) => {
    await hang(site, 'a');
    await eventually(async () => assert.strictEqual((await site.view('why', 'a')).diversion.confirmed_by.length, 1));
    await site.balancer.set('a', 'weight 90');
    await eventually(async () => assert.strictEqual((await site.view('why', 'a')).diverted, false));
    await keepsWeight(site, 'a', 90);
  });

  story('`fettle restore` ends a diversion', async (site) => {
    await hang(site, 'a');
    assert.match(await site.fettle('restore', 'a'), /a gets requests again, and is not diverted for 10m/);
    await untilWeight(site, 'a', WEIGHT);
    await keepsWeight(site, 'a');
    assert.deepStrictEqual(await kindsOf(site, 'a'), ['node.diverted', 'node.diversion_ended']);
  });

  story('a freeze prevents a diversion, until it ends', async (site) => {
    await site.fettle('freeze', '--reason', 'a test');
    site.node('a').setFault('hang');
    await eventually(async () => assert.match(await site.fettle('why', 'a', '--verbose'), /not diverted: .*(frozen|freeze)/));
    await keepsWeight(site, 'a');
    assert.deepStrictEqual(await kindsOf(site, 'a'), []);
    await site.fettle('unfreeze');
    await untilWeight(site, 'a', 0);
  });

  story('`divert: false` prevents a diversion, until it is removed', async (site) => {
    assert.strictEqual((await site.view('status')).services[0].diverts, false);
    site.node('a').setFault('hang');
    await keepsWeight(site, 'a');
    assert.deepStrictEqual(await kindsOf(site, 'a'), []);
    await apply(site, site.spec({ service: { divert: undefined } }));
    await untilWeight(site, 'a', 0);
  }, { divert: false });

  story('after kill -9, `fettle release` gives the weight back', async (site) => {
    await site.balancer.set('a', 'weight 70');
    await hang(site, 'a');
    await site.kill('fettled');
    assert.strictEqual(await site.balancer.weight('a'), 0);
    const { servers } = await site.view('release', '--config', site.files.member);
    assert.deepStrictEqual(servers.map((one) => [one.server, one.result]), [['a', 'released']]);
    assert.strictEqual(await site.balancer.weight('a'), 70);
  });

  story('after kill -9, a new fettled gives the weight back', async (site) => {
    await site.balancer.set('a', 'weight 70');
    await hang(site, 'a');
    await site.kill('fettled');
    site.node('a').setFault('');
    assert.strictEqual(await site.balancer.weight('a'), 0);
    await site.startFettle();
    await untilWeight(site, 'a', 70);
    await eventually(async () => assert.strictEqual((await site.view('why', 'a')).diverted, false));
  });

  story('a restarted HAProxy gets the diversion again', async (site) => {
    await hang(site, 'a');
    await site.kill(BALANCER);
    await site.balancer.start();
    await untilWeight(site, 'a', 0);
    await recover(site, 'a');
  });

  story('a service that leaves the spec gets its weight back', async (site) => {
    await hang(site, 'a');
    await apply(site, 'version: 1\nservices: []\n');
    await untilWeight(site, 'a', WEIGHT);
  });
});
