// The nemesis' own parts: its faults do what they say and are undone, what an answer proves is told
// apart, and a run in which clients read stale values is found out.
'use strict';

const assert = require('node:assert');
const fs = require('node:fs');
const http = require('node:http');
const path = require('node:path');
const { execFile } = require('node:child_process');
const { test } = require('node:test');
const { runToEnd } = require('../../support/js/processes.js');
const { CLOCK_SHIM, Scene } = require('../../support/js/scene.js');
const { Terms } = require('./candidates.js');
const { judge, requestOf } = require('./clients.js');
const { KINDS, makeFault } = require('./faults.js');
const { Keys } = require('./history.js');
const { Rng } = require('./rng.js');
const { Mismatches, Orders, Traffic } = require('./traffic.js');
const { Changes, Watchers } = require('./watchers.js');

const NETNS = path.join(__dirname, '../../support/netns.sh');
const NEMESIS = path.join(__dirname, 'nemesis.sh');
const PACKETS = 200;
const PORT = 9000;
const HEARD_MS = 10000;
const STALE_MINUTES = '0.6';
const RUN_MS = 150000;
const skip = process.getuid() === 0 ? false : 'needs root: it makes network namespaces';

/** Says its name for each packet that it hears, `end` and how many after a packet that says so. */
const EAR = `const s = require('dgram').createSocket('udp4');
let heard = 0;
s.on('message', (m) => {
  if (String(m).trim() !== 'end') { heard += 1; return; }
  console.log('heard ' + heard); heard = 0;
});
s.bind(${PORT}, () => console.log('listens'));`;

/** Stays connected to the other host, and says so each time that it was connected anew. */
const caller = (other) => `const net = require('net');
net.createServer((one) => one.on('error', () => {})).listen(${PORT});
const call = () => net.connect(${PORT}, '10.77.0.${other}', () => console.log('connected'))
  .on('error', () => {})
  .on('close', () => setTimeout(call, 20));
call();`;

async function until(what, look) {
  const end = performance.now() + HEARD_MS;
  while (!look()) {
    assert.ok(performance.now() < end, what);
    await new Promise((resolve) => setTimeout(resolve, 20));
  }
}

/** Two hosts round a switch: `start(i, script)` runs one there, `said(i, word)` finds in its log. */
async function twoHosts(scene) {
  const net = `parts${process.pid}`;
  scene.atEnd(() => runToEnd(NETNS, ['down', net]));
  await runToEnd(NETNS, ['up', net, '2']);
  const inHost = (i) => ['netns', 'exec', `${net}-${i}`];
  const start = (i, script) =>
    scene.processes.start(`host-${i}`, 'ip', [...inHost(i), process.execPath, '-e', script]);
  const said = (i, word) =>
    fs.readFileSync(scene.processes.started.get(`host-${i}`).log, 'utf8').match(word) ?? [];
  const netns = (verb, ...args) => runToEnd(NETNS, [verb, net, ...args]);
  return { netns, inHost, start, said };
}

/** Two that listen; `sent(from, to)` is how many of PACKETS arrive. */
async function twoEars(scene) {
  const { netns, inHost, start, said } = await twoHosts(scene);
  await netns('lossy');
  for (const i of [1, 2]) {
    start(i, EAR);
    await until(`ear ${i}`, () => said(i, /listens/g).length > 0);
  }
  const sent = async (from, to) => {
    const heard = () => said(to, /heard \d+/g);
    const before = heard().length;
    const send = (text, times) => runToEnd('ip', [
      ...inHost(from), 'bash', '-c',
      `for i in $(seq ${times}); do echo ${text} > /dev/udp/10.77.0.${to}/${PORT}; done`,
    ]);
    await send('x', PACKETS);
    await netns('pass'); // the end must arrive
    await send('end', 1);
    await until('the end of the packets', () => heard().length > before);
    return Number(heard().at(-1).split(' ')[1]);
  };
  return { netns, sent };
}

test('the switch loses what it is told to, one way, and passes on again', { timeout: 60000, skip }, () =>
  Scene.play(async (scene) => {
    const { netns, sent } = await twoEars(scene);
    assert.strictEqual(await sent(1, 2), PACKETS);
    await netns('lose', '100', '1:2');
    assert.strictEqual(await sent(1, 2), 0);
    await netns('lose', '100', '1:2');
    assert.strictEqual(await sent(2, 1), PACKETS);
    await netns('lose', '50', '1:2', '2:1');
    const half = await sent(2, 1);
    assert.ok(half > PACKETS * 0.2 && half < PACKETS * 0.8, `${half} of ${PACKETS}`);
    assert.strictEqual(await sent(2, 1), PACKETS);
  }),
);

test('a reset breaks the connection of one direction only', { timeout: 60000, skip }, () =>
  Scene.play(async (scene) => {
    const { netns, start, said } = await twoHosts(scene);
    const connected = () => [1, 2].map((i) => said(i, /connected/g).length);
    for (const i of [1, 2]) start(i, caller(3 - i));
    await until('both are connected', () => connected().join() === '1,1');
    const broken = await netns('reset', '1', '2', String(PORT));
    assert.strictEqual(broken.trim().split('\n').length, 1, broken);
    await until('the first is connected again', () => connected()[0] === 2);
    assert.deepStrictEqual(connected(), [2, 1]);
  }),
);

