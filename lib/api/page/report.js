// The view of `fettle report`: each service's availability, faults and losses in a day, a week or a month.
import { timeChart } from './chart.js';
import { h } from './dom.js';
import { REPORT_PERIODS, reportPath, reportPeriod } from './model.js';
import { about, card, empty, facts, hashOf, heading, link, muted, table, time, withDetail } from './parts.js';
import { capital, count, number, percent, span } from './words.js';

/**
 * The fields are those of GET /v1/report.
 * @typedef {{subject: string | null, what: string, incident: number | null, began_at: string, ended_at: string | null,
 *   length_ms: number, lost: number, lost_is_estimate: boolean, waited: number}} Row
 * @typedef {{count: number, lost: number, lost_estimate: number, waited: number, longest_wait_ms: number}} Requests
 * @typedef {{from: string, step_ms: number, counts: ({lost: number, waited: number} | null)[]}} Steps
 * @typedef {{service: string, from: string, detailed_from: string | null, availability: number | null,
 *   availability_without_planned: number | null, requests: Requests | null, down_ms: number, planned_stops: number,
 *   planned_ms: number, faults: number, mtbf_ms: number | null, mttr_ms: number | null, rows: Row[],
 *   rows_left_out: number, steps: Steps}} Report
 * @typedef {{route: {query: Record<string, string>}, details: Map<string, unknown>, redraw: () => void}} App
 */

/** A step is drawn as a flat stretch, so that a single one shows too. */
const POINTS_OF_STEP = 12;

/** @param {Report} report */
function figures(report) {
  const { requests, planned_ms: planned } = report;
  return facts([
    ['Available', percent(report.availability, 2)],
    ['Without planned stops', planned > 0 && percent(report.availability_without_planned, 2)],
    ['Requests', requests ? number(requests.count) : 'Not counted'],
    ['Lost', requests && `${number(requests.lost)}${requests.lost_estimate > 0 ? ` (${number(requests.lost_estimate)} estimated)` : ''}`],
    ['Waited', requests && `${number(requests.waited)}${requests.longest_wait_ms > 0 ? ` (longest ${span(requests.longest_wait_ms)})` : ''}`],
    ['Faults', `${number(report.faults)}, ${report.down_ms > 0 ? span(report.down_ms) : 'never'} down`],
    ['Planned stops', planned > 0 && `${number(report.planned_stops)}, ${span(planned)}`],
    ['MTBF', report.mtbf_ms !== null && span(report.mtbf_ms)],
    ['MTTR', report.mttr_ms !== null && span(report.mttr_ms)],
  ]);
}

/** @param {Steps} steps @param {() => void} redraw */
function lossChart({ from, step_ms: stepMs, counts }, redraw) {
  const points = counts.flatMap((step) => Array.from({ length: POINTS_OF_STEP }, () => step));
  return timeChart({
    label: `Requests in each ${stepMs < 86400000 ? 'hour' : 'day'}`,
    curves: [
      { name: 'Lost', colour: 'c4', values: points.map((step) => step && step.lost) },
      { name: 'Waited', colour: 'c0', values: points.map((step) => step && step.waited) },
    ],
    stacked: false,
    format: (value) => (value === null || value === undefined ? '–' : number(value)),
    until: Date.parse(from) + (points.length - 1) * stepMs / POINTS_OF_STEP,
    stepMs: stepMs / POINTS_OF_STEP,
    marks: [],
    counts: [],
  }, redraw);
}

/** @param {Report} report */
function rowTable({ service, rows, requests }) {
  /** @type {Record<string, (row: Row) => unknown>} */
  const columns = {
    Began: (row) => time(row.began_at),
    Where: (row) => row.subject ?? muted('All nodes'),
    Lasted: (row) => `${span(row.length_ms)}${row.ended_at ? '' : ' so far'}`,
    What: (row) => (row.incident ? link('incidents', row.incident, capital(row.what)) : capital(row.what)),
    Lost: (row) => (requests ? `${row.lost_is_estimate ? 'about ' : ''}${number(row.lost)}` : '–'),
    Waited: (row) => (requests ? number(row.waited) : '–'),
  };
  return table(`Faults and stops of ${service}`, rows.map((row) => ({ ...row, key: `${row.subject} ${row.began_at}` })), columns);
}

/** @param {Report} report @param {() => void} redraw */
function serviceCard(report, redraw) {
  const { service, from, detailed_from: detailed, rows, rows_left_out: leftOut } = report;
  return card(service, muted('Since ', time(from)), figures(report),
    detailed && h('p.text.muted', 'Before ', time(detailed), ', only requests, losses and downtime are known.'),
    report.requests && lossChart(report.steps, redraw),
    rows.length > 0 ? rowTable(report) : empty('No fault or stop.'),
    leftOut > 0 && empty(`Not listed: ${count(leftOut, 'earlier row')}. See `, h('code', 'fettle report --limit N')));
}

/** @param {App} app */
export function reportView(app) {
  const { query } = app.route;
  const chips = Object.entries(REPORT_PERIODS).map(([since, name]) =>
    h('a.chip', { key: since, href: hashOf('report', { since }), 'aria-current': since === reportPeriod(query) }, name));
  return [heading('Report', h('div.row', chips)), about('How available each service was, and what its faults cost users.'),
    withDetail(app, reportPath(query), (/** @type {{services: Report[]}} */ { services }) =>
      services.map((report) => serviceCard(report, app.redraw)))];
}
