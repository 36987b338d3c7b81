// Partial faults of a node behind a green /health, and faults of an observer. Three members watch three nodes with
// `engine: vllm` and no probes of the test's own. With round robin, a faulty node keeps its share of the requests until
// Fettle acts. In every case, no healthy node may be called down or isolated. Run it through own_network.sh.
'use strict';

const assert = require('node:assert');
const fs = require('node:fs');
const path = require('node:path');
const { haproxy } = require('../../support/js/balancers.js');
const { engineCommand } = require('../../support/js/engine/engine.js');
const { MODEL, UNFIT } = require('../../support/js/engine/model.js');
const { Events } = require('../../support/js/events.js');
const { runToEnd } = require('../../support/js/processes.js');
const { CLOCK_SHIM } = require('../../support/js/scene.js');
const { Site } = require('../../support/js/site.js');
const { TOKEN_MS, WARM_UP_MS, logAtEnd, setClockAhead, startTraffic } = require('./common.js');
const { acceptance } = require('./runner.js');

const FAULTY = 'chat-b';
const OBSERVER = 'm3';
const NOBODY = 65534;
const AFTERWARDS_MS = 5000;

const setFault = (fault) => ({ node }) => node.setFault(fault);

function delayEveryFifth({ node }) {
  const serve = node.script;
  let count = 0;
  node.script = (call) => (call.request.method === 'POST' && ++count % 5 === 0 ? setTimeout(serve, 2000, call) : serve(call));
}

async function failInBursts({ site, node }) {
  for (let burst = 0; burst < 8; burst += 1) {
    node.setFault('errors');
    await site.bus.pass(800);
    node.setFault('');
    await site.bus.pass(4000);
  }
}

function failOneClient({ users }) {
  const { addresses, mix } = users.options;
  users.options.mix = Array.from({ length: addresses }, (_, i) => (i === 0 ? { prompt: UNFIT } : mix[i % mix.length]));
}

async function starveObserver({ site }, durationMs) {
  for (const end = performance.now() + durationMs; performance.now() < end; await site.bus.pass(100)) {
    site.scene.processes.signal(OBSERVER, 'SIGSTOP');
    await site.bus.pass(700);
    site.scene.processes.signal(OBSERVER, 'SIGCONT');
  }
}

/** A firewall rule can then tell the observer's packets by their user. */
function asNobody({ folder, group }) {
  const data = path.join(folder, 'data', OBSERVER);
  fs.mkdirSync(data, { recursive: true });
  for (const own of [data, group.tls, path.join(group.tls, `${OBSERVER}.key`)]) fs.chownSync(own, NOBODY, NOBODY);
  fs.chmodSync(folder, 0o1777);
  return ['setpriv', '--reuid', String(NOBODY), '--clear-groups', '--pdeathsig', 'keep'];
}

async function cutObserver({ site, node }) {
  await runToEnd('nft', [`table inet cut { chain out { type filter hook output priority 0; meta skuid ${NOBODY} tcp dport ${node.port} drop; }; }`]);
  site.scene.atEnd(() => runToEnd('nft', ['delete table inet cut']));
}

const withOwnClock = (site) => ['env', `LD_PRELOAD=${CLOCK_SHIM}`, `FETTLE_CLOCK_FILE=${site.write('clock', Buffer.alloc(8))}`];

async function jumpClock({ site }) {
  setClockAhead(path.join(site.folder, 'clock'), 3600000);
  await site.bus.pass(15000);
  setClockAhead(path.join(site.folder, 'clock'), 0);
}

// `expected` within `seconds`: the node is down and isolated (out), degraded in traffic (seen), or either (found).
// Without it the node is healthy, and is watched for that long. `wrapper` goes before the observer's command.
const cases = {
  hang_idle: { title: 'an engine that hangs without users leaves', expected: 'out', seconds: 150, idle: true, fault: setFault('hang') },
  recovery: { title: 'a node with errors or another model leaves, and returns when it is healthy', story: playRecovery },
  stop: {
    title: 'a frozen process leaves', expected: 'out', seconds: 60,
    command: (node) => engineCommand({ ...node, tokenMs: TOKEN_MS }),
    fault: ({ site }) => site.scene.processes.signal(FAULTY, 'SIGSTOP'),
  },
  slow: {
    title: 'a node that takes 20 times as long leaves', expected: 'out', seconds: 120, fault: ({ node }) => (node.speed /= 20),
    // Slowness is judged against the node's own baseline, so it must have been seen at its usual speed (the limits in
    // docs/explain/detection.md). Here the first canaries are slow, because all sites start at once.
    warmUpMs: 60000,
  },
  stall: { title: 'a node whose streams stall leaves', expected: 'out', seconds: 120, fault: setFault('stall') },
  truncated: { title: 'a node whose responses break off leaves', expected: 'out', seconds: 60, fault: setFault('truncated') },
  // A trial or a canary may meet a burst by chance.
  error_bursts: { title: 'bursts of errors are found', expected: 'found', seconds: 50, fault: failInBursts },
  fifth_slow: { title: 'a node with one slow response in five is only degraded', expected: 'seen', seconds: 120, fault: delayEveryFifth },
  one_client: { title: 'a client that fails everywhere harms no node', seconds: 40, fault: failOneClient },
  starved_observer: { title: 'a member that gets an eighth of its time harms no node', seconds: 40, fault: starveObserver },
  one_way_cut: { title: 'a member that cannot reach a node does not harm it', seconds: 40, wrapper: asNobody, fault: cutObserver },
  clock_jump: { title: 'a member whose clock jumps by an hour and back harms no node', seconds: 40, wrapper: withOwnClock, fault: jumpClock },
};

