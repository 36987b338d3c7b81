// Small parts that all views use. A state always shows as a shape and a word, not only a colour.
import { h } from './dom.js';
import { ROWS, toneOf } from './model.js';
import { age, capital, clock, latency, number, plain } from './words.js';

const LOOKS = 30; // as many as a member keeps
const SCALE_MIN_MS = 10; // the jitter of a fast node stays flat

export const mark = (tone) => h('i.mark', { class: tone });
export const muted = (...text) => h('span.muted', text);
export const empty = (...text) => h('p.empty', text);
export const link = (view, id, text = id) =>
  h('a', { href: `#/${view}/${encodeURIComponent(id)}` }, text);
export const time = (at) => h('time', { datetime: at, title: at }, clock(at, Date.now()));
export const since = (at) =>
  h('time', { datetime: at, title: at }, age(Date.now() - Date.parse(at)));

/** A sentence of the daemon, which puts keys and commands between backticks. */
export const prose = (text) =>
  text.split(/`([^`]+)`/).map((part, i) => (i % 2 === 1 ? h('code.inline', part) : part));

export function badge(word, text = capital(plain(word))) {
  return h('span.badge', { class: toneOf(word) }, mark(toneOf(word)), text);
}

export function hashOf(view, query) {
  const text = String(new URLSearchParams(Object.entries(query).filter(([, value]) => value)));
  return `#/${view}${text && '?'}${text}`;
}

/** Below a heading: what the view is about. */
export const about = (text) => h('p.muted', text);

export const heading = (text, ...beside) => h('div.heading', h('h1', text), beside);

export function card(title, beside, ...content) {
  return h('section.card', { key: title }, h('div.head', h('h2', title), beside), content);
}

/** `pairs`: [name, value]; one without a value is left out. */
export function facts(pairs) {
  return h('dl.facts', pairs.map(([name, value]) =>
    (value || value === 0) && h('div', { key: name }, h('dt', name), h('dd', value))));
}

/** `columns`: by title, a function from a row to its cell. The first one names the row. */
export function table(label, rows, columns) {
  const cells = (row) => Object.entries(columns).map(([title, cell], i) =>
    (i === 0 ? h('th', { scope: 'row' }, cell(row)) : h('td', { 'data-title': title }, cell(row))));
  return h('table', { 'aria-label': label },
    h('thead', h('tr', Object.keys(columns).map((title) => h('th', { scope: 'col' }, title)))),
    h('tbody', rows.map((row) => h('tr', { key: row.key ?? row.id ?? row.name }, cells(row)))));
}

export function pager({ page, last, total, rows }, { view, query }) {
  const to = (text, n) => h('a.button', { key: text, href: hashOf(view, { ...query, page: n }) },
    text);
  const before = (page - 1) * ROWS;
  return last > 1 && h('nav.foot', { 'aria-label': 'Pages' },
    h('span.grow', `${number(before + 1)}–${number(before + rows.length)} of ${number(total)}`),
    page > 1 && to('Previous', page - 1), page < last && to('Next', page + 1));
}

/** The number that it shows must stand beside it. */
export function meter(share, tone) {
  const width = `${100 * Math.min(1, Math.max(0, share || 0))}%`;
  return h('svg.meter', { class: tone, 'aria-hidden': 'true' }, h('rect', { width, height: 6 }));
}

const chart = (...paths) =>
  h('svg', { viewBox: `0 0 ${3 * LOOKS} 24`, 'aria-hidden': 'true' }, paths);
const chartX = (looks, i) => 3 * (LOOKS - looks.length + i) + 1.5;

/** Failed looks leave a gap: a refused connection is not a fast answer. */
export function latencyLine({ took_ms: took, failed }) {
  const values = took.map((ms, i) => (failed.includes(i) ? null : ms));
  const top = Math.max(SCALE_MIN_MS, ...values);
  const d = values.map((ms, i) => (ms === null ? '' :
    `${values[i - 1] == null ? 'M' : 'L'}${chartX(took, i)} ${(21 - 19 * ms / top).toFixed(1)}h0`));
  return h('span.spark',
    chart(h('path.axis', { d: `M0 23.5h${3 * LOOKS}` }), h('path.line', { d: d.join('') })),
    values.at(-1) == null ? muted('–') : latency(values.at(-1)));
}

export function errorBars({ took_ms: took, failed }) {
  const bars = (bad, height) => took.map((ms, i) =>
    (ms !== null && failed.includes(i) === bad ? `M${chartX(took, i)} 22v-${height}` : ''));
  const text = `${failed.length} of ${took.filter((ms) => ms !== null).length}`;
  return h('span.spark',
    chart(h('path.axis', { d: `M0 23.5h${3 * LOOKS}` }),
      h('path.passes', { d: bars(false, 6).join('') }),
      h('path.failures', { d: bars(true, 18).join('') })),
    failed.length > 0 ? h('b.ink.bad', text) : muted(text));
}

/** `view` of the answer to `path`, or why there is none. */
export function withDetail({ details }, path, view) {
  const answer = details.get(path);
  if (!answer) return empty('Loading…');
  if (!(answer instanceof Error)) return view(answer);
  return empty(answer.status ? `${capital(answer.message)}.` : 'The member does not respond.');
}
