// What the page reads of users' traffic, and how it words it. docs/reference/api.md explains the
// fields. Pure.
import { leadIncident, rowsOf } from './model.js';
import { capital, number, plain } from './words.js';

/**
 * @typedef {Record<string, number | null>} Figures null: the load balancer does not tell
 * @typedef {Record<string, (number | null)[]>} Series
 * @typedef {{service: string, kind: string, title: string, problem: string | null,
 *   since: string | null, now: Figures | null, last_hour: Figures}} ServiceTraffic
 * @typedef {{node: string, service: string, now: Figures | null, last_minute: Series,
 *   last_hour: Figures}} NodeTraffic
 * @typedef {{member: string, at: string, services: ServiceTraffic[], nodes: NodeTraffic[]}} Summary
 * @typedef {{service: string, node: string | null, step_ms: number, until: string, series: Series,
 *   nodes: {node: string, series: Series}[]}} History
 * @typedef {{view: string, id: string, query: Record<string, string | undefined>}} Route
 * @typedef {{name: string, service: string}} Node
 * @typedef {{id: number, service: string, node: string, verdict: string, fault_at: string,
 *   resolved_at: string | null}} Incident
 * @typedef {{id: number, service: string, node: string, playbook: string, mode: string,
 *   started_at: string}} Run
 * @typedef {{member: string, incidents: Incident[], runs: Run[],
 *   services: {name: string, steered: boolean, traffic_hosts?: string[]}[]}} Fleet
 * @typedef {object} Shown what the page shows
 * @property {Route} route
 * @property {Fleet} fleet
 * @property {Node[]} nodes
 * @property {Summary} [traffic]
 * @typedef {{at: number, tone: string, text: string, href: string}} Mark
 */

export const POLL_MS = 1000;
export const TROUBLED = 'waiting,rescuing,saved,lost';
const QUERY_BYTES_MAX = 900; // the API reads 1,023 bytes of one parameter
const SHORT_LIST = '5';
/** Until the member has seen this much, most of an hour's chart would be empty. */
const HOUR_AFTER_MS = 10 * 60000;

/** @param {Summary} [traffic] */
export const hasGateway = (traffic) => traffic?.services.some(({ kind }) => kind === 'gateway');

/**
 * Reads of the summary, with the nodes that are shown. It is one, unless the names are very long.
 * @param {Shown} shown
 */
export function summaryPaths({ route, nodes }) {
  const rows = route.view === 'nodes' && route.id ? [{ name: route.id }] : rowsOf(nodes, route);
  const lists = [''];
  for (const { name } of rows) {
    const last = lists.pop() ?? '';
    if (last.length + name.length < QUERY_BYTES_MAX) lists.push(last ? `${last},${name}` : name);
    else lists.push(last, name);
  }
  return lists.map((list) => `traffic?nodes=${list}`);
}

/**
 * The service whose chart is shown: the chosen one, else one in trouble, else the first.
 * @param {Shown} shown
 */
export function chartedService({ route, fleet, nodes, traffic }) {
  /** @type {(name?: string) => ServiceTraffic | undefined} */
  const named = (name) => traffic?.services.find(({ service }) => service === name);
  if (route.view === 'nodes') return named(nodes.find(({ name }) => name === route.id)?.service);
  if (route.view !== '') return undefined;
  return named(route.query.service) ?? named(leadIncident(fleet)?.service) ??
    named(fleet.services.find(({ name }) => named(name))?.name);
}

/** @param {Shown} shown */
export function rangeOf(shown) {
  const { range } = shown.route.query;
  if (range === '5m' || range === '1h') return range;
  const since = chartedService(shown)?.since;
  const seen = since && shown.traffic ? Date.parse(shown.traffic.at) - Date.parse(since) : 0;
  return seen < HOUR_AFTER_MS ? '5m' : '1h';
}

/** @param {Shown} shown @returns {string} empty: no chart is shown */
export function historyPath(shown) {
  const service = chartedService(shown)?.service;
  const node = shown.route.view === 'nodes' ? `&node=${shown.route.id}` : '';
  return service ? `traffic/${service}?range=${rangeOf(shown)}${node}` : '';
}

