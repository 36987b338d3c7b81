// Views of what happened: incidents with their timelines, and runs with their steps.
import { h } from './dom.js';
import {
  distinct, folded, gravityOf, isSingleHost, listedIncidents, nextAct, runsAs, toneOf, wouldHaveBeen,
} from './model.js';
import { incidentOrders, runOrders } from './orders.js';
import {
  about, badge, card, empty, facts, heading, link, mark, muted, prose, since, table, time,
  withDetail,
} from './parts.js';
import { capital, number, plain, span } from './words.js';

const STEP_MARKS_MAX = 12;
const MINOR_ENTRIES = ['step.started', 'step.finished', 'alert.queued', 'blocked'];
const MILESTONES_MAX = 6;
const ENTRY_TONES = {
  'incident.opened': 'bad', 'incident.resolved': 'good', 'alert.failed': 'bad', blocked: 'warn',
  'node.admin_changed': 'busy', 'standby.promoted': 'busy', 'incident.acknowledged': 'busy',
  'node.diverted': 'busy', 'node.would_divert': 'busy',
};

const between = (from, to) => span(Math.max(0, Date.parse(to) - Date.parse(from)));
const lasted = (from, to) => from && (to ? between(from, to) : since(from));
const where = ({ node, service }) => (node ? link('nodes', node) : service);
const runBadge = (run) =>
  badge(run.state, run.awaits && !run.finished_at ? `Needs ${run.awaits}` : undefined);
export const incidentBadge = (one) => badge(one.resolved_at ? 'resolved' : gravityOf(one));

function leftOut(shown, kept, command) {
  return shown.length < kept && h('p.foot',
    `${shown.length} of ${number(kept)} are shown. For all of them: `, h('code', command));
}

/** The oldest entry first; `brief`: only the newest milestones. The cause is told only once. */
export function timeline(incident, brief = false) {
  const { timeline: all, fault_at: fault, rules = {} } = incident;
  const major = ({ what, earlier }) => !earlier && !MINOR_ENTRIES.includes(what);
  const entries = brief ? folded(incident).filter(major).slice(-MILESTONES_MAX) : folded(incident);
  const text = ({ what, reason }) => {
    const [rule] = reason.split(':');
    const meaning = what === 'blocked' && Object.hasOwn(rules, rule) && rules[rule];
    return prose(meaning ? `${capital(meaning)}${reason.slice(rule.length)}`
      : reason.replace(`: ${all[0].reason}`, ''));
  };
  const name = (what) => (what === 'node.admin_changed' ? 'Traffic changed' : capital(plain(what)));
  const offset = ({ at, earlier }) =>
    (earlier ? ' · earlier fault' : at > fault && ` · +${between(fault, at)}`);
  return h('ol.timeline', { 'aria-label': 'Timeline' }, entries.map((entry) =>
    h('li', mark((!entry.earlier && ENTRY_TONES[entry.what]) || 'idle'), h('b', name(entry.what)),
      muted(time(entry.at), offset(entry)),
      h('p', text(entry),
        entry.times > 1 && [` (${entry.times} times, until `, time(entry.until), ')']))));
}

/** What happens next to a node, or that nothing will. */
export function nextLine(node) {
  const stuck = node?.next_act?.what === 'operator';
  return node && nextAct(node) && h('p.blocked', { class: stuck ? 'bad' : 'busy' },
    h('b', stuck ? 'Needs you: ' : 'Next: '), prose(nextAct(node)));
}

export function incidentFacts(one, more = []) {
  const { failed, cut, late } = one.lost;
  const { moved = 0, continued = 0, waited = 0 } = one.saved ?? {};
  return facts([
    [one.resolved_at ? 'Lasted' : 'Open for', lasted(one.fault_at, one.resolved_at)],
    ['Detected in', one.node && span(one.mttd_ms)],
    ['Isolated in', one.isolated_at && between(one.fault_at, one.isolated_at)],
    ['Requests', failed + cut + late > 0 && `${failed} failed, ${cut} cut, ${late} late`],
    ['Saved', moved + continued + waited > 0 &&
      `${moved} moved, ${continued} continued, ${waited} waited`],
    ['Would have been', one.would_have_been?.join(', ')],
    ['Acknowledged by', one.acknowledged?.by], ...more]);
}

/**
 * The next act, and the rules that hold Fettle back now. The incident's own `blocked_by` may name a
 * past one, and an approval is shown with its run.
 */
export function blocks({ details }, { node }) {
  const why = details.get(`nodes/${node}/why`);
  return [nextLine(why), distinct(why?.blocked_by ?? [])
    .filter(({ rule }) => rule !== 'approval')
    .map(({ reason }) => h('p.blocked.warn', h('b', 'Blocked: '), prose(reason)))];
}

/** One row for each fault. The open ones come first, and then the newest. */
function listedFaults(fleet) {
  const rows = listedIncidents(fleet).flatMap((one) => (one.faults ?? [{}]).map((fault, index) =>
    ({ ...one, ...fault, acknowledged: index === 0 ? one.acknowledged : null,
      key: `${one.id} ${fault.detected_at}` })));
  const over = rows.filter((one) => one.resolved_at);
  return [...rows.filter((one) => !one.resolved_at),
    ...over.sort((one, other) => Date.parse(other.detected_at) - Date.parse(one.detected_at))];
}

