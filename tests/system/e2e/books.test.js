// The books balance: clients keep their own log through faults and stops in a drawn order, and each count and time of
// `fettle report` is compared with it. Requests are sent between the events, so the log shows what each of them met.
// SEED draws the events, RUNS repeats them, STREAMS is the most that an event meets, and WITHIN_MS the tolerance of times.
'use strict';

const assert = require('node:assert');
const { test } = require('node:test');
const { setTimeout: sleep } = require('node:timers/promises');
const { BALANCER } = require('../../support/js/balancers.js');
const { HOLD } = require('../../support/js/engine/model.js');
const { eventually } = require('../../support/js/eventually.js');
const { chance } = require('../../support/js/moments.js');
const { Scene } = require('../../support/js/scene.js');
const { Site } = require('../../support/js/site.js');
const { BEHIND_GATEWAY } = require('../../support/js/site_options.js');
const { assertAccessible, openPage, picture } = require('./browser.js');

const SEED = Number(process.env.SEED ?? Date.now() % 1e6);
const RUNS = Number(process.env.RUNS ?? 1);
const STREAMS = Number(process.env.STREAMS ?? 6);
const WAIT_MS = 120000;
/** By default this leaves room for a host that is busy with other tests. */
const WITHIN_MS = Number(process.env.WITHIN_MS ?? WAIT_MS);
const TOKENS = 12;

class Books {
  /** What the clients have seen of each event: the fields of a row. */
  rows = [];

  constructor(site, random) {
    Object.assign(this, { site, random, engine: site.nodes[0], users: site.users({ tokens: TOKENS }) });
  }

  draw(least, most) {
    return least + Math.floor(this.random() * (most - least + 1));
  }

  send(count, keys) {
    return Array.from({ length: count }, () => this.users.send(keys));
  }

  async report() {
    return (await this.site.view('report', '--since', '1h')).services[0];
  }

  async counts() {
    return (await this.site.view('slo')).services[0].by_requests;
  }

  /** Streams that pause after their first tokens. */
  async holdStreams() {
    const streams = this.send(this.draw(Math.ceil(STREAMS / 2), STREAMS), { prompt: HOLD });
    await this.site.bus.until('the streams have begun', WAIT_MS, () => streams.every((one) => one.firstTokenAt));
    return streams;
  }

  /** Some requests are served, and Fettle has counted all that have ended. */
  async settle() {
    const served = await Promise.all(this.send(this.draw(1, 5)).map((one) => one.done));
    assert.deepStrictEqual(served.map((one) => one.said).filter(Boolean), []);
    const expected = { requests: this.users.started().length, lost: this.users.failed().length };
    await eventually(async () => {
      const { requests, lost } = await this.counts();
      assert.deepStrictEqual({ requests, lost }, expected);
    }, WAIT_MS);
  }

  untilRowIsOpen() {
    return this.site.until(() => this.report(), ({ rows }) => rows[0]?.ended_at === null, WAIT_MS);
  }

  /** Notes the row of an event that these requests have met. It lasted until the first of those that were saved went on. */
  async note(kind, began, met, ended) {
    await Promise.all(met.map((one) => one.done));
    const saved = met.filter((one) => one.ok);
    const waits = saved.map((one) => Math.max(one.longestPauseMs, one.firstTokenAt - one.at));
    this.rows.push({
      kind, lost: met.length - saved.length, waited: saved.length, longest_wait_ms: Math.max(0, ...waits),
      length_ms: (ended ?? Math.min(...saved.map((one) => one.end))) - began,
    });
    await this.site.until(() => this.report(), ({ rows }) => rows.every((row) => row.ended_at), WAIT_MS);
  }

  /** Streams are cut, more requests come, and some clients give up. */
  async engineCrashes(meanwhile) {
    const streams = await this.holdStreams();
    const began = performance.now();
    await this.engine.stop();
    await this.untilRowIsOpen();
    const [waiting, impatient] = [this.send(this.draw(1, 4)), this.send(this.draw(1, 3))];
    const met = [...streams, ...waiting, ...impatient];
    const untilOpen = (count) => eventually(async () => assert.strictEqual((await this.site.balancer.survey()).status.open, count), WAIT_MS);
    await untilOpen(met.length);
    for (const one of impatient) one.leave();
    await untilOpen(met.length - impatient.length);
    await meanwhile?.();
    await sleep(this.draw(1000, 3000));
    await this.engine.start();
    await this.note('fault', began, met);
  }

  async fettledCrashes() {
    await this.site.kill('fettled');
    await this.site.startFettle();
  }

  async isStoppedAsPlanned() {
    const began = performance.now();
    await this.site.fettle('maintain', 'a', '--for', '1h');
    await this.untilRowIsOpen();
    const met = this.send(this.draw(1, 4));
    await sleep(this.draw(2000, 4000));
    await this.site.fettle('restore', 'a');
    await this.note('planned_stop', began, met, performance.now());
  }

