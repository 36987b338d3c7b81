// The first view: how the fleet is, how its users fare, what needs a person, and what Fettle is doing.
import { h } from './dom.js';
import { summaryLines } from './engine.js';
import { blocks, incidentBadge, incidentFacts, timeline } from './history.js';
import {
  NODE_STATES, headline, impact, isSingleHost, leadIncident, observing, onlyEngine,
  listedIncidents, openIncidents, rowsOf, stateOf, toneOf, worstSummary,
} from './model.js';
import { nodeTable, stateWords } from './nodes.js';
import { incidentOrders, runOrders } from './orders.js';
import {
  badge, card, empty, hashOf, link, mark, muted, prose, since, time, withDetail,
} from './parts.js';
import { budgetLeft, memberState, rolloutItem } from './plans.js';
import { requestsCard } from './requests.js';
import { rescueLine, trafficCard, trafficLine } from './traffic.js';
import { count, few, number } from './words.js';

const NAMED_TILES_MAX = 12;
const LISTED_MAX = 3;
const tiles = new WeakMap(); // by service of one answer: thousands are not made anew each second

const more = (view, text) => h('a', { href: `#/${view}` }, text);

function summary(app) {
  const { fleet, nodes, fresh } = app;
  const [tone, text] = headline(fleet, nodes);
  const engine = onlyEngine(fleet);
  const told = engine?.summary ?? worstSummary(fleet);
  const source = fresh.own ? `As ${fleet.member} sees it` : 'Last known';
  const { members } = fleet.cluster;
  const serving = fleet.services.reduce((sum, one) => sum + (one.summary?.condition === 'down' ? 0 : one.serving), 0);
  const up = members.filter((one) => toneOf(memberState(one)) !== 'bad').length;
  const figure = (view, name, n, of) => h('a', { href: `#/${view}` },
    h('b', number(n), of !== undefined && muted(` / ${number(of)}`)), ' ', h('small', name));
  return h('div.summary',
    h('div',
      h('h1', mark(fresh.warning ? 'idle' : tone), fresh.warning ? `${source}: ${text}` : text),
      told && !engine && h('p.text', h('b', `${told.headline}.`)),
      told && summaryLines(told),
      h('p.muted', [!engine && impact(nodes), rescueLine(app)].filter(Boolean).join(' '))),
    h('div.figures', !engine && figure('nodes', 'Nodes serving', serving, nodes.length),
      figure('incidents', 'Open incidents', fleet.open_faults),
      !isSingleHost(fleet) && figure('members', 'Members up', up, members.length)));
}

function notices(app) {
  const { fleet } = app;
  const notice = (tone, title, text, orders) => h('li.notice', { class: tone, key: title },
    h('p.grow', h('b.ink', title), ' ', text), orders);
  const some = (list, view) => [list.slice(0, LISTED_MAX).map(view), list.length > LISTED_MAX &&
    h('li.muted', `and ${list.length - LISTED_MAX} more: `, h('code', 'fettle status'))];
  const term = ({ until, by, reason }) =>
    [' until ', time(until), by && ` by ${by}`, reason && `: ${reason}`];
  const waits = ({ id, awaits, playbook, node }) => {
    const run = fleet.runs.find((one) => one.id === id);
    return notice('warn', `Needs ${awaits}`,
      [link('runs', id, `Run ${id}`), `: ${playbook}`, node && [' on ', link('nodes', node)]],
      run && runOrders(app, run));
  };
  const drills = fleet.drills.flatMap((one) => one.reports).filter((one) => !one.finished_at);
  return h('ul.notices',
    some(fleet.undelivered, (one) =>
      notice('bad', 'Alerts do not arrive', `${one.receiver}: ${one.reason}`)),
    some(fleet.awaiting, waits),
    some(fleet.freezes, (one) =>
      notice('warn', 'Frozen', [one.service || 'all services', term(one)])),
    observing(fleet).length > 0 && notice('idle', 'Observe mode',
      [`${few(observing(fleet))}: Fettle changes nothing. `, more('incidents', 'What it would have done')]),
    some(drills, (one) => notice('busy', 'Drill',
      [more('drills', one.drill), ` breaks ${one.node} on purpose`])),
    some(fleet.doubts, (one) => notice('warn', 'Drill failed', `${one.playbook}: ${one.reason}`)),
    some(fleet.silences, (one) => notice('idle', 'Silenced', [one.name, term(one)])),
    some(fleet.maintenance.filter((one) => one.until), (one) =>
      notice('idle', 'Maintenance', [few(one.nodes), term(one)])),
    some(fleet.maintained_hosts, (one) => notice('idle', 'Maintenance', [`host ${one.host}`, term(one)])),
    some(fleet.notes, (note) => notice('idle', 'Note', prose(note))));
}

