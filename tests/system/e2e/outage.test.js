// An outage is always alerted: all servers hang under streams, or the load balancer dies.
'use strict';

const assert = require('node:assert');
const { describe, it } = require('node:test');
const { edit, haproxy, nginx } = require('../../balancers/kinds.js');
const { BalancerSite } = require('../../balancers/site.js');
const { Scene } = require('../../support/js/scene.js');

const PROMISED_MS = 90000;
const OPTIONS = { timeout: 400000 };
const isCritical = (alert) => alert.status === 'firing' && alert.severity === 'critical';
const untilAlert = (site, what, fits) => site.bus.until(what, PROMISED_MS, () => site.alerts().find(fits));

describe('an outage', { concurrency: 5 }, () => {
  for (const [name, kind] of Object.entries({ HAProxy: haproxy, nginx })) {
    it(`of all servers behind ${name} is alerted, shown, and resolved`, OPTIONS, (t) => Scene.play(async (scene) => {
      const site = await BalancerSite.start(scene, { balancer: kind, route: {} });
      for (const node of site.nodes) node.setFault('hang');
      const began = performance.now();
      site.users({ everyMs: 500, timeoutMs: 20000 }).start();

      const fired = await untilAlert(site, 'a critical alert', isCritical);
      t.diagnostic(`after ${Math.round((fired.at - began) / 1000)} s: ${fired.text}`);
      assert.match(fired.text, /^chat does not serve: \d+ of \d+ requests failed or stood still within a minute/);
      assert.match(await site.fettle('status'), /service chat is down: \d+ of \d+ requests/);
      await assert.rejects(site.fettle('status', '--check'), /exit 2\nCRITICAL: down: chat/);
      await assert.rejects(site.fettle('doctor'), /exit 1\nchat is down: \d+ of \d+ requests/);

      for (const node of site.nodes) node.setFault('');
      await untilAlert(site, 'its end', (one) => one.status === 'resolved');
      assert.strictEqual((await site.view('status')).services[0].outage, '');
    }));

    it(`of ${name} itself is alerted by that name`, OPTIONS, (t) => Scene.play(async (scene) => {
      const site = await BalancerSite.start(scene, { balancer: kind, route: {} });
      await scene.processes.kill('balancer').exit;
      const began = performance.now();
      const fired = await untilAlert(site, 'a critical alert', isCritical);
      t.diagnostic(`after ${Math.round((fired.at - began) / 1000)} s: ${fired.text}`);
      assert.match(fired.text, new RegExp(`${name} is down`));
      assert.match(await site.fettle('status'), /service chat is down/);
      await assert.rejects(site.fettle('status', '--check'), /exit 2\nCRITICAL/);
      await assert.rejects(site.fettle('doctor', '--verbose'), new RegExp(`BAD .*${name} is down`));
    }));
  }

  it('doctor warns of a HAProxy that delays tokens, or hides that clients give up', OPTIONS, () =>
    Scene.play(async (scene) => {
      const site = await BalancerSite.start(scene, { balancer: haproxy });
      const doctor = () => site.fettle('doctor').catch((error) => error.message);
      assert.match(await doctor(), /warn +be_chat: .*`option http-no-delay`[^]*warn .*`option abortonclose`/);
      edit(site.balancer.file, (text) => text.replace('  mode http\n', '$&  option http-no-delay\n  option abortonclose\n'));
      assert.doesNotMatch(await doctor(), /http-no-delay|abortonclose|was not checked/);
    }));
});
