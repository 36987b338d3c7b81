// Members killed (kill -9) at chosen moments of runs in a Setting: the leader, the host that acts,
// or the one that is both. Then every run must have ended, and nothing may be done or told twice,
// as counted outside Fettle.
'use strict';

const fs = require('node:fs');
const path = require('node:path');
const { setTimeout: sleep } = require('node:timers/promises');
const { Setting, PROGRAMS, NAMES } = require('./moments.js');

const KINDS = ['leader', 'host', 'leader', 'leader and host'];
const UNDISTURBED = 1;
/** How far past the end of an undisturbed run a kill may come. */
const BEYOND = 1.2;
const OVER_MS = 60000;
/** A message that may have arrived before its sender died is sent again after a minute. */
const TOLD_MS = 100000;
const QUIET_MS = 3000;

const untilOver = (setting, death) =>
  setting.scene.bus.until(`the run of ${death.node} is over`, OVER_MS, () => setting.ended(death));

/** The event with which a step begins: the end of the one before it. */
function begun(setting, node, step) {
  const before = setting.steps[setting.steps.indexOf(step) - 1];
  if (!before) return setting.events.first('run.started', { node });
  return setting.events.first('step.finished', { node, step: before });
}

/** The longest time that a run takes when nobody is killed. */
async function undisturbed(setting) {
  const took = [];
  for (const host of NAMES) {
    const death = setting.die(host);
    const end = await untilOver(setting, death);
    took.push(end.arrived - death.at);
  }
  return Math.max(...took);
}

/** The service whose host makes the victim what `kind` says, while it has nodes to lose. */
function choose(setting, kind, leader) {
  const fits = (host) => (kind === 'leader and host') === (host === leader);
  const byNodes = NAMES.filter((host) => setting.left(host) > 0).sort(
    (a, b) => fits(b) - fits(a) || setting.left(b) - setting.left(a),
  );
  const host = byNodes[0];
  return { host, victim: kind === 'host' ? host : leader };
}

/** How far the run was, by the events that had come when the member was killed. */
function phase(setting, death) {
  const had = (event) => event?.arrived < death.killed;
  if (had(setting.ended(death))) return 'after its end';
  const step = setting.steps.findLast((one) => had(begun(setting, death.node, one)));
  return step ? `in ${step}` : 'before its start';
}

async function killAt(setting, moment, kind, usual) {
  const { scene, group } = setting;
  const leader = await setting.leader();
  const { host, victim } = choose(setting, kind, leader);
  const death = Object.assign(setting.die(host), { leader, victim, moment });
  await sleep(moment.share * BEYOND * usual);
  const dying = scene.processes.kill(victim);
  death.killed = performance.now();
  await dying.exit;
  const back = group.start(victim);
  const over = untilOver(setting, death);
  await Promise.all([back, over]);
  death.phase = phase(setting, death);
  const parts = [victim === leader && 'leader', victim === host && 'host'];
  death.what = parts.filter(Boolean).join(' and ');
  death.tookMs = setting.ended(death).arrived - death.at;
}

/** What HAProxy was told of the node, and what it made of that. */
function judgeTraffic(setting, death, run, wrong) {
  const { node } = death;
  const wanted = setting.returns ? ['maint', 'ready'] : ['maint'];
  const seen = setting.watch.changes
    .filter((one) => one.server === node && one.before !== undefined)
    .map((one) => one.state);
  if (seen.join() !== wanted.join()) wrong(`HAProxy saw ${seen.join(', ')}`);
  death.orders = 0;
  for (const [id, state] of [['out', 'maint'], ['back', 'ready']]) {
    const step = run.steps.find((one) => one.id === id);
    if (!step?.attempt) continue;
    const orders = setting.orders(node, state);
    death.orders += orders;
    if (orders < 1 || orders > step.attempt) {
      wrong(`${orders} orders '${state}' to HAProxy in ${step.attempt} attempts`);
    }
  }
}

