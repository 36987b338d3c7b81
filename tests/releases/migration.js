// The tests of a release whose group.db has format 2: its data come by way of a snapshot file.
'use strict';

const assert = require('node:assert');
const { spawnSync } = require('node:child_process');
const fs = require('node:fs');
const path = require('node:path');
const { test } = require('node:test');
const { runToEnd } = require('../support/js/processes.js');
const { FETTLE, Scene } = require('../support/js/scene.js');
const { assertListKept, lost } = require('./kept.js');
const { readJson, siteOf, startAndSettle } = require('./opened.js');
const { DATA, FOLDER } = require('./site.js');
const survey = require('./survey.js');

/** @typedef {import('./site.js').Site} Site */

const LIMIT = { timeout: 180000 };
const RECOVERY_GAP = 1000000;

/**
 * The release's site, whose host configuration has today's key for the name.
 * @param {Scene} scene
 * @param {string} release
 * @param {{restarted?: boolean}} [options]
 */
async function upgradedSite(scene, release, options) {
  const recorded = await siteOf(scene, release, options);
  fs.writeFileSync(`${FOLDER}/fettled.yaml`, recorded.layout.files['fettled.yaml'].replace('node_name:', 'name:'));
  return recorded;
}

/**
 * @param {Site} site
 * @param {string} release
 */
function recover(site, release) {
  const from = ['--from', path.join(release, 'snapshot'), '--no-holders'];
  return runToEnd('env', site.fettled('--recover-alone', 'fettle', ...from));
}

/** @returns {Record<string, Buffer>} the files of the data directory */
function dataFiles() {
  const names = fs.readdirSync(DATA);
  return Object.fromEntries(names.map((name) => [name, fs.readFileSync(path.join(DATA, name))]));
}

/**
 * The recorded state as a recovery leaves it: no leases, a new revision, and no open run.
 * @param {string} release
 */
function recoveredState(release) {
  const state = readJson(release, 'state.json');
  state['/v1/leases'].leases = [];
  state['/v1/spec'].revision += RECOVERY_GAP;
  const [file] = state['/v1/spec'].files;
  file.text = file.text.replace('9099/hook', '9099/…'); // a URL may hold a secret
  for (const run of state['/v1/runs'].runs) {
    run.playbook = run.playbook.replace('operator-repair', 'operator_repair');
    if (run.finished_at) continue;
    const [out, tell, repair] = run.steps;
    run.steps = [out, tell, { id: repair.id, tasks: [{ state: 'in_doubt' }] }];
    run.state = 'cancelled';
    for (const key of ['finished_at', 'reason', 'step']) delete run[key];
  }
  for (const incident of state.incidents.filter((one) => !one.resolved_at)) {
    for (const key of ['reason', 'votes']) delete incident[key]; // new probes renew them
  }
  return state;
}

/**
 * Nothing is lost, the program that was running is not run again, and Fettle puts back only the
 * node that it took out.
 * @param {Site} site
 * @param {string} release
 */
async function assertGoesOn(site, release) {
  const recorded = recoveredState(release);
  assert.deepStrictEqual(lost(recorded, await survey.state(site)), []);
  assert.strictEqual((await site.get('/v1/status')).freezes[0].reason, 'a new model');
  const owners = [];
  for (const node of site.layout.out) owners.push((await site.get(`/v1/nodes/${node}/why`)).owner);
  assert.deepStrictEqual(owners, ['person', 'fettle', 'person']);

  await site.startServer('chat-c');
  await site.untilOutOfTraffic(['chat-b', 'chat-d']);
  const resolved = await site.untilAlert('resolved');
  assert.strictEqual(resolved.incidents[0].id, recorded.incidents[0].id);
  assert.deepStrictEqual(site.alerts, [resolved], 'the fault was alerted before the migration');
  const { runs } = await site.get('/v1/runs');
  const later = runs.filter(({ id }) => id > RECOVERY_GAP).map(({ playbook }) => playbook);
  assert.ok(later.includes('builtin-restore') && !later.includes('operator_repair'), `${later}`);
  return resolved;
}

/**
 * @param {Scene} scene
 * @param {string} release
 */
async function refusesDirectory(scene, release) {
  const site = await upgradedSite(scene, release);
  site.unpackData(path.join(release, 'data'));
  const before = dataFiles();
  const from = ['--from', path.join(release, 'snapshot')];
  for (const args of [[], ['--recover-alone', 'fettle'], ['--recover-alone', 'fettle', ...from]]) {
    const options = { encoding: 'utf8', timeout: 30000 };
    const { status, stderr } = spawnSync('env', site.fettled(...args), options);
    assert.strictEqual(status, 2, stderr);
    assert.match(stderr, /format 2.*snapshot save.*replaced already.*--recover-alone \S+ --from/s);
    assert.deepStrictEqual(dataFiles(), before);
  }
}

/**
 * @param {Scene} scene
 * @param {string} release
 */
async function goesOnBesideHostDb(scene, release) {
  const site = await upgradedSite(scene, release);
  site.unpackData(path.join(release, 'data'));
  for (const name of fs.readdirSync(DATA)) {
    if (name.startsWith('group.db')) fs.rmSync(path.join(DATA, name));
  }
  await recover(site, release);
  await startAndSettle(site);
  await site.killMember();
  await startAndSettle(site);
  assertListKept(release, 'webhook', survey.webhook(await assertGoesOn(site, release)));
  await site.fettle('restore', 'chat-b');
  await site.fettle('restore', 'chat-d');
  await site.untilOutOfTraffic([]);
}

/**
 * @param {Scene} scene
 * @param {string} release
 */
async function namesNewForms(scene, release) {
  await siteOf(scene, release);
  const forms = {
    'fettled.yaml': [/node_name.*`name`/],
    'chat.yaml': [/builtin: .*"isolate"/, /expect_status.*`pass/],
  };
  for (const [file, wanted] of Object.entries(forms)) {
    const args = ['validate', '-f', `${FOLDER}/${file}`];
    const { status, stderr } = spawnSync(FETTLE, args, { encoding: 'utf8', timeout: 30000 });
    assert.strictEqual(status, 2, stderr);
    for (const form of wanted) assert.match(stderr, form);
  }
}

/** @param {string} release its folder */
function testMigration(release) {
  /** @type {(title: string, body: (scene: Scene, release: string) => Promise<void>) => void} */
  const play = (title, body) =>
    test(`${path.basename(release)}: ${title}`, LIMIT, () =>
      Scene.play((scene) => body(scene, release)),
    );
  play('its data directory is refused with the steps, and stays as it is', refusesDirectory);
  play('a new group goes on from its snapshot file and its host.db', goesOnBesideHostDb);
  play('its files are refused with errors that name the new forms', namesNewForms);
  play('isolations survive if HAProxy was restarted during the migration', async (scene) => {
    const site = await upgradedSite(scene, release, { restarted: true });
    await recover(site, release);
    await startAndSettle(site);
    await assertGoesOn(site, release);
  });
}

module.exports = { testMigration };
