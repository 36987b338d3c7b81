// `fettle rollout start` brings a new version to three nodes under systemd, HAProxy and load, with each strategy. A good
// version reaches every node, and a bad one is rolled back with at most one alert. No request is lost, apart from those
// that a bad version fails itself. HAProxy uses round robin, so that weights apply under a light load.
'use strict';

const assert = require('node:assert');
const path = require('node:path');
const { haproxy } = require('../../support/js/balancers.js');
const { MODEL } = require('../../support/js/engine/model.js');
const { skipWithoutRoot } = require('../../support/js/systemd_host.js');
const { TOKEN_MS, WARM_UP_MS, prepareHost, startTraffic } = require('./common.js');
const { acceptance } = require('./runner.js');

const SET_VERSION = '/usr/local/lib/fettle/set-version';
const ENDS_MS = 900000;
const AFTERWARDS_MS = 5000;
const COUNTED_MS = 90000; // counts are stored once a minute
const CANARY = { name: 'canary', interval: '5s', request: { prompt: 'Recite', max_tokens: 1 }, pass: "text.startsWith('Rivers')" };
const VERSIONS = {
  good: 'a good version reaches every node',
  slower: 'a version that takes 0.4 s longer is rolled back',
  failing: 'a version that fails one request in four is rolled back',
  wrong: 'a version that writes nonsense is rolled back',
};

const cases = Object.fromEntries(Object.entries(VERSIONS).flatMap(([version, title]) =>
  ['rolling', 'blue_green', 'weighted'].map((strategy) => [`${strategy}_${version}`, { title, strategy, version }])));

const optionsOf = ({ strategy, version }) => ({
  command: ({ name, port }) => [process.execPath, path.join(__dirname, 'inside/versioned_engine.js'), name, `${port}`, `${TOKEN_MS}`],
  nodeKeys: ({ name }) => (strategy === 'blue_green' && name !== 'chat-a' ? { role: 'standby' } : {}),
  balancer: haproxy({ shipped: true }),
  service: { engine: 'vllm', model: { id: MODEL }, probes: [CANARY] },
  allow: { exec: [SET_VERSION] },
  files: { [SET_VERSION]: '#!/bin/sh\necho "$1" >"/run/version-$FETTLE_NODE"\n' },
  spec: `rollouts:
  - name: chat-v2
    service: chat
    strategy: ${strategy}
    ${strategy === 'weighted' ? 'steps: [20%, 50%, 100%]' : ''}
    change:
      action: exec.run
      input: {command: [${SET_VERSION}, ${version}]}
      compensate: {action: exec.run, input: {command: [${SET_VERSION}, old]}}
    verify: {for: 15s, warm_up: 5s}
`,
});

async function assertFailuresAreReported(site, { reason, pages, served_by_bad: served }) {
  assert.match(reason, /fail|responds with an error/);
  assert.ok(served > 0, 'the new version served no user');
  assert.strictEqual(pages.length, 1, pages.join('\n'));
  assert.match(pages[0], /^rollout chat-v2: /);
  const { rollouts: [{ changed, left }] } = await site.view('rollout', 'status');
  assert.deepStrictEqual([changed, left], [[], ['chat-a', 'chat-b', 'chat-c']]);
  const { services: [chat] } = await site.until('slo', ({ services }) => services[0].by_requests.lost > 0, COUNTED_MS);
  assert.ok(chat.by_requests.availability < 1, JSON.stringify(chat));
  assert.strictEqual(chat.by_time.availability, 1);
}

async function play(scene, theCase, { figures }) {
  const site = await (await prepareHost(scene, optionsOf(theCase))).start();
  const { users } = await startTraffic(site, { prompt: 'a user asks', text: { pattern: '^Rivers' } });
  await scene.bus.pass(WARM_UP_MS);
  const began = performance.now();
  await site.fettle('rollout', 'start', 'chat-v2', '--no-wait');
  const readRollout = async () => JSON.parse(await site.get('/v1/rollouts')).rollouts[0];
  await site.until(readRollout, (one) => one.state === 'going_back' || one.finished_at, ENDS_MS);
  const decided = performance.now();
  const { state, reason } = await site.until(readRollout, (one) => one.finished_at, ENDS_MS);
  figures.took_ms = Math.round(performance.now() - began);
  await scene.bus.pass(AFTERWARDS_MS);
  await users.finish();

  const isGood = theCase.version === 'good';
  const atBad = users.requests.filter(({ server }) => !isGood && server === theCase.version);
  const lost = users.failed().filter((request) => !atBad.includes(request)).map(({ said }) => said);
  const pages = site.alerts().map(({ text }) => text);
  Object.assign(figures, {
    ended: state, reason, pages, requests: users.requests.length, requests_lost: lost.length, served_by_bad: atBad.length,
    decided_ms: isGood ? null : Math.round(decided - (atBad[0]?.end ?? decided)),
  });
  assert.strictEqual(state, isGood ? 'succeeded' : 'taken_back', reason);
  assert.deepStrictEqual(lost, []);
  // An outage always alerts, and with `blue_green` the new version serves alone for a moment.
  assert.ok(pages.filter((text) => !/^chat (does not serve|responds again)/.test(text)).length <= (isGood ? 0 : 1), pages.join('\n'));
  if (theCase === cases.rolling_failing) await assertFailuresAreReported(site, figures);
}

acceptance('rollout', { cases, play, parallel: 6, skip: skipWithoutRoot(__filename) });