test('the clock shim moves the wall clock of a running process, and no other clock', () =>
  Scene.play(async (scene) => {
    const file = scene.write('clock', Buffer.alloc(8));
    const env = [`LD_PRELOAD=${CLOCK_SHIM}`, `FETTLE_CLOCK_FILE=${file}`];
    const program = `const at = () => Date.now() - performance.now();
      const before = at();
      const bytes = Buffer.alloc(8);
      bytes.writeBigInt64LE(-3600000000000n);
      const file = require('fs').openSync(process.env.FETTLE_CLOCK_FILE, 'r+');
      require('fs').writeSync(file, bytes);
      console.log(Math.round((at() - before) / 1000));`;
    const moved = await runToEnd('env', [...env, process.execPath, '-e', program]);
    assert.strictEqual(moved.trim(), '-3600');
  }),
);

test('what an answer proves', () => {
  const answer = (status, body) => ({ status, body: JSON.stringify(body) });
  const refusal = (status, code) => answer(status, { error: { code, message: '', path: '' } });
  const ok = (output) => ({ outcome: 'ok', output });
  const seen = { value: [1], revision: 3 };
  assert.deepStrictEqual(judge('read', answer(200, seen)), ok(seen));
  assert.deepStrictEqual(judge('write', answer(200, { revision: 4 })), ok({ revision: 4 }));
  assert.deepStrictEqual(judge('read', refusal(404, 'not_found')), ok({ absent: true }));
  assert.deepStrictEqual(judge('delete', refusal(404, 'not_found')), ok({ absent: true }));
  assert.deepStrictEqual(judge('cas', refusal(412, 'conflict')), ok({ mismatch: true }));
  assert.strictEqual(judge('write', refusal(503, 'not_leader')).outcome, 'failed');
  assert.strictEqual(judge('write', refusal(503, 'unreachable')).outcome, 'unknown');
  assert.strictEqual(judge('cas', refusal(504, 'in_doubt')).outcome, 'unknown');
  assert.strictEqual(judge('read', refusal(503, 'unreachable')).outcome, 'failed');
  assert.throws(() => judge('write', refusal(400, 'invalid')), /write: 400/);
  assert.throws(() => judge('write', refusal(404, 'not_found')), /write: 404/);
  assert.throws(() => judge('write', answer(200, {})), /no revision/);
});

test('an operation as a request', () => {
  const swap = { key: 'k', op: 'cas', input: { value: ['x'], revision: 0 }, once: 'c1/7' };
  assert.deepStrictEqual(requestOf(swap), {
    method: 'PUT',
    path: '/v1/kv/k',
    headers: { 'idempotency-key': 'c1/7', 'if-match': '0' },
    body: '{"value":["x"]}',
  });
  assert.deepStrictEqual(requestOf({ key: 'k', op: 'delete', input: {}, once: 'c1/8' }), {
    method: 'DELETE', path: '/v1/kv/k', headers: { 'idempotency-key': 'c1/8' },
  });
  const read = requestOf({ key: 'k', op: 'read', input: null }, 'stale');
  assert.deepStrictEqual(read, { method: 'GET', path: '/v1/kv/k?consistency=stale' });
});

test('a key takes so many operations and then another is used', () => {
  const keys = new Keys(7, 200);
  const used = Array.from({ length: 200 }, () => keys.next());
  assert.deepStrictEqual([...new Set(used)], ['nemesis/7/0']);
  assert.strictEqual(keys.next(2), 'nemesis/7/1');
});

test('how long HAProxy is not as the group wants it', () => {
  const mismatches = new Mismatches();
  const look = (now, admin, state) =>
    mismatches.look(now, [['n1', admin]], new Map([['n1', state]])).map(({ since }) => since);
  assert.deepStrictEqual(look(0, 'in_service', 'maint'), [], 'faults go on');
  mismatches.begin(100);
  assert.deepStrictEqual(look(150, 'in_service', 'maint'), [100], 'since the healing');
  assert.deepStrictEqual(look(200, 'isolated', 'maint'), []);
  assert.deepStrictEqual(look(900, 'isolated', 'drain'), []);
  assert.strictEqual(mismatches.longestMs, 100);
  assert.deepStrictEqual(look(1000, 'isolated', 'ready'), [1000], 'since it was seen');
  assert.deepStrictEqual(look(1300, 'isolated', 'ready'), [1000]);
  assert.strictEqual(mismatches.longestMs, 300);
  mismatches.rest();
  assert.deepStrictEqual(look(9000, 'isolated', 'ready'), []);
  assert.strictEqual(mismatches.longestMs, 300);
});

