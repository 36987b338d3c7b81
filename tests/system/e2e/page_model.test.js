// The decisions of the web page, without a browser.
'use strict';

const assert = require('node:assert/strict');
const fs = require('node:fs');
const path = require('node:path');
const { test } = require('node:test');
const { setImmediate: turn } = require('node:timers/promises');

const load = (name) => import(`../../../lib/api/page/${name}.js`);

function fleetOf(first = {}, serving = 1) {
  const node = (name) => ({ name, verdict: 'healthy', gets_traffic: true });
  const nodes = [{ ...node('a'), ...first }, node('b')];
  return { member: 'm1', open_incidents: 0, open_faults: 0, critical: [], incidents: [],
    cluster: { members: [] }, services: [{ name: 'chat', total: 2, serving, nodes }] };
}

test('the member of a `fettle up` is shown as neither a host nor a unit', async () => {
  const [{ h }, { runsAs }] = [await load('dom'), await load('model')];
  const shown = (text) => h('p', text).children[0];
  assert.equal(shown('fettle-up: sent by fettle-up.'), 'This host: sent by this host.');
  assert.equal(shown('fettle-up-chat in /tmp/fettle-up'), 'fettle-up-chat in /tmp/fettle-up');
  assert.equal(runsAs({ unit: 'fettle-up' }), 'a command of fettle up');
});

test('the headline says the worst thing, and is green only if all is well', async () => {
  const { headline, nodesOf } = await load('model');
  const said = (fleet) => headline(fleet, nodesOf(fleet)).join(': ');
  assert.equal(said(fleetOf()), 'good: All 2 nodes are healthy');
  assert.equal(said(fleetOf({ verdict: 'down' }, 0)), 'bad: No node serves chat');
  assert.equal(said(fleetOf({ verdict: 'degraded' })), 'warn: a is degraded');
  const halved = fleetOf({ verdict: 'down' }, 0);
  halved.cluster.members.push({ name: 'gpu2', lost_since: '2027-01-01T00:00:00Z' });
  assert.equal(said(halved), 'bad: Host gpu2 is lost. No node serves chat');
  const failing = fleetOf();
  failing.services[0].outage = '7 of 9 requests failed or stood still within a minute';
  assert.equal(said(failing), 'bad: Most requests to chat fail');
  assert.equal(said(fleetOf({ stale: true })), 'idle: a is without a current verdict');
  assert.equal(said(fleetOf({ gets_traffic: false })), 'busy: a is out of traffic');
  assert.match(said(fleetOf({ gets_traffic: false, role: 'standby' })), /^good/);
  assert.equal(said({ ...fleetOf(), open_incidents: 1, open_faults: 1, critical: ['x'] }), 'bad: 1 open incident');
  assert.equal(said({ ...fleetOf(), services: [] }), 'idle: No services yet');
});

test('the headline of an only engine is its summary, and has no nodes', async () => {
  const { headline, nodesOf } = await load('model');
  const said = (summary, more) => {
    const fleet = { ...fleetOf(), ...more };
    Object.assign(fleet.services[0], { summary }).nodes.pop();
    return headline(fleet, nodesOf(fleet)).join(': ');
  };
  const healthy = { condition: 'healthy', headline: 'chat is healthy' };
  assert.equal(said(healthy), 'good: chat is healthy');
  assert.equal(said({ condition: 'down', headline: 'chat is frozen' }), 'bad: chat is frozen');
  assert.equal(said(healthy, { open_incidents: 1, open_faults: 1 }), 'warn: chat is healthy, but an incident is open');
});

test('a node that is down and still gets traffic is named first', async () => {
  const { impact } = await load('model');
  const down = (name, gets) => ({ name, verdict: 'down', steered: true, gets_traffic: gets });
  assert.equal(impact([down('a', false), down('b', true)]),
    'Still in traffic: b. Out of traffic: a.');
});

test('observe mode is named, with what Fettle would have done', async () => {
  const { observing, wouldHaveBeen } = await load('model');
  const services = [{ name: 'chat', mode: 'observe' }, { name: 'embed', mode: 'enforce' }];
  assert.deepEqual(observing({ services }), ['chat']);
  assert.equal(wouldHaveBeen({ node: 'a', would_have_been: ['isolated', 'restarted'] }),
    'a would have been isolated and restarted.');
  assert.equal(wouldHaveBeen({ node: 'a', would_have_been: [] }), '');
  assert.equal(wouldHaveBeen({ node: '', would_have_been: ['diverted'] }), '', 'its reason says that');
});

test('old data is stale even while the stream is open', async () => {
  const { freshness } = await load('model');
  const state = { fleet: fleetOf(), readAt: 0, streaming: true };
  assert.equal(freshness(state, 10000).word, 'Live');
  assert.equal(freshness(state, 30000).word, 'Stale for 30 s');
  assert.equal(freshness({ ...state, streaming: false }, 0).word, 'Polling');
});

test('a link cannot make the page read another path', async () => {
  const { routeOf, detailPaths } = await load('model');
  const paths = (hash) => detailPaths(fleetOf(), routeOf(hash));
  assert.deepEqual(paths('#/runs/7'), ['runs/7']);
  assert.deepEqual(['#/nodes/..', '#/runs/%2e%2e', '#/kv/key'].flatMap(paths), []);
});

test('long names are asked for in parts that the API reads', async () => {
  const { summaryPaths } = await load('traffic_model');
  const paths = summaryPaths({ route: { view: 'nodes', query: {} }, nodes: Array(25).fill({ name: 'n'.repeat(63) }) });
  assert.deepEqual(paths.map((path) => path.split(',').length), [14, 11]);
});