/** Many tiles are one picture. Keyboards and screen readers reach the nodes by the table. */
function tilesOf({ nodes }) {
  const title = (node) => `${node.name}: ${stateWords(stateOf(node))}`;
  if (nodes.length <= NAMED_TILES_MAX) {
    return h('div.named', nodes.map((node) => h('a', {
      key: node.name, class: toneOf(stateOf(node)), title: title(node), 'aria-label': title(node),
      href: `#/nodes/${encodeURIComponent(node.name)}`,
    }, mark(toneOf(stateOf(node))), node.name)));
  }
  const label = NODE_STATES.map((state) => [nodes.filter((n) => stateOf(n) === state), state])
    .filter(([found]) => found.length > 0)
    .map(([found, state]) => `${found.length} ${stateWords(state)}`).join(', ');
  const onclick = ({ target }) => {
    if (target.dataset.node) location.hash = `#/nodes/${target.dataset.node}`;
  };
  return h('div.tiles', { role: 'img', 'aria-label': label, onclick }, nodes.map((node) =>
    h('i.mark', { class: toneOf(stateOf(node)), title: title(node), 'data-node': node.name })));
}

function servicesCard(app) {
  const { fleet, budgets } = app;
  const item = (service) => {
    const { name, verdict, serving, total, outage } = service;
    const budget = budgets.find((one) => one.service === name)?.budget;
    if (!tiles.has(service)) tiles.set(service, tilesOf(service));
    return h('li.item', { key: name },
      h('div.row', h('h3', h('a', { href: hashOf('nodes', { service: name }) }, name)),
        badge(verdict), h('span.muted.grow', outage || `${number(serving)} of ${number(total)} serving`),
        budget && h('small', budgetLeft(budget, 'error budget left'))),
      trafficLine(app, name), tiles.get(service));
  };
  const rank = ({ verdict }) => NODE_STATES.indexOf(verdict);
  const legend = ['healthy', 'degraded', 'down', 'out', 'unknown'].map((state) =>
    h('span.votes', mark(toneOf(state)), muted(stateWords(state))));
  return card('Services', h('small.row', { 'aria-hidden': 'true' }, legend),
    fleet.services.length === 0
      ? empty('Run ', h('code', 'fettle setup'), ' to find the services of this host.')
      : h('ul.list', [...fleet.services].sort((a, b) => rank(a) - rank(b)).map(item)));
}

function leadCard(app, lead) {
  return card(`Incident ${lead.id}: ${lead.node || lead.service}`, incidentBadge(lead),
    h('p.lead', prose(lead.reason)),
    incidentFacts(lead), blocks(app, lead),
    withDetail(app, `incidents/${lead.id}`, (one) => timeline(one, true)),
    h('div.foot', h('span.grow', link('incidents', lead.id, 'Whole timeline')),
      incidentOrders(app, lead)));
}

function incidentsCard({ fleet }, lead) {
  const others = lead ? openIncidents(fleet).filter((one) => one !== lead) : listedIncidents(fleet);
  if (lead && others.length === 0) return null;
  const item = (one) => h('li', { key: one.id },
    h('div.row', h('b.grow', link('incidents', one.id, one.node || one.service)),
      muted(since(one.fault_at), ' ago'), incidentBadge(one)), h('small', one.reason));
  return card(lead ? 'Also open' : 'Recent incidents', more('incidents', 'All incidents'),
    others.length === 0 ? empty('No incident so far.')
      : h('ul.list', others.slice(0, LISTED_MAX).map(item)));
}

function votersCard({ fleet }) {
  const voters = fleet.cluster.members.filter(({ role }) => role === 'voter');
  return card('Voters', more('members', 'All members'), h('ul.list', voters.map((one) =>
    h('li.row', h('b', one.name), h('span.muted.grow', one.zone), badge(memberState(one))))));
}

export function overviewView(app) {
  const { fleet, nodes, route } = app;
  const lead = leadIncident(fleet);
  const rollouts = fleet.rollouts.filter((one) => one.started_at && !one.finished_at);
  const rows = rowsOf(nodes, route);
  const hasReplicas = fleet.services.some((one) => one.nodes.length > 1);
  const nodesCard = nodes.length > 1 && card(hasReplicas ? 'Nodes, worst first' : 'Engines',
    more('nodes', `All ${count(nodes.length, hasReplicas ? 'node' : 'engine')}`), nodeTable(app, rows));
  const allFit = rows.length === nodes.length; // then the table says more than the services' tiles
  if (onlyEngine(fleet)) {
    return [summary(app), notices(app), lead && leadCard(app, lead), trafficCard(app), requestsCard(app),
      incidentsCard(app, lead)];
  }
  return [summary(app), notices(app), trafficCard(app), allFit && nodesCard, requestsCard(app),
    h('div.columns',
      h('div.stack', servicesCard(app), rollouts.length > 0 &&
        card('Rollouts', null, h('ul.list', rollouts.map((one) => rolloutItem(app, one))))),
      h('div.stack', { class: lead && 'urgent' }, lead && leadCard(app, lead),
        incidentsCard(app, lead), !lead && !isSingleHost(fleet) && votersCard(app))),
    !allFit && nodesCard];
}
