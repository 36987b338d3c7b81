// `fettle drill start` breaks one of three nodes under systemd, HAProxy and load. The drill must end as expected, and
// its report must agree with what HAProxy and the users saw. With round robin, a faulty node keeps its share of the
// requests until Fettle acts.
'use strict';

const assert = require('node:assert');
const fs = require('node:fs');
const { haproxy } = require('../../support/js/balancers.js');
const { engineCommand } = require('../../support/js/engine/engine.js');
const { CLOCK_SHIM, modelServer } = require('../../support/js/scene.js');
const { skipWithoutRoot } = require('../../support/js/systemd_host.js');
const { TOKEN_MS, WARM_UP_MS, prepareHost, setClockAhead, startTraffic } = require('./common.js');
const { acceptance } = require('./runner.js');

const FAULTY = 'chat-b';
const ENDS_MS = 600000;
const TOLERANCE_MS = 500;
const CLOCK = '/opt/clock';
const PLAYBOOK = `playbooks:
  - name: replace-sick-node
    mode: enforce
    trigger: {verdict: down, services: [chat]}
    limits: {max_attempts: 2, window: 1h}
    steps:
      - {id: out, action: traffic.isolate}
      - {id: heal, action: unit.restart}
      - {id: back, action: wait.healthy}
      - {id: return, action: traffic.restore}
`;

const cases = {
  kill: { title: 'a drill that kills the unit passes', fault: 'unit.kill', ends: 'passed' },
  stop: { title: 'a drill that stops the unit passes', fault: 'unit.stop', lasts: '15s', ends: 'passed' },
  freeze: { title: 'a drill that freezes the unit passes', fault: 'unit.freeze', ends: 'passed' },
  drop: { title: 'a drill that cuts the port off passes', fault: 'port.drop', lasts: '20s', ends: 'passed' },
  delay: { title: 'lost packets are reported truly, whether or not they are detected', fault: 'port.delay', lasts: '40s' },
  load: { title: 'a drill that overloads a real model passes', fault: 'load', lasts: '20s', ends: 'passed', command: modelServer },
  person: {
    title: 'a drill stops when an operator freezes the service', fault: 'unit.freeze', ends: 'stopped',
    meanwhile: (site) => site.fettle('freeze', '--service', 'chat', '--for', '1m'),
  },
  incident: {
    title: 'a drill stops when another node crashes', fault: 'unit.freeze', ends: 'stopped',
    meanwhile: (site) => site.node('chat-c').stop(),
  },
  failed: {
    title: 'a playbook that fails its drill asks for approval from the next working day on',
    fault: 'unit.kill', expect: '{out: 1ms}', playbook: PLAYBOOK, ends: 'failed',
  },
};

const emulated = (node) => engineCommand({ ...node, tokenMs: TOKEN_MS, model: 'guesslang' });

const optionsOf = ({ fault, lasts = '1m', expect = '{}', playbook = '', command = emulated }) => ({
  command,
  balancer: haproxy({ shipped: true }),
  service: { engine: 'vllm', model: { id: 'guesslang' } },
  spec: `${playbook}drills: [{name: break-one, service: chat, node: ${FAULTY}, fault: ${fault}, lasts: ${lasts}, expect: ${expect}}]\n`,
  allow: { nftables: true },
  files: {
    [CLOCK]: Buffer.alloc(8),
    [`${CLOCK}.so`]: fs.readFileSync(CLOCK_SHIM),
    '/etc/systemd/system/fettled.service.d/clock.conf': `[Service]\nEnvironment=LD_PRELOAD=${CLOCK}.so FETTLE_CLOCK_FILE=${CLOCK}\n`,
  },
});

/** 10:00 UTC on the first weekday that is over a day away. */
function nextWorkingTime() {
  const earliest = Date.now() + 25 * 3600000;
  const date = new Date(earliest);
  date.setUTCHours(10, 0, 0, 0);
  while (date < earliest || [0, 6].includes(date.getUTCDay())) date.setUTCDate(date.getUTCDate() + 1);
  return date;
}

async function assertAsksNextDay(site) {
  const { doubts } = await site.view('status');
  assert.deepStrictEqual(doubts.map(({ playbook, asks }) => [playbook, asks]), [['replace-sick-node', false]]);
  setClockAhead(site.root + CLOCK, nextWorkingTime() - Date.now());
  await site.until('status', (status) => status.doubts[0]?.asks, 10000);
  await site.node('chat-c').stop();
  await site.until('nodes chat-c', (node) => node.admin === 'isolated', 10000);
  assert.deepStrictEqual((await site.view('status')).awaiting.map((run) => run.playbook), ['replace-sick-node']);
}

async function play(scene, theCase, { figures }) {
  const site = await (await prepareHost(scene, optionsOf(theCase))).start();
  const { users, watch } = await startTraffic(site);
  await scene.bus.pass(WARM_UP_MS);
  await site.fettle('drill', 'start', 'break-one', '--no-wait');
  const readReport = async () => JSON.parse(await site.get('/v1/drills')).drills[0].reports.at(-1);
  if (theCase.meanwhile) {
    await site.until(readReport, ({ state }) => state === 'broken');
    await theCase.meanwhile(site);
  }
  const report = await site.until(readReport, (one) => one.finished_at, ENDS_MS);
  if (theCase.playbook) await assertAsksNextDay(site);
  await users.finish();

  const [began, ended] = [report.started_at, report.finished_at].map((time) => Date.parse(time) - performance.timeOrigin);
  const left = watch.changes.find(({ server, state, at }) => server === FAULTY && state !== 'ready' && at >= began);
  const outMs = left ? Math.round(left.at - began) : null;
  const lost = users.failed().filter(({ end }) => end >= began && end <= ended).length;
  Object.assign(figures, report, { out_seen_ms: outMs, lost_seen: lost });
  if (theCase.ends) assert.strictEqual(report.state, theCase.ends);
  if (report.state === 'stopped') return;
  assert.deepStrictEqual(report.wronged, []);
  const agrees = (report.out_ms === null) === (outMs === null) && Math.abs(report.out_ms - outMs) <= TOLERANCE_MS;
  assert.ok(agrees, `out of traffic after ${report.out_ms} ms by the report, and ${outMs} ms by HAProxy`);
  assert.ok(report.requests_lost >= lost, `the report has ${report.requests_lost} of ${lost} lost requests`);
}

acceptance('drill', { cases, play, parallel: 5, skip: skipWithoutRoot(__filename) });