/** @param {Shown} shown @returns {string} empty: no list is shown */
export function requestsPath(shown) {
  const { view, id, query } = shown.route;
  /** @type {(filter: Record<string, string | undefined>) => string} */
  const path = (filter) => `requests?${Object.entries(filter)
    .flatMap(([key, value]) => (value ? [`${key}=${encodeURIComponent(value)}`] : [])).join('&')}`;
  if (view === 'requests') {
    const { result, node, service } = query;
    return path(query.id?.trim() ? { id: query.id.trim() } : { result, node, service });
  }
  if (view === '' && hasGateway(shown.traffic)) return path({ result: TROUBLED, limit: SHORT_LIST });
  return chartedService(shown)?.kind === 'gateway' ? path({ node: id, limit: SHORT_LIST }) : '';
}

/**
 * The faults and repairs of a service, or of one of its nodes, the oldest first.
 * @param {Fleet} fleet
 * @param {{service: string, node: string | null}} of
 * @returns {Mark[]}
 */
export function marksOf({ incidents, runs }, { service, node }) {
  /** @type {(one: {service: string, node: string}) => boolean} */
  const concerns = (one) => one.service === service && (!node || one.node === node);
  /** @type {(at: string, tone: string, text: string, href: string) => Mark} */
  const mark = (at, tone, text, href) => ({ at: Date.parse(at), tone, text, href });
  return [
    ...incidents.filter(concerns).flatMap((one) => {
      const [name, href] = [one.node || one.service, `#/incidents/${one.id}`];
      return [mark(one.fault_at, 'bad', `Fault of ${name}`, href),
        ...(one.resolved_at ? [mark(one.resolved_at, 'good', `${name} resolved`, href)] : [])];
    }),
    ...runs.filter((one) => concerns(one) && one.mode !== 'observe').map((one) =>
      mark(one.started_at, 'busy', `${one.playbook}${one.node && ` on ${one.node}`}`, `#/runs/${one.id}`)),
  ].sort((a, b) => a.at - b.at);
}

/** `0.25`, `7.5`, `1,240`, `38k`; a dash for what is not known. @param {number | null} [value] */
export function amount(value) {
  if (typeof value !== 'number') return '–';
  if (value >= 1e6) return `${Number((value / 1e6).toPrecision(3))}M`;
  if (value >= 1e4) return `${Number((value / 1e3).toPrecision(3))}k`;
  return value < 10 ? String(Number(value.toPrecision(2))) : number(Math.round(value));
}

/** @type {Record<string, string>} */
const REASONS = {
  moved: 'began anew at a node that worked',
  continued: 'went on where it had stopped',
  waited: 'waited until a node could take it',
  server_error: 'the node responded with an error',
  not_repeatable: 'it cannot be sent twice',
  not_continuable: 'no peer can continue this response',
  unproven: 'the engine is not proven to continue a stream',
  two_deaths: 'twice a node failed while serving it',
  fatal: 'twice a node failed while reading it',
  refused: 'the same request has ended two nodes',
  attempts: 'three attempts failed',
  no_server: 'no node could take it',
  unserved: 'the client got nothing, and gave up',
  ended: 'an operator ended it',
  client_left: 'the client left during the rescue',
  shutdown: 'the gateway stopped, or ran short of memory or time',
  too_many_connections: 'the gateway had too many connections',
  no_memory: 'the gateway was short of memory',
  path_not_allowed: 'the path is closed',
  model_not_found: 'no service has this model',
  key_refused: 'it lacked the API key',
};

/** @type {Record<string, string>} by the cause of an attempt's end, or else by that end */
const ENDINGS = {
  whole: 'Completed',
  died: 'The node failed',
  unreachable: 'The node took no connection',
  broken: 'The response broke off, or the node was failing',
  full: 'The node was full',
  error: 'The node responded with an error',
  nonsense: 'The node wrote one token again and again, and a peer did not',
  no_model: 'The node lacks the model',
  ignored: 'The node took the request, and never began it',
  no_stored_response: 'The node lacks the stored response',
  queued: 'It only queued there, and a peer had room',
  yielded: 'It made room for another request',
  cannot_continue: 'The node could not continue the response',
  closed_idle: 'The node had just closed the idle connection',
  gateway_shortage: 'The gateway was short of connections or memory',
  cut: 'The response broke off',
  refused: 'The node refused it',
  left: 'The client left',
  overtaken: 'The node stalled, and a second attempt won',
  dropped: 'The gateway closed it',
};

/** @type {(words: Record<string, string>, name: string) => string} */
const worded = (words, name) => capital(Object.hasOwn(words, name) ? words[name] : plain(name));

/** @param {string} reason why a request was saved, lost or refused */
export const reasonWords = (reason) => worded(REASONS, reason);

/** @param {{end?: string, cause?: string}} attempt */
export const endingWords = ({ end, cause }) => worded(ENDINGS, cause ?? end ?? 'running');