test('orders and late answers are counted once, whichever member tells them', () => {
  const orders = new Orders();
  const late = (id, state) =>
    ({ id, kind: 'step.finished', value: 'late answer',
      reason: `a late answer of 1/2/0/1@a1 to a closed attempt: ${state}, not applied` });
  const events = [
    { id: '7.1', kind: 'node.admin_changed', value: 'isolated' },
    { id: '9.1', kind: 'node.admin_changed', value: 'in_service' },
    { id: '9.2', kind: 'step.finished', value: 'succeeded' },
    late('12.1', 'done'),
    late('13.1', 'refused'),
  ];
  const lines = events.map((event) => `${JSON.stringify(event)}\n`).join('');
  assert.strictEqual(orders.hear(lines), '13.1');
  assert.strictEqual(orders.hear(lines), '13.1');
  assert.strictEqual(orders.hear(''), null);
  const counted = { isolations: 1, restorations: 1, lateAnswers: 2, done: 1 };
  assert.deepStrictEqual(orders.count(), counted);
});

test('a server that stays as the group does not want it is a failure', { timeout: 20000 }, () =>
  Scene.play(async (scene) => {
    const dead = { name: 'n2', admin: 'in_service', verdict: 'down' };
    const live = { name: 'n1', admin: 'in_service', verdict: 'healthy' };
    const said = JSON.stringify({ nodes: [dead, live] });
    const group = http.createServer(({ url }, response) =>
      response.end(url === '/v1/nodes' ? said : ''),
    );
    const socket = path.join(scene.folder, 'm1.sock');
    await new Promise((resolve) => group.listen(socket, resolve));
    scene.atEnd(() => group.close());
    const states = new Map([['n1', 'ready'], ['n2', 'ready']]);
    const cluster = { names: ['m1'], socket: () => socket, service: { watch: { states } } };
    const traffic = new Traffic({ cluster, bus: scene.bus });
    traffic.healed();
    const running = traffic.run(() => false);
    await traffic.right();
    await traffic.whole();
    states.set('n2', 'maint'); // it is dead, and nobody misses it
    await scene.bus.pass(1200);
    states.set('n1', 'maint');
    await assert.rejects(running, /holds n1 as maint, the group wants it in_service, for 1\d{3} ms/);
  }),
);

test('a seed repeats what is done', async () => {
  const names = ['m1', 'm2', 'm3'];
  const service = { steeredBy: 'a1' };
  const cluster = { names, everybody: [...names, 'a1', 'a2'], service, leader: async () => 'm2' };
  const told = async (seed) => {
    const rng = new Rng(seed);
    const faults = await Promise.all(KINDS.map((kind) => makeFault(kind, cluster, rng.split())));
    return faults.map((fault) => fault.what);
  };
  assert.deepStrictEqual(await told(5), await told(5));
  assert.notDeepStrictEqual(await told(5), await told(6));
});

test('clients that are told stale values are found out', { timeout: RUN_MS, skip }, async () => {
  const args = ['--minutes', STALE_MINUTES, '--members', '3', '--seed', '1', '--reads', 'stale',
    '--faults', 'halves,pause,one_way', '--output', 'json'];
  const { code, stdout, stderr } = await new Promise((resolve) => {
    execFile(NEMESIS, args, { maxBuffer: 64 << 20 }, (error, out, err) =>
      resolve({ code: error?.code ?? 0, stdout: out, stderr: err }));
  });
  assert.strictEqual(code, 1, stderr);
  const result = JSON.parse(stdout.trimEnd().split('\n').at(-1));
  assert.ok(result.violations > 0, stderr);
  assert.match(result.why.join('\n'), /keys are not linearizable/);
  assert.match(stderr, /no order of the first \d+ answers explains the last of them:/);
  const [, kept] = stderr.match(/are kept in (\S+)/);
  assert.ok(fs.readFileSync(path.join(kept, 'history.jsonl'), 'utf8').includes('"op":"read"'));
  fs.rmSync(kept, { recursive: true });
});

test('two leaders at a time are found, and a token that does not grow', () => {
  const wrong = (...terms) => {
    const all = new Terms();
    for (const term of terms) all.begin(...term);
    return all.wrong();
  };
  assert.equal(wrong(['a', 1, 0, 100], ['b', 2, 100, 200], ['b', 2, 150, 300]), null);
  assert.match(wrong(['a', 1, 0, 100], ['b', 2, 90, 200]), /both led for 10 ms/);
  assert.match(wrong(['a', 2, 0, 100], ['b', 2, 100, 200]), /does not grow/);
});

test('a change that no watcher saw is found, and one that was another', () => {
  const watchers = new Watchers({ cluster: {}, prefix: '', rng: new Rng(1), bus: {} });
  watchers.changes.take(1, 'x', 'w0');
  assert.equal(watchers.missed(new Map([[1, 'x']])), null, 'another watcher saw it');
  assert.match(watchers.missed(new Map([[1, 'y']])), /seen was x/);
  assert.equal(watchers.missed(new Map([[2, 'y']])), null, 'it may come yet');
  watchers.whole = true;
  assert.match(watchers.missed(new Map([[2, 'y']])), /never saw revision 2/);
  const changes = new Changes();
  changes.take(1, 'x', 'w0');
  changes.take(1, 'y', 'w1');
  assert.match(changes.wrong, /w1: revision 1 was x, now y/);
});
