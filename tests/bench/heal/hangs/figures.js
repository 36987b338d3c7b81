// The figures of one run of a case, and the requirements that they break. Pure.
'use strict';

const { round } = require('../../lib/figures.js');
const { LIMIT_S } = require('./cases.js');

const secondsBetween = (from, to) => (from && to ? round((to - from) / 1000) : null);

const leavesTraffic = ({ kind, value }) =>
  kind === 'node.diverted' || (kind === 'node.admin_changed' && value !== 'in_service');
const isDown = ({ kind, value }) => kind === 'verdict.changed' && value === 'down';

/** Times are seconds since the fault began; null if it did not happen before the next fault. */
function figuresOf({ faults, requests, node, restarted, events, alerts }) {
  const timesOf = (fault, index) => {
    const until = faults[index + 1]?.at ?? Infinity;
    const first = (holds) => events.filter((event) => event.node === node && holds(event))
      .map((event) => Date.parse(event.at)).find((at) => at >= fault.at && at < until);
    return {
      diverted_s: secondsBetween(fault.at, first(leavesTraffic)),
      down_s: secondsBetween(fault.at, first(isDown)),
      restarted_s: secondsBetween(fault.at, fault.restarted),
      start_up_s: secondsBetween(fault.restarted, fault.ready),
      serves_s: secondsBetween(fault.at, fault.served),
    };
  };
  const lost = requests.filter((one) => !one.ok);
  const lostBy = {};
  for (const { said = 'still waiting at the end' } of lost) lostBy[said] = (lostBy[said] ?? 0) + 1;
  return {
    node,
    faults: faults.map(timesOf),
    restarted,
    requests: requests.length,
    requests_lost: lost.length,
    lost_by: lostBy,
    longest_response_s: Math.max(0, ...requests.filter((one) => one.ok).map((one) => secondsBetween(one.at, one.end))),
    alerts: alerts.map(({ sent_at: at, severity, text }) =>
      ({ after_s: secondsBetween(faults[0].at, Date.parse(at)), severity, text })),
  };
}

function brokenByWork({ seconds }, run) {
  if (run.restarted.length > 0) return [`a healthy engine was restarted: ${run.restarted.join(', ')}`];
  if (run.requests_lost > 0) return [`requests were lost: ${JSON.stringify(run.lost_by)}`];
  if (run.longest_response_s < seconds) return [`no response took ${seconds} s, so the case shows nothing`];
  return run.faults[0].serves_s === null ? ['the node got no traffic after its work'] : [];
}

/** The alert must say why no repair comes, so it has to name what is missing. */
function brokenWithoutUnit({ node, alerts }) {
  const explains = ({ after_s: after, text }) =>
    after >= 0 && after <= LIMIT_S && text.includes(node) && /\bunit\b/.test(text);
  return alerts.some(explains) ? [] : [`no alert within ${LIMIT_S} s says that ${node} has no unit to restart`];
}

function brokenByHang({ restarted_s: restarted, start_up_s: startUp, serves_s: serves }) {
  if (restarted === null) return [`the engine was not restarted within ${LIMIT_S} s`];
  if (serves === null) return ['the engine was restarted, but served no user'];
  if (serves <= LIMIT_S + startUp) return [];
  return [`it served again after ${serves} s; the limit is ${LIMIT_S} s and its start-up of ${startUp} s`];
}

/**
 * @param {import('./cases.js').Case} one
 * @returns {string[]} a sentence for each broken requirement
 */
function brokenRequirements(one, run) {
  if (one.work) return brokenByWork(one.work, run);
  const wronged = run.restarted.filter((name) => name !== run.node).map((name) => `the healthy ${name} was restarted`);
  if (one.noUnit) return [...brokenWithoutUnit(run), ...wronged];
  const prefix = (index) => (one.hang.times > 1 ? `hang ${index + 1}: ` : '');
  return [...run.faults.flatMap((fault, index) => brokenByHang(fault).map((text) => prefix(index) + text)), ...wronged];
}

module.exports = { figuresOf, brokenRequirements };
