// A real llama.cpp or Ollama that responds with status 200 and wrong results is found, and healthy ones are left alone.
// Three members watch three nodes behind HAProxy, with the model of tests/engines/layered_model.js. The fault comes to
// one node, and no other may get an incident or a warning.
//
// Other work on the machine must have a low priority. On saturated cores the depth check finds no room, and a node with
// two threads becomes ten times as slow as its peers, which is a real fault. So the nodes with one thread run at a low
// priority too.
'use strict';

const assert = require('node:assert');
const fs = require('node:fs');
const path = require('node:path');
const { quantise } = require('../../engines/layered_model.js');
const { startMapped } = require('../../engines/mapped_server.js');
const { MODEL, unavailable } = require('../../engines/servers.js');
const { haproxy } = require('../../support/js/balancers.js');
const { runToEnd } = require('../../support/js/processes.js');
const { freePort } = require('../../support/js/scene.js');
const { Site } = require('../../support/js/site.js');
const { NAMES } = require('../../support/js/small_group.js');
const { Relay } = require('./prompt_relay.js');
const { acceptance } = require('./runner.js');

const FAULTY = 'b';
const WITHIN_MS = 60000;
const DEPTH_INTERVAL_S = 900;
const TRIAL_MS = 60000; // one node gets each new check this long before the others
const SETTLE_MS = TRIAL_MS + 30000;
const DEPTH_SETTLE_MS = 3 * TRIAL_MS + 240000; // each observer has seen each node pass the depth check
const STAYS_MS = 45000; // longer than the canary's interval
const BURST = { requests: 9, everyMs: 6000 }; // each node batches three
const POLL_MS = 200;

const DAMAGES = {
  letters: ['weights that write random letters', { letters: true }],
  noise: ['20% noise in the weights', { noise: 0.2 }],
  other_model: ['another model under the same name', { seed: 2 }],
  embeddings: ['50% noise in an embedding model', { embeds: true, noise: 0.5 }],
};

/** The longest come first. */
const FAULTS = {
  healthy_batched: { title: 'batched load and one node in Q4_0 cause no incident', batched: true },
  healthy_threads: { title: 'a node with two threads causes no incident', threads: 2 },
  long_prompts: { title: 'a node that loses the beginning of long prompts leaves', relay: 'long_prompts', expected: 'out' },
  cache_hits: { title: 'a node with a corrupt prefix cache leaves', relay: 'cache_hits', expected: 'out' },
};
for (const [name, [text, damage]] of Object.entries(DAMAGES)) {
  if (name !== 'other_model') FAULTS[`${name}_running`] = { title: `a running node that gets ${text} leaves`, damage, expected: 'out' };
  FAULTS[`${name}_restarted`] = { title: `a restart with ${text} only warns`, damage, restart: true, expected: 'warned' };
  FAULTS[`${name}_enforced`] = { title: `with enforce, a node that restarts with ${text} leaves`, damage, restart: true, agreement: 'enforce', expected: 'out' };
}
const cases = Object.fromEntries(Object.entries(FAULTS).flatMap(([name, fault]) =>
  ['llamacpp', 'ollama'].map((engine) => [`${engine}/${name}`, { ...fault, engine, skip: unavailable(engine) }])));
Object.assign(cases['llamacpp/other_model_restarted'], { before: assertAllAgree, after: acceptNewModel });

/** In another process, because it would stall the relays in this one. @param {object} options of layered_model.js */
function writeModel(file, options) {
  const flags = Object.entries(options).filter(([, value]) => value).map(([key, value]) => (value === true ? `--${key}` : `--${key}=${value}`));
  return runToEnd(process.execPath, [require.resolve('../../engines/layered_model.js'), file, ...flags], WITHIN_MS);
}

const damageWeights = (node, damage) => writeModel(node.weights, { ...damage, 'in-place': true });

async function startNode(scene, name, original, theCase) {
  const { engine, batched, damage: { embeds = false } = {} } = theCase;
  const plain = path.join(scene.folder, `${name}.gguf`);
  await fs.promises.copyFile(original, plain);
  const model = batched && name === FAULTY ? quantise(plain, 'Q4_0') : plain;
  const threads = (name === 'c' && theCase.threads) || 1;
  const port = await freePort();
  const mapped = await startMapped(scene, engine, { name, port, model, embeds, threads, nice: threads === 1 });
  if (!theCase.relay || name !== FAULTY) return { ...mapped, name, port, start() {} };
  const [relay, relayPort] = [new Relay(port), await freePort()];
  scene.atEnd(() => relay.close());
  return { ...mapped, name, port: relayPort, relay, start: () => relay.listen(relayPort) };
}

async function prepareSite(scene, theCase) {
  const { engine, agreement, relay, expected } = theCase;
  const original = path.join(scene.folder, 'original.gguf');
  await writeModel(original, { embeds: theCase.damage?.embeds });
  const nodes = [];
  for (const name of ['a', FAULTY, 'c']) nodes.push(await startNode(scene, name, original, theCase));
  // Long prompts are costly on a CPU, so a site with damaged weights gets no depth check.
  const depth = { interval: `${DEPTH_INTERVAL_S}s`, tokens_per_hour: relay ? 2000000 : 0 };
  // The defaults cannot show these two faults in a test's time. At these engines the depth check waits for ten minutes
  // without users, and an idle node then gets it once a day (docs/guide/canary.md). All other cases keep `yields`.
  const canary = { name: 'canary', depth, ...(relay && { yields: false }) };
  return Site.prepare(scene, {
    nodes, cluster: {}, traffic: { hosts: ['m1'] },
    balancer: haproxy({ edit: (text) => text.replace(/timeout server \S+/, 'timeout server 10m') }),
    service: { engine, model: { id: MODEL }, agreement, probes: expected && [canary] },
  });
}

