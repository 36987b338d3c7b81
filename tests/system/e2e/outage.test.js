// An outage is always alerted: all servers hang under streams, or the load balancer dies.
'use strict';

const assert = require('node:assert');
const { describe, it } = require('node:test');
const { edit, haproxy, nginx } = require('../../balancers/kinds.js');
const { startAlertingSite } = require('../../balancers/outage_site.js');
const { BalancerSite } = require('../../balancers/site.js');
const { Scene } = require('../../support/js/scene.js');

const PROMISED_MS = 90000;
const OPTIONS = { timeout: 400000 };
const isCritical = (alert) => alert.status === 'firing' && alert.severity === 'critical';

describe('an outage', { concurrency: 5 }, () => {
  for (const [name, kind] of Object.entries({ HAProxy: haproxy, nginx })) {
    it(`of all servers behind ${name} is alerted, shown, and resolved`, OPTIONS, (t) => Scene.play(async (scene) => {
      const { site, alert } = await startAlertingSite(scene, kind);
      for (const { engine } of site.nodes) engine.setFault('hang');
      const began = performance.now();
      const users = setInterval(() => site.complete({ timeoutMs: 20000 }), 500);
      scene.atEnd(() => clearInterval(users));

      const fired = await alert('a critical alert', PROMISED_MS, isCritical);
      t.diagnostic(`after ${Math.round((fired.at - began) / 1000)} s: ${fired.text}`);
      assert.match(fired.text, /^chat is down: \d+ of \d+ requests failed or stood still within a minute/);
      assert.match(await site.fettle('status'), /service chat is down: \d+ of \d+ requests/);
      await assert.rejects(site.fettle('status', '--check'), /exit 2\nCRITICAL: down: chat/);
      await assert.rejects(site.fettle('doctor'), /BAD +it is down/);

      for (const { engine } of site.nodes) engine.setFault('');
      await alert('its end', PROMISED_MS, (one) => one.status === 'resolved');
      assert.strictEqual((await site.view('status')).services[0].outage, '');
    }));

    it(`of ${name} itself is alerted by that name`, OPTIONS, (t) => Scene.play(async (scene) => {
      const { site, alert } = await startAlertingSite(scene, kind);
      await scene.processes.kill('balancer').exit;
      const began = performance.now();
      const fired = await alert('a critical alert', PROMISED_MS, isCritical);
      t.diagnostic(`after ${Math.round((fired.at - began) / 1000)} s: ${fired.text}`);
      assert.match(fired.text, new RegExp(`${name} is down`));
      assert.match(await site.fettle('status'), /service chat is down/);
      await assert.rejects(site.fettle('status', '--check'), /exit 2\nCRITICAL/);
      await assert.rejects(site.fettle('doctor'), new RegExp(`BAD .*${name} is down`));
    }));
  }

  it('doctor warns of a HAProxy that delays tokens, or hides that clients give up', OPTIONS, () =>
    Scene.play(async (scene) => {
      const site = await BalancerSite.start(scene, haproxy);
      const doctor = () => site.fettle('doctor').catch((error) => error.message);
      assert.match(await doctor(), /warn +be_chat: .*`option http-no-delay`[^]*warn .*`option abortonclose`/);
      edit(site.kind.file, (text) => text.replace('  mode http\n', '$&  option http-no-delay\n  option abortonclose\n'));
      assert.doesNotMatch(await doctor(), /http-no-delay|abortonclose|was not checked/);
    }));
});
