// Charts over time, as SVG. The curves stretch with the page, and the text is placed by percentages.
// A value that is not known leaves a gap.
import { h } from './dom.js';
import { mark, muted, time } from './parts.js';

/**
 * @typedef {(number | null)[]} Values
 * @typedef {{name: string, values: Values, colour: string}} Curve `colour` is a class
 * @typedef {(value: number | null | undefined) => string} Format
 * @typedef {object} Chart
 * @property {string} label
 * @property {Curve[]} curves
 * @property {boolean} stacked
 * @property {Format} format
 * @property {number} [top] of the axis; by default it follows the values
 * @property {number} until the end of the last value, in milliseconds since the epoch
 * @property {number} stepMs
 * @property {import('./traffic_model.js').Mark[]} marks
 * @property {Curve[]} counts events, shown as dots below the curves; `colour` is a tone
 */

const WIDTH = 1000;
const HEIGHT = 100;
const PLOT = { top: 18, height: 148 }; // in pixels, as in style.css
const BOTTOM = PLOT.top + PLOT.height;
const MARKS_LISTED = 3;
const TICKS_MAX = 6;
const DAY_MS = 86400000;

/** @type {number | null} where the pointer is, from 0 to 1 */
let pointed = null;

/** @type {(values: Values) => number} */
const largest = (values) => Math.max(0, ...values.map((value) => value ?? 0));

/** A round number of at least `value`, whose half is round too. @param {number} value */
function roundedUp(value) {
  if (value <= 0) return 1;
  const unit = 10 ** Math.floor(Math.log10(value));
  return unit * ([1, 2, 3, 4, 6, 8].find((times) => times * unit >= value) ?? 10);
}

/**
 * The line of `values`, and the area between it and `floor`.
 * @param {Values} values @param {Values} floor @param {number} top
 */
function shapesOf(values, floor, top) {
  /** @type {(of: Values, i: number) => string} */
  const point = (of, i) => `${(WIDTH * i / (values.length - 1)).toFixed(1)} ` +
    `${(HEIGHT * (1 - (of[i] ?? 0) / top)).toFixed(1)}`;
  /** @type {number[][]} */
  const runs = [];
  values.forEach((value, i) => {
    if (value === null) return;
    if (i === 0 || values[i - 1] === null) runs.push([]);
    runs[runs.length - 1].push(i);
  });
  /** @type {(of: Values, run: number[]) => string} */
  const along = (of, run) => run.map((i) => point(of, i)).join('L');
  return {
    line: runs.map((run) => `M${along(values, run)}h0`).join(''),
    area: runs.map((run) => `M${along(values, run)}L${along(floor, [...run].reverse())}z`).join(''),
  };
}

/** Each curve's upper edge. @param {Curve[]} curves @param {boolean} stacked */
function edgesOf(curves, stacked) {
  return curves.map(({ values }, n) => values.map((value, i) => (value === null || !stacked ? value
    : curves.slice(0, n + 1).reduce((sum, curve) => sum + (curve.values[i] ?? 0), 0))));
}

/** @param {Curve[]} curves @param {boolean} stacked @param {number} top */
function drawn(curves, stacked, top) {
  const edges = edgesOf(curves, stacked);
  return curves.map(({ name, colour, values }, n) => {
    const floor = edges[n].map((edge, i) => (stacked ? (edge ?? 0) - (values[i] ?? 0) : 0));
    const { area } = shapesOf(edges[n], floor, top);
    // An empty band would draw its line over the one below.
    const isEmpty = (/** @type {number} */ i) => !values[i - 1] && !values[i] && !values[i + 1];
    const { line } = shapesOf(
      edges[n].map((edge, i) => (stacked && floor[i] > 0 && isEmpty(i) ? null : edge)), [], top);
    return h('g', { key: name, class: colour },
      (stacked || n === 0) && h('path.area', { d: area }), h('path.curve', { d: line }));
  });
}

const STRETCHED = { viewBox: `0 0 ${WIDTH} ${HEIGHT}`, preserveAspectRatio: 'none' };

/** A small chart without axes. Its number must stand beside it. @param {Values} values */
export function sparkline(values, colour = 'c0', top = largest(values) || 1) {
  return h('svg.mini', { ...STRETCHED, 'aria-hidden': 'true' },
    h('path.grid', { d: `M0 ${HEIGHT}h${WIDTH}` }), drawn([{ name: '', values, colour }], false, top));
}

