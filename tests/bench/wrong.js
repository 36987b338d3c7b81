// The bench 'wrong': is a real engine found that responds with status 200 and wrong results, and are
// healthy ones left alone? tests/bench/README.md explains it.
'use strict';

const { playCases } = require('./lib/cases.js');
const { table } = require('./lib/tables.js');
const { CASES } = require('./wrong/cases.js');
const { DEPTH_INTERVAL_S, FAULTY, Fleet } = require('./wrong/fleet.js');

/** @typedef {import('./wrong/cases.js').Case} Case */
/**
 * @typedef {object} Run
 * @property {number | null} found_ms from the fault until an incident names it
 * @property {number | null} out_ms until the node is also out of traffic
 * @property {boolean} in_traffic_later
 * @property {string[]} wronged incidents and isolations of healthy nodes
 * @property {(number | null)[]} from_peers of each node, at the end
 * @property {number} requests that users completed
 */

const PARALLEL = 6;
const USAGE = `usage: ./dev bench wrong [--only CASE[,CASE]] [--runs N] [--parallel N] [--minutes 20|2] [--output text|json]
  --only CASE[,…]   ENGINE/FAULT, of ${Object.keys(CASES).join(', ')}
  --runs N          of each case (1)
  --parallel N      fleets at the same time (${PARALLEL})
  --minutes N       how long a healthy fleet runs (20)
  --output json     the last line of stdout is one JSON object with all figures`;
const WITHIN_MS = 60000;
const TRIAL_MS = 60000; // one node gets each new check this long before the others
const SETTLE_MS = TRIAL_MS + 30000;
const DEPTH_SETTLE_MS = 3 * TRIAL_MS + 240000; // each observer has seen each node pass the depth check
const STAYS_MS = 45000; // longer than the canary's interval
const POLL_MS = 500;
const NAMES_IT = /results differ|recall/;

/**
 * A warning is an incident of Fettle's own, whose reason begins with the node.
 * @type {(incident: import('./wrong/fleet.js').Incident) => string}
 */
const subjectOf = ({ node, reason }) => node || reason.split(':')[0];

/** @type {(setting: Case) => number} */
const limitOf = (setting) => (setting.relay ? DEPTH_INTERVAL_S * 1000 : WITHIN_MS);

/**
 * Watches for half as long again as is allowed, so that a late result has a figure.
 * @param {Fleet} fleet
 * @returns {Promise<Pick<Run, 'found_ms' | 'out_ms'>>}
 */
async function awaitReaction(fleet) {
  const began = performance.now();
  const since = () => Math.round(performance.now() - began);
  /** @type {Pick<Run, 'found_ms' | 'out_ms'>} */
  const times = { found_ms: null, out_ms: null };
  const awaited = fleet.setting.expected === 'out' ? 'out_ms' : 'found_ms';
  while (times[awaited] === null && since() < 1.5 * limitOf(fleet.setting)) {
    await fleet.scene.bus.pass(POLL_MS);
    const incidents = await fleet.incidents();
    if (!incidents.some((one) => subjectOf(one) === FAULTY && NAMES_IT.test(one.reason))) continue;
    times.found_ms ??= since();
    if (awaited === 'out_ms' && !fleet.isInTraffic(FAULTY)) times.out_ms = since();
  }
  return times;
}

/**
 * A node that is out is restarted with its fault, as a repair would do.
 * @param {import('../support/js/scene.js').Scene} scene
 * @param {Case} setting
 * @param {string | undefined} _folder
 * @param {{minutes: string}} chosen
 * @returns {Promise<Run>}
 */
async function playRun(scene, setting, _folder, { minutes }) {
  const fleet = new Fleet(scene, setting);
  await fleet.start();
  const alone = setting.expected === 'alone';
  const settle = setting.relay ? DEPTH_SETTLE_MS : SETTLE_MS;
  await scene.bus.pass(alone ? Number(minutes) * 60000 : settle);
  await fleet.damage();
  const times = alone ? { found_ms: null, out_ms: null } : await awaitReaction(fleet);
  const from = performance.now();
  if (times.out_ms !== null) {
    await fleet.faulty.server.kill();
    await fleet.faulty.server.start();
  }
  if (times.found_ms !== null) await scene.bus.pass(STAYS_MS);
  /** @type {{server: string, state: string, at: number}[]} */
  const changes = fleet.watch?.changes ?? [];
  const returned = changes.some(({ server, state, at }) => server === FAULTY && state === 'ready' && at > from);
  /** @type {(node?: string) => boolean} */
  const isHealthy = (node) => alone || node !== FAULTY;
  const incidents = (await fleet.incidents()).filter((one) => isHealthy(subjectOf(one)));
  const isolations = changes.filter(({ server, state }) => isHealthy(server) && state !== 'ready');
  return {
    ...times,
    in_traffic_later: fleet.isInTraffic(FAULTY) || (setting.expected === 'out' && returned),
    wronged: [...incidents.map(({ node, reason }) => (node ? `${node}: ${reason}` : reason)),
      ...isolations.map(({ server, state }) => `${server}: ${state}`)],
    from_peers: await fleet.distances(),
    requests: fleet.users?.started(0).filter(({ ok }) => ok).length ?? 0,
  };
}

/**
 * @param {Case} setting
 * @param {Run} run
 * @returns {string[]}
 */
function brokenBy(setting, run) {
  const { expected } = setting;
  const broken = run.wronged.map((what) => `a healthy node was accused: ${what}`);
  if (run.requests === 0) broken.push('no request of a user was completed');
  if (run.from_peers.includes(null)) broken.push('a node was not compared with its peers');
  if (expected === 'alone') return broken;
  const took = expected === 'out' ? run.out_ms : run.found_ms;
  if (took === null || took > limitOf(setting)) broken.push(`not ${expected} within ${limitOf(setting) / 1000} s`);
  if (expected === 'out' && run.in_traffic_later) broken.push('it did not stay out');
  if (expected === 'warned' && !run.in_traffic_later) broken.push('it is out, where a warning was due');
  return broken;
}

/** @type {(runs: Run[], figure: 'found_ms' | 'out_ms') => number | null} */
const worst = (runs, figure) =>
  (runs.some((run) => run[figure] === null) ? null : Math.max(...runs.map((run) => Number(run[figure]))));

playCases({
  bench: 'wrong',
  usage: USAGE,
  cases: CASES,
  parallel: PARALLEL,
  choices: { minutes: ['20', '2'] },
  tells: (/** @type {Case} */ setting) => setting.text,
  playRun,
  sumUp: (/** @type {Case} */ setting, /** @type {Run[]} */ runs) => ({
    expected: setting.expected,
    found_ms: worst(runs, 'found_ms'),
    out_ms: worst(runs, 'out_ms'),
    from_peers: Math.max(...runs.flatMap((run) => run.from_peers.map(Number))),
    wronged: runs.flatMap((run) => run.wronged).length,
    broken: runs.flatMap((run) => brokenBy(setting, run)),
  }),
  tableOf: (/** @type {object[]} */ rows) =>
    table(Object.keys(rows[0]), rows.map((row) => Object.values(row).map((cell) => cell ?? '-'))),
});
