// A drain that nears its deadline moves the streams that are left, and then ends in time.
'use strict';

const assert = require('node:assert');
const fs = require('node:fs');
const { describe, it } = require('node:test');
const { GatewayHost } = require('../../support/js/gateway_host.js');
const { untilLogged } = require('../../support/js/light.js');
const { TOKENS, textOf } = require('../../support/js/reciting_engine.js');
const { Scene } = require('../../support/js/scene.js');
const { WAIT_MS } = require('../../support/js/scripted_server.js');

const TRUE = fs.realpathSync('/bin/true');
const DEADLINE = '12s';
const USER = 'the user of the endless stream';
const TOKEN_EVERY_MS = 200;

/** `drain` takes out the node `a`, where a stream would never end. `more`: a further file of the spec. */
const story = (title, { timeout = DEADLINE, more = {} }, drain) => it(title, { timeout: 5 * WAIT_MS }, () => Scene.play(async (scene) => {
  const host = await GatewayHost.prepare(scene);
  const { site } = host;
  host.write({ more: { traffic: { kind: 'gateway', listen: site.port, drain_timeout: timeout } } });
  scene.write('conf.d/more.yaml', JSON.stringify({ version: 1, ...more }));
  host.editKeys((text) => `name: gpu1\n${text.replace('allow: {', `allow: {exec: [${TRUE}], `)}`);
  await host.start();
  await host.untilProofEnds();
  await host.untilHealthy();
  const recite = site.servers.a.script;
  let endless;
  site.servers.a.script = (call) => {
    if (!call.body.includes(USER)) return recite(call);
    endless = setInterval(() => {
      host.engines[0].iterations += 1;
      if (!call.closed) call.say(' on');
    }, TOKEN_EVERY_MS);
    return call.role();
  };
  scene.atEnd(() => clearInterval(endless));
  let client;
  while (!endless) {
    client = site.chat({ user: USER });
    await client.sees('"content":"');
  }
  await drain(host);
  await client.ended();
  await client.isAnswer(/^( on)+/.exec(client.content)[0] + textOf(TOKENS.length));
  assert.match(fs.readFileSync(host.fettled.log, 'utf8'), /gateway\.vacate service=chat server=a/);
  await site.counts({ saved: { continued: 1 } });
}));

describe('the deadline of a drain', { concurrency: 3 }, () => {
  story('of `fettle maintain`', {}, (host) => host.fettle('maintain', 'a'));

  const steps = [{ id: 'out', action: 'traffic.isolate' }, { id: 'idle', action: 'wait.idle', timeout: DEADLINE },
    { id: 'back', action: 'traffic.restore' }];
  story("of a playbook's step", { timeout: '1h', more: { playbooks: [{ name: 'work', mode: 'enforce', trigger: { verdict: 'down' }, steps }] } },
    (host) => host.fettle('run', 'work', '--node', 'a'));

  const change = { action: 'exec.run', on: 'gpu1', input: { command: [TRUE] } };
  story('of a rollout', { more: { rollouts: [{ name: 'v2', service: 'chat', restart: false, change }] } }, async (host) => {
    await host.fettle('rollout', 'start', 'v2', '--force', '--no-wait');
    await untilLogged(host.fettled, /step=a-idle value=succeeded/, WAIT_MS);
  });
});