/** The same for counts of events. @param {Values} values */
export function sparkbars(values) {
  const top = largest(values);
  const bars = values.map((value, i) => (value
    ? `M${WIDTH * i / (values.length - 1)} ${HEIGHT}v-${HEIGHT * Math.max(0.2, value / top)}` : ''));
  return h('svg.mini', { ...STRETCHED, 'aria-hidden': 'true' },
    h('path.grid', { d: `M0 ${HEIGHT}h${WIDTH}` }), h('path.bars', { d: bars.join('') }));
}

/** @param {number} from @param {number} until @param {(at: number) => string} x */
function timeAxis(from, until, x) {
  const hasDays = until - from > 2 * DAY_MS;
  const unit = hasDays ? DAY_MS : until - from > DAY_MS / 2 ? DAY_MS / 24 : 60000;
  const every = unit * Math.ceil((until - from) / unit / TICKS_MAX);
  const margin = (until - from) / 20;
  const ticks = [];
  for (let at = Math.ceil((from + margin) / every) * every; at < until - margin; at += every) {
    ticks.push(h('text', { x: x(at), y: BOTTOM + 30, 'text-anchor': 'middle' },
      hasDays ? new Date(at).toUTCString().slice(5, 11) : new Date(at).toTimeString().slice(0, 5)));
  }
  return ticks;
}

/** Lists the newest marks, and the fault that led to them. @param {import('./traffic_model.js').Mark[]} marks */
function markList(marks) {
  const fault = marks.filter(({ tone }) => tone === 'bad').at(-1);
  const listed = marks.filter((one, index) => one === fault || index >= marks.length - MARKS_LISTED);
  return marks.length > 0 && h('ul.legend', { 'aria-label': 'Faults and repairs' },
    listed.map(({ at, tone, text, href }) =>
      h('li', mark(tone), muted(time(new Date(at).toISOString())), h('a', { href }, text))));
}

/** @param {Chart} chart @param {() => void} redraw */
export function timeChart(chart, redraw) {
  const { label, curves, stacked, format, until, stepMs, counts } = chart;
  const last = curves[0].values.length - 1;
  const from = until - last * stepMs;
  const top = chart.top ?? roundedUp(largest(edgesOf(curves, stacked).flat()));
  /** @type {(at: number) => string} */
  const x = (at) => `${Math.min(100, 100 * (at - from) / (until - from)).toFixed(2)}%`;
  /** @type {(tone: string, at: number) => unknown} */
  const upright = (tone, at) => h('line.upright', { class: tone, x1: x(at), x2: x(at), y1: 4, y2: BOTTOM });
  const marks = chart.marks.filter(({ at }) => at >= from);
  // A repair begins just after its fault, and would cover it.
  const faultsLast = [...marks].sort((a, b) => Number(a.tone === 'bad') - Number(b.tone === 'bad'));
  const index = pointed === null ? null : Math.round(pointed * last);
  /** @param {PointerEvent} event */
  const onpointermove = ({ type, clientX, currentTarget }) => {
    const { left, width } = /** @type {Element} */ (currentTarget).getBoundingClientRect();
    pointed = type === 'pointerleave' ? null : Math.min(1, Math.max(0, (clientX - left) / width));
    if (pointed === null || Math.round(pointed * last) !== index) redraw();
  };
  const levels = [0, 0.5, 1].map((share) => ({ share, y: BOTTOM - share * PLOT.height }));
  return h('div.chart',
    h('ul.legend', h('li', h('b', label), index !== null &&
      muted(time(new Date(from + index * stepMs).toISOString()))),
    curves.map(({ name, colour, values }) =>
      h('li', { key: name }, h('i.swatch', { class: colour }), name,
        index !== null && h('b', format(values[index])))),
    counts.filter(({ values }) => (index === null ? values.some(Boolean) : values[index]))
      .map(({ name, colour, values }) =>
        h('li', { key: name }, mark(colour), name, index !== null && h('b', values[index])))),
    h('svg.plot', { role: 'img', 'aria-label': `${label}, over time`, onpointermove,
      onpointerleave: onpointermove },
    levels.map(({ y }) => h('line.grid', { x1: 0, x2: '100%', y1: y, y2: y })),
    h('svg', { ...STRETCHED, y: PLOT.top, height: PLOT.height }, drawn(curves, stacked, top)),
    levels.slice(1).map(({ share, y }) => h('text', { x: 0, y: y - 5 }, format(share * top))),
    faultsLast.map(({ tone, at }) => [upright(tone, at), h('circle', { class: tone, cx: x(at), cy: 4, r: 3.5 })]),
    counts.map(({ colour, values }) => values.map((count, i) => Boolean(count) &&
      h('circle', { class: colour, cx: x(from + i * stepMs), cy: BOTTOM + 9, r: 3.5 }))),
    index !== null && upright('idle', from + index * stepMs),
    timeAxis(from, until, x)),
    markList(marks));
}
