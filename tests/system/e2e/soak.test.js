// `./dev soak` in small, on the built daemon; and that its judges can say no.
'use strict';

const assert = require('node:assert');
const path = require('node:path');
const { test } = require('node:test');
const { Rng } = require('../nemesis/rng.js');
const { Clients } = require('../soak/clients.js');
const { useDataPath } = require('../soak/ending.js');
const { FAULTS } = require('../soak/faults.js');
const { judgeGrowth } = require('../soak/judge.js');
const { Promises } = require('../soak/promises.js');
const { Witness } = require('../soak/witness.js');
const { runToEnd } = require('../../support/js/processes.js');
const { Receiver } = require('../../support/js/receiver.js');
const { Bus } = require('../../support/js/wait.js');
const { ROOT, freePort } = require('../../support/js/scene.js');

const SOAK_MS = 280000;

test('three members keep every promise through each kind of fault', async () => {
  const args = '--minutes 0.2 --nodes 60 --flap-every 2 --fault-every 1 --seed 1 --output json';
  const soak = path.join(ROOT, 'tests/system/soak/soak.js');
  const said = await runToEnd(process.execPath, [soak, ...args.split(' ')], SOAK_MS);
  const result = JSON.parse(said.trimEnd().split('\n').at(-1));
  assert.deepStrictEqual(result.why, []);
  assert.deepStrictEqual(result.promises.map(({ ok }) => ok), Array(8).fill(true));
  for (const [what, count] of Object.entries({ ...result.faults, ...result.load }))
    assert.ok(count > 0, what);
  assert.strictEqual(result.members.m1.memory.strict, false);
});

/** Two flaps a sample. The lists are full at sample 300. The log is a saw-tooth of 5,000 KiB. */
function judged({ length = 1000, leakKib = 0, after = {}, mustBeStrict = false }) {
  const samples = Array.from({ length }, (_, i) => ({
    memory_kib: 10000 + 40 * Math.min(i, 300) + 50 * (i % 100) + leakKib * 2 * i,
    compactions: Math.floor(i / 100),
    flaps: 2 * i,
    incidents: Math.min(500, 2 * i),
    runs: 500,
    answers: 4096,
    events: 28 * i,
    writes: 30 * i,
  }));
  const rest = { descriptors: 30, threads: 5 };
  return judgeGrowth({ samples, before: [rest], after: [{ ...rest, ...after }], mustBeStrict })
    .why.join();
}

test('the judge of growth passes a saw-tooth and names each leak', () => {
  for (const length of [200, 910, 990]) assert.strictEqual(judged({ length }), '');
  assert.match(judged({ leakKib: 2 }), /memory grew/);
  assert.strictEqual(judged({ length: 200, leakKib: 2 }), '', 'a short run has an allowance');
  assert.match(judged({ length: 200, leakKib: 100 }), /memory grew/);
  assert.match(judged({ length: 200, mustBeStrict: true }), /load was too low/);
  assert.match(judged({ after: { descriptors: 33 } }), /descriptors grew/);
  assert.match(judged({ after: { threads: 6 } }), /threads grew/);
});

test('a promise that was never checked has not held', () => {
  assert.ok(new Promises(() => {}).figures().every(({ ok }) => !ok));
});

/** A group that says yes to everything, also in a minority, and always at revision 1. */
const carelessGroup = {
  names: ['m1'],
  awake: () => ['m1'],
  ask: async () => ({ status: 200, body: '{"revision":1}' }),
  json: async () => ({ stale_ms: 1 }),
  pass: async () => {},
  until: (what, look) => look(),
  whilePaused: (names, body) => body(() => {}),
};
const down = { id: '1.0', kind: 'verdict.changed', node: 'a', value: 'down', reason: 'refused' };

/** [the number of the promise, what goes wrong, the story] */
const BREACHES = [
  [1, 'a living node is down', ({ witness }) => witness.event(down)],
  [1, 'one vote decides', ({ witness }) =>
    witness.incident({ id: 1, votes: [{ observer: 'm1', opinion: 'down' }] })],
  [2, 'a minority takes a write', (parts) => {
    const flaps = { withDeadNode: (body) => body('a'), isolated: () => {} };
    return FAULTS.minority({ ...parts, flaps }, { ms: 1 });
  }],
  [3, 'an order comes late', ({ witness }) => witness.command('set server be/a state maint')],
  [4, 'an attempt starts twice', ({ witness }) => {
    for (const id of ['1.0', '2.0'])
      witness.event({ id, kind: 'step.started', run: 1, step: 'out', value: 'attempt 1' });
  }],
  [5, 'a write is lost', async (parts) => {
    const clients = new Clients({ ...parts, rng: new Rng(1) });
    await clients.write('key');
    await clients.verify(parts.promises.kept, 'm1', 'key');
  }],
  [6, 'a dead node returns', ({ witness }) => {
    witness.deadAndOut.add('a');
    witness.command('set server be/a state ready');
  }],
  [7, 'a reason is missing', ({ witness }) => witness.event({ id: '1.0', kind: 'run.started' })],
  [7, 'the log differs', ({ witness }) => witness.sameReasons([down], 'refused', 'index=1: reset')],
  [8, 'requests reach no server', async ({ promises }) => {
    const [refuser, port] = [new Receiver(new Bus(), 'a secret'), await freePort()];
    await refuser.listen(port);
    const setting = { servers: [{ name: 'a' }], haproxy: { port } };
    await useDataPath({ setting, promises }, 'b').finally(() => refuser.close());
  }],
];

for (const [number, what, story] of BREACHES) {
  test(`promise ${number} fails if ${what}`, async () => {
    const promises = new Promises(() => {});
    await story({ promises, witness: new Witness(promises), setting: carelessGroup });
    const broken = promises.figures().filter(({ failed }) => failed > 0);
    assert.deepStrictEqual(broken.map((one) => one.number), [number]);
  });
}
