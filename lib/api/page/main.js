// The frame of the page: navigation, sign-in, and when to draw. docs/guide/daily-tasks.md explains the page.
import { token } from './api.js';
import { draw, h } from './dom.js';
import { incidentView, incidentsView, runView, runsView } from './history.js';
import { Live } from './live.js';
import { freshness, headline, isSingleHost, onlyEngine, routeOf } from './model.js';
import { nodeView, nodesView } from './nodes.js';
import { overviewView } from './overview.js';
import { empty, heading, mark, muted } from './parts.js';
import { budgetsView, drillsView, membersView, rolloutsView } from './plans.js';
import { reportView } from './report.js';
import { requestsView } from './requests.js';
import { TrafficFeed } from './traffic_feed.js';
import { hasGateway } from './traffic_model.js';

const TICK_MS = 1000;
const TYPING_MS = 250;
const VIEWS = new Map([
  ['', { name: 'Overview', all: overviewView }],
  ['nodes', { name: 'Nodes', all: nodesView, one: nodeView }],
  ['requests', { name: 'Requests', all: requestsView, unused: (_, traffic) => !hasGateway(traffic) }],
  ['incidents', { name: 'Incidents', all: incidentsView, one: incidentView }],
  ['runs', { name: 'Runs', all: runsView, one: runView }],
  ['rollouts', { name: 'Rollouts', all: rolloutsView, unused: (f) => f.rollouts.length === 0 }],
  ['drills', { name: 'Drills', all: drillsView, unused: (f) => f.drills.length === 0 }],
  ['report', { name: 'Report', all: reportView }],
  ['budgets', { name: 'Error budgets', all: budgetsView }],
  ['members', { name: 'Members', all: membersView, unused: isSingleHost }],
]);

const element = (id) => document.getElementById(id);
let route = routeOf(location.hash);
let live;
let feed;
let typing;

/** Begins without any data, so that nothing of another token stays. */
function start() {
  live?.stop();
  live = new Live(() => route, render);
  feed?.stop();
  feed = new TrafficFeed(() => live.state.fleet && { ...live.state, route }, render);
  live.wake();
  feed.refresh();
  render();
}

function signInView({ refused, locked }) {
  const onsubmit = (event) => {
    event.preventDefault();
    token.set(event.target.elements.token.value.trim());
    if (route.view === 'signin') location.hash = '#/';
    start();
  };
  return h('form.card.signin', { onsubmit }, h('h1', 'Sign in'),
    h('p.muted', locked ? 'This cluster needs a token.' : 'With a token you can restart, drain and start nodes here.',
      ' The browser keeps it until you close this tab.'),
    h('label', 'Token', h('input', { id: 'token', type: 'password', required: true,
      pattern: '\\s*[!-~]+\\s*', autocomplete: 'off' })),
    refused && h('p.ink.bad', { role: 'alert' }, 'The token was refused. It is wrong or revoked.'),
    h('button.primary', 'Sign in'),
    h('small', 'To make a token, run this on a member:'),
    h('code', 'fettle token create NAME --role operator'));
}

function topBar({ fleet, group, fresh, user, locked, traffic }) {
  const counter = (n, tone, words) =>
    n > 0 && [' ', h('span.badge', { class: tone }, n, h('span.unseen', words))];
  const engineOf = (view) => view === 'nodes' && onlyEngine(fleet)?.nodes[0].name;
  const tab = ([view, { name }]) =>
    h('a', { href: `#/${view}${engineOf(view) ? `/${engineOf(view)}` : ''}`, 'aria-current': view === route.view && 'page' },
      engineOf(view) ? 'Engine' : name,
      view === 'incidents' && counter(fleet.open_faults, 'bad', ' open'),
      view === 'runs' && counter(fleet.awaiting.length, 'warn', ' waiting'));
  const offered = ([view, { unused }]) => view === route.view || !unused?.(fleet, traffic);
  const onclick = () => {
    token.forget();
    start();
  };
  return [
    h('div.brand', h('img', { src: 'page/icon.svg', alt: '', width: 24, height: 24 }),
      h('b', 'Fettle'), muted(group)),
    fleet && h('nav', { 'aria-label': 'Views' }, [...VIEWS].filter(offered).map(tab)),
    h('div.row.session', !locked &&
      h('span.badge', { id: 'freshness', class: fresh.tone }, mark(fresh.tone), fresh.word),
    user && muted(`${user.name} (${user.role})`),
    token.get() ? h('button', { onclick }, 'Sign out') : !locked && h('a.button', { href: '#/signin' }, 'Sign in')),
  ];
}

function content(app) {
  if (app.locked || route.view === 'signin') return signInView(app);
  if (!app.fleet) return [h('h1.unseen', 'Fettle'), empty('Loading…')];
  const view = VIEWS.get(route.view);
  if (!view) return [heading('No such page'), empty(h('a', { href: '#/' }, 'To the overview'))];
  return ((route.id && view.one) || view.all)(app);
}

function render() {
  const fresh = freshness(live.state, Date.now());
  const group = live.state.fleet?.cluster.name.replace(/^fettle$/, ''); // the default says nothing
  const app = { ...live.state, ...feed.state, route, group, fresh, replaceRoute, redraw: render,
    refresh: () => live.refresh() };
  const focused = document.activeElement;
  const askedBefore = element('token');
  const doubt = fresh.own ? 'No leader' : 'Stale';
  const said = app.fleet && (fresh.warning ? doubt : headline(app.fleet, app.nodes)[1]);
  const title = [said, group, 'Fettle'].filter(Boolean).join(' · ');
  if (document.title !== title) document.title = title;
  document.body.classList.toggle('stale', Boolean(fresh.warning));
  draw(element('top'), topBar(app));
  draw(element('warning'), fresh.warning && h('p', { class: fresh.tone }, fresh.warning));
  draw(element('spoken'), said);
  draw(element('main'), h('div.stack', { key: `${route.view}/${route.id}` }, content(app)));
  if (focused !== document.activeElement) { // its element has moved, or is gone
    (focused.isConnected ? focused : element('main')).focus({ preventScroll: true });
  }
  if (app.locked && !askedBefore) {
    element('dialog').close();
    element('token').focus();
  }
}

/** For filters: no new entry in the browser's history, and one read when the typing pauses. */
function replaceRoute(hash) {
  history.replaceState(null, '', hash);
  route = routeOf(hash);
  render();
  clearTimeout(typing);
  typing = setTimeout(() => live.readDetails(), TYPING_MS);
  feed.refresh();
}

addEventListener('hashchange', () => {
  const before = route;
  route = routeOf(location.hash);
  render();
  live.readDetails();
  feed.refresh();
  const place = ({ view, id, query }) => `${view}/${id}/${query.page}`;
  if (place(route) === place(before)) return;
  element('main').focus({ preventScroll: true });
  scrollTo(0, 0);
});
document.addEventListener('visibilitychange', () => {
  live.wake();
  feed.refresh();
});
element('skip').onclick = () => element('main').focus();
setInterval(() => document.hidden || render(), TICK_MS);
start();
