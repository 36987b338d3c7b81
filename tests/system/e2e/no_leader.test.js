// A group that lost its majority cannot decide anything; whoever is left says so.
'use strict';

const assert = require('node:assert');
const { test } = require('node:test');
const { Scene } = require('../../support/js/scene.js');
const { Site } = require('../../support/js/site.js');
const { CLUSTER } = require('../../support/js/site_options.js');

const AFTER_MS = 60000;
const SLACK_MS = 15000;

for (const restarts of [false, true]) {
  test(`without a leader for a minute the one voter left alerts by itself, and resolves it ${restarts ? 'after its restart' : 'later'}`,
    { timeout: 180000 },
    () =>
      Scene.play(async (scene) => {
        const { group, receiver } = await Site.start(scene, CLUSTER);
        const told = (status) =>
          receiver.deliveries.filter(
            (one) => one.valid && one.status === status && one.id.includes('/no_leader-'),
          );
        const lost = performance.now();
        await group.kill('m2', 'm3');
        await scene.bus.until('the alert', AFTER_MS + SLACK_MS, () => told('firing').length > 0);
        assert.ok(told('firing')[0].at - lost >= AFTER_MS - 1000, 'not before its time');
        assert.match(told('firing')[0].text, /m1 does not reach: m2 m3\..*cluster\.no_leader/);
        assert.deepStrictEqual(told('firing')[0].incidents, []);
        if (restarts) {
          await scene.bus.pass(1000); // it notes the receipt in a file
          await group.kill('m1');
        }
        await group.start('m2', ...(restarts ? ['m1'] : []));
        await scene.bus.until('its end', SLACK_MS, () => told('resolved').length > 0);
        assert.strictEqual(new Set(told('firing').map((one) => one.id)).size, 1);
        assert.strictEqual(told('resolved')[0].id.split('/resolved')[0], told('firing')[0].id.split('/firing')[0]);
      }),
  );
}
