// Views of nodes: the table, and one node with its traffic, votes and probes.
import { agreementCard } from './agreement.js';
import { h } from './dom.js';
import { serviceOfOnly, summaryLines } from './engine.js';
import { gpusCard } from './gpus.js';
import { nextLine, runCard, traceCard } from './history.js';
import { nodeOrders } from './orders.js';
import {
  CONDITION_TONES, NODE_STATES, distinct, isSingleHost, matching, nextAct, pageOf, runsAs, toneOf,
} from './model.js';
import {
  badge, card, empty, errorBars, facts, hashOf, heading, latencyLine, link, mark, muted, pager,
  prose, since, table, time, withDetail,
} from './parts.js';
import { requestsCard } from './requests.js';
import { trafficCard, trafficColumns } from './traffic.js';
import { capital, number, plain, withoutUpMember } from './words.js';

export const stateWords = (state) => (state === 'out' ? 'out of traffic' : state);

function traffic(node) {
  if (!node.steered) return muted('Only watched');
  if (node.diverted) return [h('b', 'Diverted'), h('small', node.diversion.reason)];
  if (node.diversion?.would_since && node.verdict !== 'down') {
    return [h('b', 'Would be diverted'), h('small', node.diversion.reason)];
  }
  if (node.gets_traffic) {
    return node.verdict === 'down' ? h('b.ink.bad', 'Still in traffic') : 'In traffic';
  }
  if (node.role === 'standby') return 'Standby';
  if (node.admin === 'in_service') return h('b', 'Gets no traffic');
  return [h('b', capital(node.admin)), node.by_person && h('small', 'by an operator')];
}

function votes(node) {
  const all = Object.entries(node.votes);
  const title = all.map(([member, vote]) => `${withoutUpMember(member)}: ${vote}`).join(', ') ||
    'no observer';
  const agree = all.filter(([, vote]) => vote === node.verdict).length;
  return h('span.votes', { title, role: 'img', 'aria-label': title },
    all.map(([, vote]) => mark(toneOf(vote))), muted(`${agree} of ${all.length}`));
}

export function nodeTable(app, rows) {
  return table('Nodes', rows, {
    Node: (node) => {
      const isOnly = serviceOfOnly(app.fleet, node.name);
      return [link('nodes', node.name, isOnly ? node.service : node.name),
        h('small', [!isOnly && node.service, node.host, node.zone, runsAs(node)].filter(Boolean).join(' · '))];
    },
    Verdict: (node) => [badge(node.verdict), ' ',
      muted(node.stale ? 'stale' : ['for ', since(node.since)]),
      node.verdict !== 'healthy' && h('small.reason', node.reason),
      nextAct(node) && h('small.reason', h('b', 'Next: '), prose(nextAct(node)))],
    Traffic: traffic,
    ...(!isSingleHost(app.fleet) && { Votes: votes }),
    ...trafficColumns(app, rows),
  });
}

function filters({ fleet, nodes, route: { query }, replaceRoute }) {
  const changed = (more) => hashOf('nodes', { ...query, page: '', ...more });
  const chip = (state) => {
    const found = matching(nodes, { ...query, state }).length;
    const current = (query.state ?? '') === state;
    return (found > 0 || current || !state) &&
      h('a.chip', { key: state, href: changed({ state }), 'aria-current': current },
        state && mark(toneOf(state)), capital(stateWords(state) || 'all'), ' ',
        muted(number(found)));
  };
  const oninput = ({ target }) => replaceRoute(changed({ [target.name]: target.value }));
  const option = (value, text) =>
    h('option', { key: value, value, selected: value === (query.service ?? '') }, text);
  return h('div.row', { role: 'search' },
    h('input', { id: 'search', type: 'search', name: 'q', value: query.q ?? '', oninput,
      'aria-label': 'Find nodes', placeholder: 'Name, host, zone or address' }),
    h('select', { name: 'service', value: query.service ?? '', oninput, 'aria-label': 'Service' },
      option('', 'All services'), fleet.services.map(({ name }) => option(name, name))),
    ['', ...NODE_STATES].map(chip));
}