function startUsers(site, { batched, damage }) {
  const question = damage?.embeds
    ? { path: '/v1/embeddings', body: { model: MODEL, input: 'hi' }, text: { pattern: '"embedding"' } }
    : { model: MODEL, prompt: 'hi', tokens: 16, stream: false };
  const users = site.users({ ...question, everyMs: 2000 }).start();
  const timer = setInterval(() => {
    if (batched && users.running.size < BURST.requests) for (let i = 0; i < BURST.requests; i += 1) users.send();
  }, BURST.everyMs);
  site.scene.atEnd(() => clearInterval(timer));
  return users;
}

const incidentsAt = async (site) => JSON.parse(await site.get('/v1/incidents')).incidents ?? [];
/** A warning is an incident of Fettle's own, whose reason begins with the node. */
const subjectOf = ({ node, reason }) => node || reason.split(':')[0];
const distanceFromPeers = async (site, name) => JSON.parse(await site.get(`/v1/nodes/${name}`)).agreement?.models[0]?.from_peers ?? null;
const doctor = (site) => site.fettle('doctor', '--verbose').catch((error) => error.message);

async function assertAllAgree(site) {
  for (const { name } of site.nodes) await site.until(() => distanceFromPeers(site, name), (distance) => distance !== null);
  assert.match(await site.fettle('nodes', FAULTY), /logprobs +0\.000 +agrees +0\.080/);
  assert.match(await doctor(site), /results of 3 of 3 nodes are known and agree/);
}

/** The warning lasts until `fettle accept`, and the new baseline outlasts the members. */
async function acceptNewModel(site) {
  const warnings = async () => (await incidentsAt(site)).filter((one) => !one.resolved_at && /results differ/.test(one.reason));
  assert.strictEqual((await warnings()).length, 1);
  assert.match((await warnings())[0].reason, /^b: .* baseline by 0\.\d+ and 0\.\d+ .* instead of .*fettle accept b$/s);
  assert.match(await site.fettle('nodes', FAULTY), /Warning: its results differ/);

  await assert.rejects(site.fettle('accept', 'nobody'), /no node or service named nobody/);
  await site.fettle('accept', FAULTY, '--reason', 'a new model');
  assert.deepStrictEqual(await warnings(), []);
  await site.until(() => distanceFromPeers(site, FAULTY), (distance) => distance > 0.4, 3 * TRIAL_MS);
  assert.match(await doctor(site), /results of b .* another model/);
  assert.match(await site.fettle('audit'), /accept b +a new model/);

  await Promise.all(NAMES.map((name) => site.kill(name)));
  await damageWeights(site.node('a'), { noise: 0.2 });
  await site.startFettle();
  assert.deepStrictEqual((await site.until(warnings, (open) => open.length > 0, 3 * TRIAL_MS)).map(subjectOf), ['a']);
}

/** A node that has left is restarted with its fault, as a repair would do, and must stay out. */
async function playFault(site, watch, { damage, restart, relay, expected }, figures) {
  const node = site.node(FAULTY);
  if (restart) await node.server.kill();
  if (relay) node.relay.fault = relay;
  else await damageWeights(node, damage);
  if (restart) await node.server.start();

  const [began, limitMs] = [performance.now(), relay ? DEPTH_INTERVAL_S * 1000 : WITHIN_MS];
  const namesFault = (incident) => subjectOf(incident) === FAULTY && /results differ|recall/.test(incident.reason);
  await site.until(() => incidentsAt(site), (incidents) => incidents.some(namesFault), limitMs);
  figures.found_ms = Math.round(performance.now() - began);
  if (expected === 'warned') {
    await site.bus.pass(STAYS_MS);
    return assert.strictEqual(watch.states.get(FAULTY), 'ready');
  }
  await site.bus.until('it leaves traffic', limitMs - figures.found_ms, () => watch.states.get(FAULTY) !== 'ready');
  const left = performance.now();
  figures.out_ms = Math.round(left - began);
  await node.server.kill();
  await node.server.start();
  await site.bus.pass(STAYS_MS);
  assert.ok(!watch.changeTo(FAULTY, 'ready', left), 'it returned with its fault');
}

async function play(scene, theCase, { figures, minutes }) {
  const { expected, relay, before, after } = theCase;
  const site = await prepareSite(scene, theCase);
  await site.startNodes();
  await site.balancer.start();
  const watch = await site.balancer.watch(POLL_MS);
  const users = startUsers(site, theCase);
  await site.startFettle();
  await site.untilHealthy(2 * WITHIN_MS);
  const settleMs = relay ? DEPTH_SETTLE_MS : SETTLE_MS;
  await scene.bus.pass(expected ? settleMs : minutes * 60000);
  await before?.(site);
  if (expected) await playFault(site, watch, theCase, figures);

  const isHealthy = (name) => !expected || name !== FAULTY;
  assert.deepStrictEqual((await incidentsAt(site)).filter((incident) => isHealthy(subjectOf(incident))), []);
  assert.deepStrictEqual(watch.changes.filter(({ server, state }) => isHealthy(server) && state !== 'ready'), []);
  const distances = await Promise.all(site.nodes.map(({ name }) => distanceFromPeers(site, name)));
  figures.from_peers = Math.max(...distances);
  assert.ok(!distances.includes(null), `a node was not compared with its peers: ${JSON.stringify(distances)}`);
  assert.ok(users.requests.some(({ ok }) => ok), `no user was served: ${users.requests[0].said}`);
  await after?.(site);
}

acceptance('wrong', { cases, play, parallel: 6, numbers: { minutes: [20, 2, 600] } });