async function playFault(parts, theCase, { figures, seconds = theCase.seconds }) {
  const { site: { bus }, users, watch, events } = parts;
  const { expected, idle, fault } = theCase;
  if (idle) await users.finish().then(() => bus.pass(2000));
  const began = performance.now();
  const verdict = (value) => events.first('verdict.changed', { node: FAULTY, value }, began);
  const detection = () => (expected === 'out'
    ? verdict('down') && watch.changeTo(FAULTY, 'maint', began)?.at
    : (verdict('degraded') ?? verdict('down'))?.arrived);
  const watching = expected ? bus.until(`${FAULTY} is ${expected}`, seconds * 1000, detection) : bus.pass(seconds * 1000);
  const [detectedAt = Infinity] = await Promise.all([watching, fault(parts, seconds * 1000)]);
  if (expected) {
    Object.assign(figures, { detected_ms: Math.round(detectedAt - began), by: (verdict('down') ?? verdict('degraded')).reason });
    await bus.pass(AFTERWARDS_MS);
  }
  figures.bad_requests = users.requests.filter(({ at, ok, ended }) => !ok && (ended || expected) && at >= began && at < detectedAt).length;
  const mustStay = (name) => name !== FAULTY || !['out', 'found'].includes(expected);
  assert.deepStrictEqual(events.all.filter(({ kind, value, node }) => kind === 'verdict.changed' && value === 'down' && mustStay(node)), []);
  assert.deepStrictEqual(watch.changes.filter(({ server, state }) => state === 'maint' && mustStay(server)), []);
}

/** `fettle doctor` finds a request of its own in the request log, and misses only a receiver. */
async function assertDoctorSeesRequests(site) {
  const url = `http://127.0.0.1:${site.port}/v1/models`;
  const output = await site.view('doctor', '--through', url).then(() => assert.fail('it passes without a route'), (error) => error.message);
  const { checks } = JSON.parse(output.slice(output.indexOf('\n')));
  const texts = (well) => checks.filter((check) => check.well === well).map((check) => check.text);
  assert.ok(texts(true).includes(`a request to ${url} arrived in the request log`), output);
  assert.deepStrictEqual(texts(false), ['nobody is alerted of faults: the spec has no `route`']);
}

async function playRecovery({ site, users, watch, events }) {
  const leavesAndReturns = async (node, fault, reason) => {
    const began = performance.now();
    site.node(node).setFault(fault);
    await site.bus.until(`${node} leaves traffic`, 40000, () => watch.changeTo(node, 'maint', began));
    assert.match(events.first('verdict.changed', { node, value: 'down' }, began).reason, reason);
    site.node(node).setFault('');
    const cured = performance.now();
    await site.bus.until(`${node} returns`, 90000, () => watch.changeTo(node, 'ready', cured));
  };
  await assertDoctorSeesRequests(site);
  await leavesAndReturns('chat-b', 'errors', /responds with an error/);
  const [counted, failed] = [(await site.incidentOf('chat-b')).lost.failed, users.failed().length];
  assert.ok(counted > 0 && counted <= failed, `${counted} of the ${failed} requests that failed were counted`);
  await leavesAndReturns('chat-c', 'other_model', /serves another model/);
  assert.strictEqual(watch.changeTo('chat-a', 'maint', 0), undefined);
}

async function play(scene, theCase, run) {
  const { command, wrapper, story = playFault, warmUpMs = WARM_UP_MS } = theCase;
  const site = await Site.prepare(scene, {
    command, engine: { tokenMs: TOKEN_MS }, balancer: haproxy({ shipped: true }),
    cluster: {}, traffic: { hosts: ['m1'] }, service: { engine: 'vllm', model: { id: MODEL } },
  });
  if (wrapper) site.group.member(OBSERVER).run = wrapper(site);
  await site.start();
  logAtEnd(scene, 'node.json', () => site.view('nodes', FAULTY));
  const events = new Events(scene.bus);
  scene.atEnd(() => events.close());
  for (const { name, apiPort } of site.group.members) events.follow(name, apiPort);
  const traffic = await startTraffic(site);
  await scene.bus.pass(warmUpMs);
  await story({ site, node: site.node(FAULTY), events, ...traffic }, theCase, run);
}

const skip = !process.env.FETTLE_OWN_NETWORK && 'needs root, and own_network.sh before its command';
acceptance('detect', { cases, play, parallel: 12, skip, numbers: { seconds: [undefined, 1, 7200] } });
