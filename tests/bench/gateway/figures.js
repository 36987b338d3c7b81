// From the runs of `./dev bench gateway` to its figures, its tables and its requirements.
'use strict';

const { median, round } = require('../lib/figures.js');
const { table } = require('../lib/tables.js');
const { PROXIES } = require('./proxies.js');

const TIMES_HAPROXY_MAX = 1.5;
/** With so many streams, the gateway and fettled together take at most HAProxy's CPU time. */
const COST_AS_HAPROXY_AT = [400, 2000];
/** What a stream may cost among more streams, as a multiple of its cost among the fewest. */
const GROWTH_MAX = 1.25;
const SOUND = { rateMin: 0.97, loadBusyMax: 0.8, coalescedMax: 0.01 };
const COMPARED = /** @type {const} */ ([
  ['cpu_us', 'CPU for each event'],
  ['event_p50_us', 'added latency of an event at p50'],
  ['event_p99_us', 'added latency of an event at p99'],
  ['request_p50_us', 'added latency of a request at p50'],
  ['request_p99_us', 'added latency of a request at p99'],
]);

/**
 * @typedef {import('./run.js').Run} Run
 * @typedef {ReturnType<typeof figuresOf>} Figures
 * @typedef {{streams: number, rate: number, proxies: Record<string, Figures>}} Row
 */

/** @param {{streams: number, rate: number}} plan @param {Run} run @param {Run} direct */
function figuresOf({ streams, rate }, { seen, proxy, fettled }, direct) {
  const { cores, userShare, idleBytes, bytes } = /** @type {import('./run.js').Used} */ (proxy);
  const perSecond = (1e9 * seen.events) / seen.ns;
  const cpu = (1e6 * cores) / perSecond;
  /** @type {(of: 'event_ns' | 'request_ns', at: 'p50' | 'p99') => number} */
  const added = (of, at) => round((seen[of][at] - direct.seen[of][at]) / 1000);
  return {
    cpu_us: round(cpu, 2), user_us: round(cpu * userShare, 2), system_us: round(cpu * (1 - userShare), 2),
    cores: round(cores, 3),
    total_us: round((1e6 * (cores + (fettled?.cores ?? 0))) / perSecond, 2),
    event_p50_us: added('event_ns', 'p50'), event_p99_us: added('event_ns', 'p99'),
    request_p50_us: added('request_ns', 'p50'), request_p99_us: added('request_ns', 'p99'),
    memory_mib: round(bytes / 2 ** 20), stream_kib: round((bytes - idleBytes) / 1024 / streams, 2),
    fettled_cores: fettled ? round(fettled.cores, 3) : null,
    rate_share: round(perSecond / (streams * rate), 3),
    load_busy: round(seen.busy_ns / seen.ns, 2),
    coalesced_share: round(seen.coalesced / seen.events, 4),
  };
}

/** The median of each figure. @param {Figures[]} runs */
const medianOf = (runs) => /** @type {Figures} */ (Object.fromEntries(Object.entries(runs[0]).map(([key, first]) =>
  [key, first === null ? null : round(median(runs.map((run) => run[/** @type {keyof Figures} */ (key)])), 4)])));

/** @type {(share: number) => string} */
const percent = (share) => `${round(100 * share)}%`;

/** Why a proxy's figures do not show its cost for each event. @param {Figures} one @param {boolean} [merges] */
const flawsOf = (one, merges) => [
  ...(one.rate_share < SOUND.rateMin ? [`only ${percent(one.rate_share)} of the events came in time`] : []),
  ...(one.load_busy > SOUND.loadBusyMax ? [`the load generator was ${percent(one.load_busy)} busy`] : []),
  ...(!merges && one.coalesced_share > SOUND.coalescedMax ? [`${percent(one.coalesced_share)} of the events came together with another`] : []),
];

/** @param {Row} row */
function comparisons({ streams, proxies: { gateway, haproxy, smg } }) {
  const costsMore = haproxy && COST_AS_HAPROXY_AT.includes(streams) && gateway.total_us > haproxy.total_us;
  const total = costsMore ? [`${streams} streams: with fettled an event takes ${gateway.total_us} µs; the limit is HAProxy's ${haproxy.total_us} µs`] : [];
  return total.concat(COMPARED.flatMap(([key, what]) => {
    const own = `${streams} streams: ${what} is ${gateway[key]} µs`;
    return [
      ...(haproxy && gateway[key] > TIMES_HAPROXY_MAX * haproxy[key] ? [`${own}; the limit is ${TIMES_HAPROXY_MAX} times HAProxy's ${haproxy[key]} µs`] : []),
      ...(smg && gateway[key] >= smg[key] ? [`${own}; it must be below smg's ${smg[key]} µs`] : []),
    ];
  }));
}

/** @param {Row[]} rows of one rate, the fewest streams first */
function growth([first, ...larger]) {
  const costs = /** @type {const} */ ([['cpu_us', 'µs of CPU for each event'], ['stream_kib', 'KiB for each stream']]);
  return larger.flatMap(({ streams, proxies }) => costs.flatMap(([key, unit]) => {
    const [own, few] = [proxies.gateway[key], first.proxies.gateway[key]];
    return own > GROWTH_MAX * few ? [`${streams} streams: ${own} ${unit}; the limit is ${GROWTH_MAX} times the ${few} at ${first.streams} streams`] : [];
  }));
}

/** @param {Row[]} rows the fewest streams first @returns {{missed: string[], unchecked: string[]}} */
function judge(rows) {
  const flaws = rows.flatMap(({ streams, proxies }) => Object.entries(proxies).flatMap(([name, one]) =>
    flawsOf(one, PROXIES[name].merges).map((flaw) => `${streams} streams, ${PROXIES[name].title}: not a sound measurement: ${flaw}`)));
  const own = rows.filter((row) => row.proxies.gateway);
  const series = own.filter((row) => row.rate === own.at(-1)?.rate);
  const absent = Object.keys(PROXIES).filter((name) => rows.some((row) => !row.proxies[name]));
  return {
    missed: [...flaws, ...own.flatMap(comparisons), ...growth(series)],
    unchecked: [...absent.map((name) => `the comparison needs the set-up ${name}`), ...(series.length < 2 ? ['growth needs two sizes of the same rate'] : [])],
  };
}

/** @param {Row[]} rows */
function tableOf(rows) {
  const head = [
    'streams × events a second', 'proxy', 'CPU for each event (user + system)', 'of a core', 'event, p50 / p99', 'request, p50 / p99',
    'memory', 'for each stream', 'fettled, of a core', 'CPU with fettled', 'load generator busy',
  ];
  return table(head, rows.flatMap(({ streams, rate, proxies }) => Object.entries(proxies).map(([name, one], i) => [
    i === 0 ? `${streams} × ${rate}` : '', PROXIES[name].title, `${one.cpu_us} µs (${one.user_us} + ${one.system_us})`, percent(one.cores),
    `${one.event_p50_us} / ${one.event_p99_us} µs`, `${one.request_p50_us} / ${one.request_p99_us} µs`,
    `${one.memory_mib} MiB`, `${one.stream_kib} KiB`, one.fettled_cores === null ? '' : percent(one.fettled_cores), `${one.total_us} µs`, percent(one.load_busy),
  ])));
}

module.exports = { figuresOf, judge, medianOf, tableOf };