export function incidentsView({ fleet }) {
  const list = table('Incidents', listedFaults(fleet), {
    Incident: ({ id }) => link('incidents', id, `Incident ${id}`),
    State: (one) => [incidentBadge(one),
      one.acknowledged && h('small', `acknowledged by ${one.acknowledged.by}`)],
    Where: where,
    Reason: (one) => [prose(one.reason), wouldHaveBeen(one) && h('small', wouldHaveBeen(one))],
    Began: (one) => time(one.fault_at),
    Duration: (one) => lasted(one.fault_at, one.resolved_at),
  });
  return [heading('Incidents'),
    h('div.card', fleet.incidents.length > 0 ? list : empty('No incident so far.'),
      leftOut(fleet.incidents, fleet.incidents_kept, 'fettle incidents'))];
}

function incidentSide(app, { runs, votes, lessons, earlier_faults: earlier = [] }) {
  const run = (id) => {
    const known = app.fleet.runs.find((one) => one.id === id);
    return known ? runCard(app, known) : card(`Run ${id}`, link('runs', id, 'Show its steps'));
  };
  return [
    [...runs].reverse().map(run),
    earlier.length > 0 && card('Earlier faults', null, h('ul.list', earlier.map((one) =>
      h('li', prose(one.reason), h('small', time(one.began_at), ' to ', time(one.ended_at)))))),
    votes.length > 0 && !isSingleHost(app.fleet) &&
      card('Votes at detection', null, h('ul.list', votes.map((vote) =>
        h('li.row', h('b.grow', vote.observer), muted(plain(vote.outcome)), badge(vote.opinion))))),
    lessons.length > 0 &&
      card('What would have helped', null,
        h('ul.list', lessons.map((one) => h('li', prose(one))))),
  ];
}

/** @type {(label: string, text: string) => unknown[]} */
const summaryLine = (label, text) => [h('b', `${label}: `), prose(text)];

export function incidentView(app) {
  const path = `incidents/${app.route.id}`;
  const listed = app.fleet.incidents.find(({ id }) => String(id) === app.route.id);
  const subject = listed ? `: ${listed.node || listed.service}` : '';
  return [heading(`Incident ${app.route.id}${subject}`, listed && incidentBadge(listed)),
    withDetail(app, path, (one) => [
      h('div.card', h('div.lead.row', h('p.grow', summaryLine('Users', one.summary.users)),
        incidentOrders(app, one)),
        h('p.lead', summaryLine('Cause', one.summary.cause)),
        h('p.lead', summaryLine(one.resolved_at ? 'Done' : 'Next', one.summary.action)),
        incidentFacts(one, [['Where', where(one)], ['Began', time(one.fault_at)],
          ['Runs as', runsAs(one)],
          ['Part of', one.part_of && link('incidents', one.part_of, `Incident ${one.part_of}`)]]),
        blocks(app, one).slice(1)),
      h('div.columns', card('Timeline', null, timeline(one)),
        h('div.stack', traceCard(one), incidentSide(app, one)))])];
}

function stepItem(step, run) {
  const results = step.tasks.filter(({ result }) => !result || !step.reason.includes(result))
    .map(({ host, state, result }) => `${host}: ${result || plain(state)}`);
  const took = lasted(step.started_at, step.finished_at ?? run.finished_at);
  return h('li', mark(toneOf(step.state)),
    h('span', h('b', step.id), ' ', muted(step.action),
      step.node && step.node !== run.node && [' on ', link('nodes', step.node)]),
    muted(step.state === 'would' ? 'would run' : step.state,
      step.attempt > 1 && ` · attempt ${step.attempt}`, took && [' · ', took]),
    [step.reason, ...results].map((line) => line && h('p', line)));
}

export function runCard(app, run) {
  const orders = runOrders(app, run);
  return card(`Run ${run.id}: ${run.playbook}`, runBadge(run),
    h('ol.timeline', { 'aria-label': 'Steps' }, run.steps.map((step) => stepItem(step, run))),
    orders && h('div.foot', orders));
}

function progress({ steps }) {
  const ended = steps.filter(({ state }) => ['succeeded', 'skipped'].includes(state)).length;
  return h('span.votes', steps.length <= STEP_MARKS_MAX &&
    steps.map(({ state }) => mark(toneOf(state))), muted(`${ended} of ${steps.length}`));
}

export function runsView({ fleet }) {
  const list = table('Runs', fleet.runs, {
    Run: (run) => [link('runs', run.id, `Run ${run.id}`), h('small', run.playbook)],
    State: (run) => [runBadge(run), run.mode === 'observe' && h('small', 'only observed')],
    Where: where,
    Steps: progress,
    Reason: (run) => run.reason,
    Began: (run) => time(run.started_at),
    Duration: (run) => lasted(run.started_at, run.finished_at),
  });
  return [heading('Runs'), about('A run is one execution of a playbook, such as a restart.'),
    h('div.card', fleet.runs.length > 0 ? list : empty('No playbook has run so far.'),
      leftOut(fleet.runs, fleet.runs_kept, 'fettle runs'))];
}

export function runView(app) {
  return [heading(`Run ${app.route.id}`), withDetail(app, `runs/${app.route.id}`, (run) => [
    h('div.card', run.reason && h('p.lead', run.reason), facts([
      ['Where', where(run)], ['Mode', capital(run.mode)], ['Began', time(run.started_at)],
      ['Duration', lasted(run.started_at, run.finished_at)],
      ['Cause', run.incident && link('incidents', run.incident, `Incident ${run.incident}`)]])),
    runCard(app, run)])];
}

/** Why each playbook ran, or did not. */
export const traceCard = ({ playbooks = {} }) => Object.keys(playbooks).length > 0 &&
  card('Playbooks', null, h('ul.list', Object.entries(playbooks).map(([name, why]) =>
    h('li', h('b', name), h('p.text', prose(why))))));