/** A fault that ended before its message got out is told once, when it is over. */
const isToldBy = (receiver, incident) =>
  ['firing', 'resolved'].some((status) => receiver.of(incident, status).length > 0);

/** What one run did: by its own word, by its programs' lines, by HAProxy and the receivers. */
async function judge(setting, death, acts, why) {
  const { group, events, oncall, pager } = setting;
  const { node } = death;
  const { run: id, incident } = setting.started(death);
  const run = await group.get(NAMES[0], `/v1/runs/${id}`);
  death.run = run;
  const when = death.what ? `${death.what} killed ${death.phase}` : 'undisturbed';
  const wrong = (what) => why.push(`${node} (run ${id}, ${when}): ${what}`);
  if (!['succeeded', 'failed'].includes(run.state)) wrong(`it is ${run.state}`);
  if (run.state === 'failed' && !run.steps.some((step) => step.reason)) wrong('it tells no reason');
  for (const step of run.steps.filter((one) => PROGRAMS.includes(one.id))) {
    const times = acts.filter((act) => act.run === id && act.step === step.id).length;
    const least = step.state === 'succeeded' ? 1 : 0;
    if (times < least || times > 1) wrong(`${step.id} ${step.state}, and acted ${times} times`);
    if (step.state !== 'succeeded' && !step.reason) wrong(`${step.id} tells no reason`);
  }
  judgeTraffic(setting, death, run, wrong);
  const told = setting.steps.includes('tell') ? { oncall, pager } : { oncall };
  for (const [name, receiver] of Object.entries(told)) {
    const ids = new Set(receiver.of(incident, 'firing').map((one) => one.id));
    if (ids.size > 1) wrong(`${name} was told under ${ids.size} ids: ${[...ids].join(', ')}`);
    if (!isToldBy(receiver, incident)) wrong(`${name} was told nothing`);
  }
  const runs = events.all.filter((one) => one.kind === 'run.started' && one.node === node);
  if (runs.length !== 1) wrong(`${runs.length} runs: ${runs.map((one) => one.value).join(', ')}`);
}

/** One leader, and the same picture at every member, by the word of each alone. */
async function agreed(setting, why) {
  const { group, scene } = setting;
  const views = ['status', 'incidents', 'runs'];
  const ask = (name) =>
    Promise.all(views.map((view) => group.get(name, `/v1/${view}?consistency=stale`)));
  const digest = ([{ cluster, services }, { incidents }, { runs }]) =>
    JSON.stringify([cluster.leader, cluster.commit_index, services, incidents, runs]);
  const end = performance.now() + TOLD_MS;
  for (;;) {
    const digests = (await Promise.all(NAMES.map(ask))).map(digest);
    if (new Set(digests).size === 1 && NAMES.includes(JSON.parse(digests[0])[0])) return;
    if (performance.now() > end) return why.push(`the members differ: ${digests.join('\n')}`);
    await scene.bus.pass(100);
  }
}

async function judgeAll(setting, why) {
  const { scene, deaths, effects, events, oncall, pager } = setting;
  const receivers = setting.steps.includes('tell') ? [oncall, pager] : [oncall];
  const isTold = (death) =>
    receivers.every((one) => isToldBy(one, setting.started(death).incident));
  await scene.bus
    .until('every death is told', TOLD_MS, () => deaths.every(isTold))
    .catch((error) => why.push(error.message));
  await scene.bus.pass(QUIET_MS);
  const acts = effects.acts();
  for (const death of deaths) await judge(setting, death, acts, why);
  const twice = acts.length - new Set(acts.map((act) => act.key)).size;
  if (twice) why.push(`${twice} keys were acted on twice`);
  const dead = new Set(deaths.map((death) => death.node));
  const opened = events.all.filter((one) => one.kind === 'incident.opened');
  const others = opened.filter((one) => one.node && !dead.has(one.node));
  for (const one of others) why.push(`an incident of ${one.node}, which lives: ${one.reason}`);
  const ofDead = opened.length - opened.filter((one) => !dead.has(one.node)).length;
  if (ofDead !== dead.size) why.push(`${ofDead} incidents of ${dead.size} deaths`);
  for (const [server, state] of setting.watch.states) {
    if (!dead.has(server) && state !== 'ready') why.push(`${server} lives, but is ${state}`);
  }
  const duplicates = oncall.duplicates() + pager.duplicates();
  if (duplicates) why.push(`${duplicates} notices came under a second id`);
  await agreed(setting, why);
  return { acts: acts.length, twice, duplicates, own: opened.filter((one) => !one.node).length };
}