export function nodesView(app) {
  const page = pageOf(matching(app.nodes, app.route.query), app.route.query.page);
  return [heading('Nodes'), filters(app),
    h('div.card', page.total > 0 ? nodeTable(app, page.rows) : empty('No node matches.'),
      pager(page, app.route))];
}

/** The same form and rules as GET /v1/trends. */
function trendOf({ probe, detail, looks }) {
  const blind = ({ outcome }) => ['nothing', 'cannot_probe'].includes(outcome);
  const fine = (look) => blind(look) || ['pass', 'full'].includes(look.outcome);
  return {
    name: probe,
    detail: detail || plain(looks.at(-1)?.outcome ?? ''),
    took_ms: looks.map((look) => (blind(look) ? null : look.took_ms)),
    failed: looks.flatMap((look, i) => (fine(look) ? [] : [i])),
  };
}

function probesCard({ probes, seen_from: member, observers }) {
  const others = observers.filter((name) => name !== member).join(', ');
  return card('Probes', muted(`sent by ${member}, not by users`), probes.length === 0
    ? empty(`${member} has not probed this node.`, others && ` Open the web UI of ${others}.`)
    : table('Probes', probes.map(trendOf), {
      Probe: (one) => one.name, 'Newest result': (one) => one.detail,
      Latency: latencyLine, Errors: errorBars,
    }));
}

function votesCard(node, { opinions }) {
  const rows = Object.entries(node.votes).map(([name, vote]) =>
    ({ name, vote, ...opinions.find(({ observer }) => observer === name) }));
  const said = (one) => `${one.class}: ${plain(one.outcome)}`;
  return card('Votes', null, table('Votes', rows, {
    Observer: (row) => row.name,
    Vote: (row) => badge(row.vote),
    Reported: (row) => row.at && time(row.at),
    Result: (row) => row.classes?.map(said).join(', '),
  }));
}

function whyCard({ kept_out_by: keeper, would, blocked_by: blocks, others, unmet }) {
  const lines = [
    keeper && `Kept out of traffic by ${keeper === 'a person' ? 'an operator' : keeper}.`,
    would && `Playbook ${would.playbook} (${would.mode}) applies, because ${would.reason}`,
    ...distinct(blocks).map(({ reason, until }) =>
      ['Blocked', until && [' until ', time(until)], `: ${reason}`]),
    ...others, ...unmet,
  ].filter(Boolean);
  return lines.length > 0 &&
    card('What Fettle does', null, h('ul.list', lines.map((line) => h('li', line))));
}

export function nodeView(app) {
  const { id } = app.route;
  const node = app.nodes.find(({ name }) => name === id);
  if (!node) return [heading(id), empty('The spec has no node of this name.')];
  const incident = app.fleet.incidents.find((one) => one.node === id);
  const own = serviceOfOnly(app.fleet, id)?.summary;
  return [
    own ? h('div.summary', h('div', h('h1', mark(CONDITION_TONES[own.condition]), own.headline), summaryLines(own)))
      : heading(id, badge(node.verdict), node.stale && badge('stale')),
    h('div.card', !own && node.reason && h('p.lead', node.reason), facts([
      ['Service', !own && h('a', { href: hashOf('nodes', { service: node.service }) }, node.service)],
      ['Traffic', traffic(node)], ['Verdict since', time(node.since)], ['Address', node.address],
      ['Host', !isSingleHost(app.fleet) && node.host], ['Runs as', runsAs(node)], ['Zone', node.zone],
      ['Role', !own && capital(node.role)],
      ['Stands in for', node.stands_for],
      ['Last incident', incident && link('incidents', incident.id, `Incident ${incident.id}`)]]),
    !own && nextLine(node), nodeOrders(app, node)),
    withDetail(app, `nodes/${id}/why`,
      (why) => [whyCard(why), traceCard(why), why.runs.map((run) => runCard(app, run))]),
    node.steered && trafficCard(app), requestsCard(app),
    withDetail(app, `nodes/${id}`,
      (more) => [gpusCard(more), agreementCard(more), probesCard(more),
        !isSingleHost(app.fleet) && votesCard(node, more)]),
  ];
}
