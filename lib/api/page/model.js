// The page's decisions: what comes first, how bad it is, and how fresh. Pure.
import { age, capital, clock, count, few } from './words.js';

export const ROWS = 25;
export const NODE_STATES = ['down', 'degraded', 'unknown', 'out', 'standby', 'healthy'];
const OVERVIEW_ROWS = 6;
const OLD_MS = 20000; // two polls

const TONES = {
  good: ['healthy', 'succeeded', 'passed', 'resolved', 'leader', 'follower', 'live'],
  warn: ['degraded', 'warning', 'waiting', 'paused', 'going_back', 'taken_back', 'rolled_back',
    'candidate', 'pre-candidate'],
  bad: ['down', 'critical', 'failed', 'unreachable', 'lost'],
  busy: ['running', 'changing', 'watching', 'breaking', 'broken', 'ending', 'out', 'standby'],
};
export const toneOf = (word) => Object.keys(TONES).find((t) => TONES[t].includes(word)) ?? 'idle';

export function routeOf(hash) {
  const [path, query] = hash.replace(/^#\/?/, '').split('?');
  const [view, id = ''] = path.split('/');
  const named = /^(?!\.+$)[\w.-]{1,63}$/.test(id); // the id becomes part of a request's path
  return { view, id: named ? id : '', query: Object.fromEntries(new URLSearchParams(query)) };
}

export const REPORT_PERIODS = { '24h': 'Day', '7d': 'Week', '30d': 'Month' };
export const reportPeriod = (query) => (Object.hasOwn(REPORT_PERIODS, query.since) ? query.since : '7d');
export const reportPath = (query) => `report?since=${reportPeriod(query)}`;

export function stateOf(node) {
  if (node.verdict !== 'healthy') return node.verdict;
  if (node.stale) return 'unknown';
  if (node.gets_traffic) return 'healthy';
  return node.role === 'standby' ? 'standby' : 'out';
}

/** All nodes, the worst first, and otherwise in the order of the spec. */
export function nodesOf(fleet) {
  return fleet.services
    .flatMap(({ name, steered, nodes }) =>
      nodes.map((node) => ({ ...node, service: name, steered, state: stateOf(node) })))
    .sort((a, b) => NODE_STATES.indexOf(a.state) - NODE_STATES.indexOf(b.state));
}

export function matching(nodes, { q = '', service, state }) {
  const wanted = q.trim().toLowerCase();
  const text = (n) => `${n.name} ${n.service} ${n.host} ${n.zone} ${n.address}`.toLowerCase();
  return nodes.filter((node) => (!service || node.service === service) &&
    (!state || node.state === state) && text(node).includes(wanted));
}

export function pageOf(list, wanted) {
  const last = Math.max(1, Math.ceil(list.length / ROWS));
  const page = Math.min(last, Math.max(1, parseInt(wanted, 10) || 1));
  return { page, last, total: list.length, rows: list.slice((page - 1) * ROWS, page * ROWS) };
}

/** The nodes that the route shows as rows. */
export function rowsOf(nodes, { view, id, query }) {
  if (view === '') return nodes.slice(0, OVERVIEW_ROWS);
  return view === 'nodes' && !id ? pageOf(matching(nodes, query), query.page).rows : [];
}

/**
 * One for each fault: the outage of an only node is part of that node's incident.
 * @param {{incidents: any[]}} fleet
 */
export const listedIncidents = (fleet) => fleet.incidents.filter((one) => !one.part_of);
export const openIncidents = (fleet) => listedIncidents(fleet).filter((one) => !one.resolved_at);
export const gravityOf = (incident) => (incident.node ? incident.verdict : incident.severity);

/**
 * The names of the services in observe mode.
 * @param {{services: {name: string, mode?: string}[]}} fleet
 * @returns {string[]}
 */
export const observing = (fleet) =>
  fleet.services.filter(({ mode }) => mode === 'observe').map(({ name }) => name);

/**
 * What was only recorded for a node's incident, as a sentence. Empty if nothing was.
 * @param {{node: string, would_have_been?: string[]}} incident
 * @returns {string}
 */
export function wouldHaveBeen({ node, would_have_been: words = [] }) {
  return node && words.length > 0 ? `${node} would have been ${words.join(' and ')}.` : '';
}

/** One rule may hold back both the isolation and the repair. */
export const distinct = (holds) => [...new Map(holds.map((one) => [one.reason, one])).values()];

/** @param {{cluster: {members: unknown[]}}} fleet */
export const isSingleHost = (fleet) => fleet.cluster.members.length === 1;

/**
 * The service, if Fettle has only one engine.
 * @template {{nodes: unknown[], summary?: object}} T
 * @param {{services: T[]}} fleet
 * @returns {T | undefined}
 */
export const onlyEngine = ({ services }) =>
  (services.length === 1 && services[0].nodes.length === 1 && services[0].summary ? services[0] : undefined);

/**
 * `container llm2`; empty if the spec names neither a unit nor a container.
 * @param {{unit?: string, container?: string}} node
 */
export function runsAs({ unit, container }) {
  if (container) return `container ${container}`;
  if (unit === 'fettle-up') return 'a command of fettle up';
  return unit ? `unit ${unit}` : '';
}

/**
 * What happens next to a node, with the key that changes it. Empty if it needs nothing.
 * @param {{next_act?: {what: string, text: string, key: string}}} node
 */
export function nextAct({ next_act: next }) {
  if (!next?.text) return '';
  return next.key ? `${next.text} Setting: \`${next.key}\`.` : next.text;
}

/**
 * A timeline without repetitions, as `fettle incidents ID` shows it. Each entry has `times`, the
 * time `until` which it was repeated, and whether it is of an `earlier` fault of the incident.
 * @param {{timeline: {at: string, what: string, reason: string}[]}} incident
 */
export function folded({ timeline }) {
  const subject = ({ what, reason }) => `${what} ${what === 'blocked' ? reason.split(':')[0] : reason}`;
  const rows = [];
  let first = 0; // the first row of the current fault
  let resolved = false;
  for (const entry of timeline) {
    if (resolved && entry.what === 'incident.opened') first = rows.length;
    if (entry.what.startsWith('incident.')) resolved = entry.what === 'incident.resolved';
    const from = /^(blocked$|step\.|run\.|alert\.)/.test(entry.what) ? first : rows.length - 1;
    const row = rows.slice(Math.max(first, from)).find((one) => subject(one) === subject(entry));
    if (row) Object.assign(row, { reason: entry.reason, until: entry.at, times: row.times + 1 });
    else rows.push({ ...entry, until: entry.at, times: 1 });
  }
  return rows.map((row, i) => ({ ...row, earlier: i < first }));
}

/** The open incident whose timeline the overview shows. */
export function leadIncident(fleet) {
  const rank = (one) => ['warning', 'degraded', 'down', 'critical'].indexOf(gravityOf(one));
  return openIncidents(fleet).sort((a, b) => rank(b) - rank(a))[0];
}

/** The reads that a route needs beside the overview. */
export function detailPaths(fleet, { view, id, query }) {
  if (view === 'report') return [reportPath(query)];
  const open = view === '' ? leadIncident(fleet)
    : view === 'incidents' && openIncidents(fleet).find((one) => String(one.id) === id);
  if (open) return [`incidents/${open.id}`, open.node && `nodes/${open.node}/why`].filter(Boolean);
  if (id && view === 'nodes') return [`nodes/${id}`, `nodes/${id}/why`];
  return id && ['incidents', 'runs'].includes(view) ? [`${view}/${id}`] : [];
}

/** The summary of the service that is worst off; undefined if all are healthy. */
export function worstSummary({ services }) {
  const rank = ({ condition }) => Object.keys(CONDITION_TONES).indexOf(condition);
  return services.map((one) => one.summary).filter((one) => one && rank(one) > 0).sort((a, b) => rank(b) - rank(a))[0];
}

/** The fleet in one sentence, a lost host first: [tone, text]. */
export function headline(fleet, nodes) {
  const [tone, text] = stateOfNodes(fleet, nodes);
  const lost = fleet.cluster.members.filter((one) => one.lost_since).map((one) => one.name);
  if (lost.length === 0) return [tone, text];
  const hosts = lost.length > 1 ? `Hosts ${few(lost)} are` : `Host ${lost[0]} is`;
  return [tone === 'bad' ? tone : 'warn', `${hosts} lost. ${text}`];
}

export const CONDITION_TONES = {
  healthy: 'good', paused: 'idle', unknown: 'idle', starting: 'busy', impaired: 'warn', down: 'bad',
};

function stateOfNodes(fleet, nodes) {
  const { condition, headline: words } = onlyEngine(fleet)?.summary ?? {};
  if (condition === 'healthy' && fleet.open_incidents > 0) {
    return [fleet.critical.length > 0 ? 'bad' : 'warn', `${words}, but an incident is open`];
  }
  if (condition) return [CONDITION_TONES[condition] ?? 'idle', words];
  const dead = fleet.services.filter((one) => one.total > 0 && one.serving === 0);
  if (dead.length > 0) return ['bad', `No node serves ${few(dead.map((one) => one.name))}`];
  const failing = fleet.services.filter((one) => one.outage);
  if (failing.length > 0) return ['bad', `Most requests to ${few(failing.map((one) => one.name))} fail`];
  const say = (state, words) => {
    const found = nodes.filter((node) => node.state === state);
    if (found.length === 0) return '';
    return `${found.length > 1 ? `${count(found.length, 'node')} are` : `${found[0].name} is`} ` +
      (words ?? state);
  };
  const sick = [say('down'), say('degraded')].filter(Boolean).join(', ');
  const tone = say('down') || fleet.critical.length > 0 ? 'bad' : 'warn';
  if (sick) return [tone, sick];
  if (fleet.open_incidents > 0) return [tone, count(fleet.open_faults, 'open incident')];
  if (nodes.length === 0) return ['idle', 'No services yet'];
  if (say('unknown')) return ['idle', say('unknown', 'without a current verdict')];
  if (say('out')) return ['busy', say('out', 'out of traffic')];
  if (nodes.length === 1) return ['good', `${nodes[0].name} is healthy`];
  return ['good', `All ${count(nodes.length, 'node')} are healthy`];
}

/** Whether users still reach the nodes that are down. Empty if no node is down. */
export function impact(nodes) {
  const down = nodes.filter((node) => node.verdict === 'down');
  const names = (wanted) => few(down.filter(wanted).map((node) => node.name));
  return [
    ['Still in traffic', names((node) => node.steered && node.gets_traffic)],
    ['Traffic not steered by Fettle', names((node) => !node.steered)],
    ['Out of traffic', names((node) => node.steered && !node.gets_traffic)],
  ].filter(([, list]) => list).map(([what, list]) => `${what}: ${list}.`).join(' ');
}

/** Whether the data can be trusted. `warning` stays the same while its cause does: it is spoken. */
export function freshness({ fleet, readAt, failure, streaming }, now) {
  const why = failure?.status
    ? `${capital(failure.message)}.` : `${fleet?.member ?? 'The member'} does not respond.`;
  if (!fleet) return { tone: 'idle', word: 'Connecting', warning: failure && `${why} Retrying.` };
  if (failure || now - readAt > OLD_MS) {
    const asOf = readAt - (fleet.stale_ms ?? 0);
    const advice = isSingleHost(fleet) ? 'Fettle may be stopped: run fettle status on its host.'
      : "Reconnecting; you can also open another member's web UI.";
    const next = failure ? `${why} ${advice}` : '';
    return {
      tone: 'bad',
      word: `Stale for ${age(now - asOf)}`,
      warning: `This page is stale: it shows the state of ${clock(asOf, now)}. ${next}`,
    };
  }
  if (fleet.own_view) {
    const word = `No leader for ${age(fleet.stale_ms + now - readAt)}`;
    return { tone: 'warn', word, warning: fleet.own_view, own: true };
  }
  if (fleet.stale_ms !== undefined) {
    const { leader } = fleet.cluster;
    const cause = leader ? `The leader ${leader} did not confirm this data.`
      : 'No leader responds.';
    return {
      tone: 'warn',
      word: leader ? 'Unconfirmed' : `No leader for ${age(fleet.stale_ms + now - readAt)}`,
      warning: `${cause} This is the last state that ${fleet.member} knows, and it may be stale. ` +
        'Check the members.',
    };
  }
  return streaming ? { tone: 'good', word: 'Live' } : { tone: 'idle', word: 'Polling' };
}

/** The least pause between two refreshes. A large fleet or a slow member is asked less often. */
export const pauseMs = (nodes, tookMs) => Math.min(10000, Math.max(1000, nodes, 4 * tookMs));
