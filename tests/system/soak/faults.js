// The faults of a soak, one function for each kind. A fault lasts at least `ms`, checks the
// promises that it puts at risk, and undoes itself. It returns false if it had to be skipped.
'use strict';

const fs = require('node:fs');
const { STEERS, LASTING, KILLED, STEPS } = require('./spec.js');

/** A service that fails again within 10 minutes continues its incident, and may page nobody. */
const PAIR_REST_MS = 11 * 60000;
const OWN_KEY = 'soak/faults';

/** The leader stops while a step runs on another member. The next leader must finish the run. */
async function pauseLeader({ setting, promises, clients }, { ms, number }) {
  const leader = await setting.leader();
  const host = LASTING.find((name) => name !== leader);
  const acts = () => fs.readFileSync(setting.stepsFile, 'utf8').trim().split('\n').join();
  for (const file of [setting.stepsFile, setting.gateFile]) fs.writeFileSync(file, '');
  const { run } = await setting.json(host, `/v1/playbooks/steps-${host}/run`, {
    method: 'POST',
    headers: { 'idempotency-key': `run-${number}` },
    body: JSON.stringify({ node: 'steady-0', reason: 'soak' }),
  });
  await setting.until(`run ${run} is at its second step`, () => acts().includes(STEPS[1]));
  let read;
  await setting.whilePaused([leader], async () => {
    await Promise.all([setting.leader(), setting.pass(ms)]);
    fs.rmSync(setting.gateFile);
    await clients.write(OWN_KEY);
    // This question waits in the old leader's socket, so it arrives as soon as that wakes up.
    read = promises.stale.guard(() => clients.verify(promises.stale, leader, OWN_KEY));
    await promises.runs.guard(async () => {
      const { state, reason } = await setting.until(`run ${run} ends`, async () => {
        const view = await setting.json(host, `/v1/runs/${run}`);
        return view.finished_at && view;
      });
      promises.runs.check(state === 'succeeded', `run ${run} ended as ${state}: ${reason}`);
    });
  });
  await read;
  promises.runs.check(acts() === STEPS.join(), `the acts of run ${run} were: ${acts()}`);
}

async function pickFollower(setting, rng) {
  const leader = await setting.leader();
  return rng.pick(setting.names.filter((name) => name !== leader));
}

async function pauseFollower({ setting }, { ms, rng }) {
  await setting.whilePaused([await pickFollower(setting, rng)], () => setting.pass(ms));
}

async function transfer({ setting }, { rng }) {
  const to = await pickFollower(setting, rng);
  await setting.until(`${to} takes the leadership over`, async () => {
    await setting.membership.transfer(to, rng.pick(setting.names));
    return (await setting.leader()) === to;
  });
}

async function kill({ setting, promises, clients }, { ms }) {
  await clients.write(OWN_KEY);
  await setting.kill(KILLED);
  await setting.pass(ms);
  setting.launch(KILLED);
  await clients.verify(promises.kept, KILLED, OWN_KEY);
}

/** The member beside HAProxy is left alone, and then a node dies before its eyes. */
async function minority({ setting, promises, witness, flaps }, { ms }) {
  const checks = promises.minority;
  const refuses = async (what, asked) => {
    const answer = await setting.ask(STEERS, { ...asked, timeoutMs: ms }).catch(() => null);
    checks.check(!answer || answer.status >= 500, `${STEERS} alone answered ${what}`);
  };
  const others = setting.names.filter((name) => name !== STEERS);
  await setting.whilePaused(others, (resume) => flaps.withDeadNode(async (node) => {
    await Promise.all([
      refuses('a write', { method: 'PUT', path: '/v1/kv/alone', body: '{"value":1}' }),
      refuses('a linearizable read', { path: '/v1/members' }),
      setting.pass(ms),
    ]);
    const view = await setting.json(STEERS, `/v1/nodes/${node}?consistency=stale`);
    checks.check(Number.isFinite(view.stale_ms), 'a stale read is not marked with stale_ms');
    checks.check(witness.ordered.get(node) !== 'maint', `${STEERS} alone isolated ${node}`);
    promises.verdict.check(view.verdict !== 'down', `${STEERS} alone holds ${node} as down`);
    resume();
    await flaps.isolated(node);
  }));
}

/** Both nodes of a service die. People must be paged, and the last node must stay in service. */
async function outage({ setting, promises, flaps, pairs }, { ms }, afterwards = async () => {}) {
  if (performance.now() - (pairs[0]?.servesSince ?? -Infinity) < PAIR_REST_MS) return false;
  const { deliveries } = setting.receiver;
  deliveries.length = 0;
  await flaps.withDead(pairs, async ({ name, nodes }) => {
    await setting.pass(ms);
    await afterwards();
    const tells = ({ status, text }) => status === 'firing' && text.includes(`${name} is down`);
    await promises.kept.guard(() =>
      setting.until(`a page says that ${name} is down`, () => deliveries.some(tells)),
    );
    const states = await Promise.all(nodes.map((node) => setting.stateOf(node.name)));
    promises.harm.check(states.includes('ready'), `the last node of ${name} left the traffic`);
  });
  return true;
}

/** An outage while the receiver does not listen. The page must arrive afterwards. */
async function receiverAway(parts, draw) {
  const { receiver, hook } = parts.setting;
  const back = async () => receiver.server.listening || receiver.listen(hook);
  await receiver.close();
  return outage(parts, draw, back).finally(back);
}

/** A new HAProxy has every server in its traffic. The dead node must be taken out again. */
function restartHaproxy({ setting, flaps }) {
  return flaps.withDeadNode(async (node) => {
    await flaps.isolated(node);
    await setting.restartHaproxy();
    await flaps.isolated(node);
  });
}

const FAULTS = {
  pause_leader: pauseLeader,
  pause_follower: pauseFollower,
  transfer,
  kill,
  minority,
  outage,
  receiver_away: receiverAway,
  restart_haproxy: restartHaproxy,
};

module.exports = { FAULTS };