function counts(items) {
  const of = new Map();
  for (const item of items) of.set(item, (of.get(item) || 0) + 1);
  const sorted = [...of].sort((a, b) => b[1] - a[1]);
  return sorted.map(([item, count]) => `${item} ${count}`).join(', ');
}

/** What was seen in all groups, for people. */
function summary(groups) {
  const moments = groups.flatMap((one) => one.moments);
  const sum = (key) => groups.reduce((all, one) => all + one[key], 0);
  const inDoubt = moments
    .flatMap((one) => one.run.steps.flatMap((step) => step.tasks))
    .filter((task) => task.state === 'in_doubt').length;
  const orders = moments.reduce((all, one) => all + one.orders, 0);
  const took = moments.map((one) => Math.round(one.tookMs)).sort((a, b) => a - b);
  const usual = Math.round(Math.max(...groups.map((one) => one.usual)));
  return [
    `killed: ${counts(moments.map((one) => one.what))}`,
    `when: ${counts(moments.map((one) => one.phase))}`,
    `runs: ${counts(moments.map((one) => one.run.state))}; steps in doubt: ${inDoubt}; ` +
      `programs that acted, those of undisturbed runs included: ${sum('acts')}; ` +
      `an undisturbed run took at most ${usual} ms, ` +
      `a disturbed one ${took[took.length >> 1]} ms (median), at most ${took.at(-1)} ms; ` +
      `incidents of Fettle itself: ${sum('own')}`,
    `${moments.length} moments, ${moments.length} runs ended, ` +
      `${sum('twice')} keys acted on twice, ${orders} orders to HAProxy, ` +
      `${sum('duplicates')} notices under a second id`,
  ].join('\n');
}

/** Sockets cannot be copied. */
function keepAll(setting, folder) {
  const { events, deaths, counted, scene } = setting;
  const seen = { deaths, commands: counted.commands, events: events.all };
  fs.writeFileSync(path.join(scene.folder, 'seen.json'), JSON.stringify(seen, null, 1));
  const isPlain = (file) => fs.statSync(file).isFile() || fs.statSync(file).isDirectory();
  fs.cpSync(scene.folder, folder, { recursive: true, filter: isPlain });
}

/**
 * Plays the moments in one group: each is {share}, of an undisturbed run's time. Gives {moments,
 * usual, why, acts, twice, duplicates, own}: `why` has a sentence for each thing that was wrong.
 * `first` is the number of the first moment, `keep` a folder for what a failed one leaves.
 */
async function playMoments(scene, { steps, moments, first = 0, keep }) {
  const setting = await Setting.start(scene, moments.length, UNDISTURBED, steps);
  const why = [];
  try {
    const usual = await undisturbed(setting);
    for (const [i, moment] of moments.entries()) {
      await killAt(setting, moment, KINDS[(first + i) % KINDS.length], usual);
    }
    const totals = await judgeAll(setting, why);
    if (why.length > 0 && keep) keepAll(setting, keep);
    return { moments: setting.deaths.filter((one) => one.victim), usual, why, ...totals };
  } catch (error) {
    if (keep) keepAll(setting, keep);
    throw error;
  }
}

module.exports = { playMoments, summary };