test('a small loss never reads as 100%', async () => {
  const { percent } = await load('words');
  assert.equal(percent(0.9999999, 3), '99.999%');
  assert.equal(percent(0.29), '29%');
});

/** A Live whose timers fire only when the test says so, and whose stream the test writes. */
async function liveByHand(t) {
  const { Live } = await load('live');
  const timers = new Set();
  const rig = { reads: 0 };
  const stream = new ReadableStream({ start(to) {
    rig.send = (text) => to.enqueue(Buffer.from(text));
  } });
  Object.assign(globalThis, { document: {}, sessionStorage: { getItem: () => null } });
  t.mock.method(performance, 'now', () => 0);
  t.mock.method(globalThis, 'setTimeout', (fire, ms) => [...timers.add({ fire, ms })].at(-1));
  t.mock.method(globalThis, 'clearTimeout', (timer) => timers.delete(timer));
  t.mock.method(globalThis, 'fetch', async (path) => {
    if (path === 'v1/overview') rig.reads += 1;
    return { ok: true, body: stream, json: async () => fleetOf() };
  });
  rig.readsWithin = async (ms) => {
    await turn();
    rig.reads = 0;
    for (const timer of [...timers]) if (timer.ms <= ms && timers.delete(timer)) timer.fire();
    await turn();
    return rig.reads;
  };
  t.mock.method(globalThis, 'setInterval', () => 0); // its pings would keep this process alive
  new Live(() => ({ view: 'members' }), () => {}).wake();
  return rig;
}

test('a thousand events cost one read, after a pause; those of leases cost none', async (t) => {
  const { send, readsWithin } = await liveByHand(t);
  assert.equal(await readsWithin(0), 1);
  send(':\n\ndata: {"kind":"lea');
  send('se.granted"}\n\n');
  assert.equal(await readsWithin(9000), 0);
  send('id: 1.0\ndata: {"kind":"verdict.changed"}\n\n'.repeat(1000));
  assert.equal(await readsWithin(999), 0);
  assert.equal(await readsWithin(1000), 1);
  assert.equal(await readsWithin(9000), 0);
  assert.equal(await readsWithin(10000), 1);
});

test('a GPU shows what is known of it, and never a zero for what is not', async () => {
  const { gpusCard } = await load('gpus');
  const textOf = (part) => (typeof part === 'string' ? part : part.children.map(textOf).join('|'));
  const gpu = { index: 3, host: 'gpu2', uuid: 'GPU-3', name: 'H100', faulty: true };
  assert.equal(gpusCard({ gpus: [], seen_from: 'gpu2' }), null);
  assert.match(textOf(gpusCard({ gpus: [{ ...gpu, temperature: 71 }], seen_from: 'gpu2' })),
    /GPU 3.*Faulty\|–\|–\|71 °C\|–$/);
  const fault = { advice: 'It needs a reboot' };
  assert.match(textOf(gpusCard({ gpus: [gpu], fault, seen_from: 'lb1' })), /web UI of gpu2.*reboot/);
});

test('a timeline folds what repeats, and marks the entries of an earlier fault', async () => {
  const { folded } = await load('model');
  const timeline = [['incident.opened', 'down'], ['blocked', 'busy: one'],
    ['node.admin_changed', 'isolated'], ['blocked', 'busy: two'], ['incident.resolved', 'healthy'],
    ['incident.opened', 'down'], ['blocked', 'busy: three']]
    .map(([what, reason], i) => ({ at: `t${i}`, what, reason }));
  const rows = folded({ timeline });
  assert.deepEqual(rows.map(({ times }) => times), [1, 2, 1, 1, 1, 1]);
  assert.deepEqual([rows[1].at, rows[1].until, rows[1].reason], ['t1', 't3', 'busy: two']);
  assert.deepEqual(rows.map(({ earlier }) => earlier), [true, true, true, true, false, false]);
});

test('the next act names its key, and a node that needs none has no text', async () => {
  const { nextAct } = await load('model');
  const next = { what: 'wait', text: 'Fettle restarts it.', key: 'hang_after' };
  assert.equal(nextAct({ next_act: next }), 'Fettle restarts it. Setting: `hang_after`.');
  assert.equal(nextAct({ next_act: { what: 'nothing', text: '', key: '' } }), '');
  assert.equal(nextAct({ next_act: { what: 'nothing', text: 'It is paused.', key: '' } }), 'It is paused.');
});

test("no sentence of the web UI, the CLI's output or the API's views has a private word", () => {
  const banned = /\b(directors?|told|looks?|heard|well|people)\b/i;
  const found = [];
  let sentences = 0;
  for (const folder of ['lib/api/page', 'lib/api/views', 'cli/client']) {
    const place = path.join(__dirname, '../../..', folder);
    for (const name of fs.readdirSync(place).filter((one) => /\.(js|cc)$/.test(one))) {
      const code = fs.readFileSync(path.join(place, name), 'utf8').replace(/(^|\s)(\/\/|\/\*\*| \* ).*/gm, '');
      const literal = name.endsWith('.js') ? /'[^'\n]*'|`[^`\n]*`/g : /"(?:[^"\\\n]|\\.)*"/g;
      const texts = (code.match(literal) ?? []).map((text) => text.replace(/\$\{[^}]*\}/g, ''))
        .filter((text) => text.includes(' '));
      sentences += texts.length;
      found.push(...texts.filter((text) => banned.test(text)).map((text) => `${name}: ${text}`));
    }
  }
  assert.ok(sentences > 500, `only ${sentences} sentences were read`);
  assert.deepEqual(found, []);
});
