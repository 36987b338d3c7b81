// A service in observe mode, at a real HAProxy.
'use strict';

const assert = require('node:assert');
const { test } = require('node:test');
const { DIVERTING, PATIENT, WEIGHT, startUsers } = require('../../support/js/diversions.js');
const { eventually } = require('../../support/js/eventually.js');
const { Scene } = require('../../support/js/scene.js');
const { Site } = require('../../support/js/site.js');

/** @param {Site} site */
async function hangIsOnlyRecorded(site) {
  site.node('a').setFault('hang');
  await eventually(async () => assert.ok((await site.view('why', 'a')).diversion?.would_since));
  const why = await site.view('why', 'a');
  assert.deepStrictEqual([why.mode, why.diverted, why.diversion.since], ['observe', false, null]);
  assert.match(await site.fettle('why', 'a', '--verbose'), /chat only observes[^]*would be diverted: since/);
  assert.match(await site.fettle('status'), /Fettle only observes[^]*\ba\b.*yes \(would divert\)/);
  const body = await site.get('/metrics');
  assert.match(body, /^fettle_node_diverted\{service="chat",node="a"\} 0$/m);
  assert.match(body, /^fettle_diversions_total\{cause="waiting"\} 0$/m);
  const engine = site.node('a');
  const enough = engine.jobs.length + 4;
  await eventually(() => assert.ok(engine.jobs.length >= enough, 'a still gets requests'));
  assert.strictEqual(await site.balancer.weight('a'), WEIGHT);

  site.node('a').setFault('');
  await eventually(async () =>
    assert.match(await site.fettle('incidents'), /a would have been diverted for .*requests stall there/));
  const { incidents } = await site.view('incidents');
  const id = String(incidents.find((one) => one.would_have_been.includes('diverted')).id);
  assert.match(await site.fettle('incidents', id), /node\.would_divert .* from \S+Z until \S+Z/);
  assert.match(await site.fettle('incidents', id, '--output', 'markdown'), /would have been diverted/);
}

/** @param {Site} site */
async function deathIsOnlyRecorded(site) {
  site.node('b').stop();
  await eventually(async () => assert.match(await site.fettle('incidents'), /chat\/b .*would have been .*isolated/));
  assert.match(await site.fettle('why', 'b', '--verbose'), /would do: builtin-isolate \(observe\)/);
  assert.deepStrictEqual([(await site.balancer.states()).b, await site.balancer.weight('b')], ['ready', WEIGHT]);
}

test('observe mode records a diversion and an isolation, and changes nothing', { timeout: 180000 }, () =>
  Scene.play(async (scene) => {
    const site = await Site.start(scene, { ...DIVERTING, service: { ...PATIENT, mode: 'observe' } });
    await startUsers(site);
    await hangIsOnlyRecorded(site);
    await deathIsOnlyRecorded(site);

    await site.fettle('apply', '-f', site.writeSpec({ service: { mode: undefined } }));
    await eventually(async () => assert.match((await site.balancer.states()).b, /maint|drain/, 'enforce mode isolates b'));
  }));
