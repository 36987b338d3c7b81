// The contract of load balancer kinds, for those that start in milliseconds and share the most code.
'use strict';

const assert = require('node:assert');
const path = require('node:path');
const { describe, it } = require('node:test');
const { contract } = require('../../balancers/contract.js');
const { edit, gateway, nginx } = require('../../balancers/kinds.js');
const { BalancerSite } = require('../../balancers/site.js');
const { eventually } = require('../../support/js/eventually.js');
const { Scene } = require('../../support/js/scene.js');

describe('load balancers', { concurrency: 4 }, () => {
  contract('nginx', nginx);
  contract('file', gateway);

  it('doctor warns of a short timeout at nginx, and fails once `nginx -t` has stopped a change', () =>
    Scene.play(async (scene) => {
      const site = await BalancerSite.start(scene, { balancer: nginx });
      const config = path.join(scene.folder, 'etc/nginx/conf.d/chat.conf');
      edit(config, (text) => text.replace(/proxy_read_timeout [^;]*/, 'proxy_read_timeout 20s'));
      await site.fettle('isolate', site.a.name);
      const doctor = () => site.fettle('doctor').catch((error) => error.message);
      await eventually(async () => assert.match(await doctor(), /chat\.conf:\d+: nginx fails a response/));
      edit(config, (text) => `misspelled;\n${text}`);
      await assert.rejects(site.fettle('restore', site.a.name), { message: /unknown directive "misspelled"/ });
      await eventually(async () => assert.match(await doctor(), /could not isolate[^]*misspelled/));
    }));

  it('the last node in traffic gets requests as soon as it is healthy, despite nginx\'s `fail_timeout`', () =>
    Scene.play(async (scene) => {
      const site = await BalancerSite.start(scene, { balancer: nginx });
      edit(site.balancer.file, (text) => text.replaceAll('fail_timeout=5s', 'fail_timeout=1h'));
      for (const node of [site.b, site.c]) await site.fettle('isolate', node.name, '--force');
      site.a.stop();
      await site.until(`nodes ${site.a.name}`, ({ verdict, admin }) => verdict === 'down' && admin === 'in_service');
      await assert.rejects(site.sample());
      await site.a.start();
      await site.untilReaches('a');
    }));

  it('doctor lists what is not known behind a gateway', () =>
    Scene.play(async (scene) => {
      const site = await BalancerSite.start(scene, { balancer: gateway });
      assert.match(await site.fettle('doctor').catch((error) => error.message), /run at the gateway are not known/);
    }));
});