  /** Without `fettled` too, that is a power cut. */
  async gatewayCrashes(...others) {
    const streams = await this.holdStreams();
    await this.settle();
    const began = performance.now();
    await Promise.all([BALANCER, ...others].map((name) => this.site.kill(name)));
    await sleep(this.draw(3000, 4000));
    await this.site.balancer.start();
    const ended = performance.now();
    if (others.length > 0) await this.site.startFettle();
    await this.note('gateway', began, streams, ended);
  }
}

const EVENTS = [
  (books) => books.engineCrashes(),
  (books) => books.engineCrashes(() => books.fettledCrashes()),
  (books) => books.isStoppedAsPlanned(),
  (books) => books.gatewayCrashes(),
  (books) => books.gatewayCrashes('fettled'),
];

/** Returns the largest difference of a time. */
function compare(books, report) {
  const rows = report.rows.toReversed();
  const counts = ({ kind, lost, waited }) => ({ kind, lost, waited });
  assert.deepStrictEqual(rows.map(counts), books.rows.map(counts));
  const sum = (key, of = books.rows) => of.reduce((all, row) => all + row[key], 0);
  assert.strictEqual(report.requests.waited, sum('waited'));
  const planned = books.rows.filter(({ kind }) => kind === 'planned_stop');
  assert.deepStrictEqual([report.faults, report.planned_stops], [rows.length - planned.length, planned.length]);
  const times = [
    ...rows.flatMap((row, i) => ['length_ms', 'longest_wait_ms'].map((key) => [`${row.kind} ${key}`, row[key] - books.rows[i][key]])),
    ['planned_ms', report.planned_ms - sum('length_ms', planned)],
    ['down_ms for each fault', (report.down_ms + sum('length_ms', planned) - sum('length_ms')) / report.faults],
    ['longest_wait_ms', report.requests.longest_wait_ms - Math.max(...books.rows.map((row) => row.longest_wait_ms))],
  ];
  assert.deepStrictEqual(times.filter(([, ms]) => Math.abs(ms) > WITHIN_MS), []);
  return times.toSorted((a, b) => Math.abs(b[1]) - Math.abs(a[1]))[0];
}

const numberIn = (text) => Number(text.replace(/\D/g, ''));

async function checkFormats(site, report) {
  // The estimate follows the average rate of requests, so it may differ between two reports.
  const [, lost, estimated] = (await site.fettle('report', '--since', '1h')).match(/requests: (\S+) lost \((\S+) of them estimated\), \S+ waited/);
  assert.strictEqual(numberIn(lost) - numberIn(estimated), report.requests.lost - report.requests.lost_estimate);
  assert.match(await site.fettle('report', 'chat', '--output', 'markdown'), /^## chat\n[^]*^\| \S+ \S+ \| - \| .* \| planned stop \|/m);
  assert.match(await site.fettle('report', '--limit', '2'), /Not listed: 3 earlier rows/);
  await assert.rejects(site.fettle('report', '--since', 'Tuesday'), /since is a duration/);

  const { page, problems } = await openPage(site.scene, site.files.api);
  await page.getByRole('link', { name: 'Requests', exact: true }).waitFor(); // it comes late, and moves the other tabs
  await page.getByRole('link', { name: 'Report', exact: true }).click();
  await page.getByRole('link', { name: 'Day', exact: true }).click();
  await page.getByText('Requests in each hour', { exact: true }).waitFor();
  const cells = await page.locator('td[data-title=Lost]').allInnerTexts();
  assert.deepStrictEqual(cells.map(numberIn), report.rows.map((row) => row.lost));
  await assertAccessible(page);
  await picture(page, 'report');
  assert.deepStrictEqual(problems, []);
}

for (let seed = SEED; seed < SEED + RUNS; seed++) {
  test(`the report agrees with the clients, seed ${seed}`, { timeout: 5 * WAIT_MS }, (t) => Scene.play(async (scene) => {
    const site = await Site.start(scene, { ...BEHIND_GATEWAY, nodes: ['a'], engine: {} });
    const random = chance(seed);
    const books = new Books(site, random);
    await books.settle();
    for (const [, event] of EVENTS.map((one) => [random(), one]).sort(([a], [b]) => a - b)) {
      await site.untilDoctorSays(/continues cut streams/);
      await event(books);
      await books.settle();
    }
    const report = await books.report();
    t.diagnostic(await site.fettle('report', '--since', '1h'));
    t.diagnostic(`the time that differs most: ${compare(books, report).join(' ')}`);
    if (seed === SEED) await checkFormats(site, report);
  }));
}
