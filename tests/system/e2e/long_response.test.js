// Healthy responses that take three minutes are no outage.
'use strict';

const assert = require('node:assert');
const { describe, it } = require('node:test');
const { haproxy, nginx } = require('../../balancers/kinds.js');
const { BalancerSite } = require('../../balancers/site.js');
const { Scene } = require('../../support/js/scene.js');

const TOKENS = 900;
const TOKEN_MS = 200;

describe('responses of 180 s', { concurrency: 4 }, () => {
  for (const [name, kind] of Object.entries({ HAProxy: haproxy, nginx })) {
    for (const count of [1, 6]) {
      it(`${count} behind ${name} alert nobody`, { timeout: 400000 }, () => Scene.play(async (scene) => {
        const site = await BalancerSite.start(scene, { balancer: kind, route: {}, engine: { tokenMs: TOKEN_MS } });
        const began = performance.now();
        const responses = Array.from({ length: count },
          (_, index) => site.client.send({ tokens: TOKENS, stream: index % 2 === 1, timeoutMs: 300000 }).done);
        assert.deepStrictEqual((await Promise.all(responses)).map((one) => one.said).filter(Boolean), []);
        assert.ok(performance.now() - began >= (TOKENS - 1) * TOKEN_MS);
        assert.deepStrictEqual(site.alerts(), []);
      }));
    }
  }
});
