// The requests at a node that hangs or dies behind a real HAProxy. No node has a unit.
'use strict';

const assert = require('node:assert');
const { describe, it } = require('node:test');
const { DivertSite } = require('../../support/js/divert_site.js');
const { eventually } = require('../../support/js/eventually.js');
const { Scene } = require('../../support/js/scene.js');

const IMPATIENT = '    hang_after: 2s\n    probes: [{name: canary, kind: inference, interval: 1s, timeout: 2s}]\n';
const PROOF_MS_MAX = 60000;

/** @param {DivertSite} site @param {string} node @returns {Promise<any>} */
async function incidentOf(site, node) {
  const { incidents } = await site.view('incidents');
  const found = incidents.find((/** @type {any} */ one) => one.node === node && one.service === 'chat');
  assert.ok(found, `${node} has no incident`);
  return site.view('incidents', String(found.id));
}

describe('requests at a sick node', { concurrency: 2 }, () => {
  it('end once its hang is proven', { timeout: 180000 }, () => Scene.play(async (scene) => {
    const site = await DivertSite.start(scene, { keys: IMPATIENT });
    site.engines.a.setFault('hang');
    // By round robin, two go to each node.
    const outcomes = Promise.all(Array.from({ length: 6 }, () => site.complete()));
    await eventually(async () => {
      const { timeline } = await incidentOf(site, 'a');
      assert.match(JSON.stringify(timeline), /ended 2 requests that waited at a /);
    }, PROOF_MS_MAX);
    const waited = performance.now();
    assert.strictEqual((await outcomes).filter((one) => !one.whole).length, 2);
    assert.ok(performance.now() - waited < 10000, 'the clients waited for their own timeout');
    assert.ok((await site.complete()).whole);
  }));

  it('are named when it dies', { timeout: 180000 }, () => Scene.play(async (scene) => {
    const site = await DivertSite.start(scene);
    const outcomes = Promise.all(Array.from({ length: 3 }, () => site.complete(300)));
    await eventually(async () => assert.ok([...site.engines.a.running].some((job) => job.made > 50)));
    await site.engines.a.close();
    await eventually(async () => {
      const { evidence } = await incidentOf(site, 'a');
      assert.match(evidence['requests-at-death-1'] ?? '', /^POST \/v1\/completions from 127\.0\.0\.1, size unknown, ran for \w+\n$/);
    });
    await outcomes;
  }));
});
