// Today's programs open what each recorded release wrote, and still offer all that the last one offered.
'use strict';

const assert = require('node:assert');
const fs = require('node:fs');
const path = require('node:path');
const { test } = require('node:test');
const { Scene } = require('../support/js/scene.js');
const { runToEnd } = require('../support/js/processes.js');
const { LIST, assertServesByList, surveyGateway } = require('./gateway.js');
const { assertListKept, lost } = require('./kept.js');
const { LONG_LOG, assertLogHasHash } = require('./long_log.js');
const { testMigration } = require('./migration.js');
const { readJson, siteOf, startAndSettle } = require('./opened.js');
const { DATA } = require('./site.js');
const survey = require('./survey.js');
const { UP, assertUpKeepsHistory, assertUpKeepsTrying } = require('./up.js');

const LAST = '63582a00';
const last = path.join(__dirname, LAST);
const LIMIT = { timeout: 180000 };
const RECOVERY_GAP = 1000000;
/** The schema of the last release had these, but its manual did not. The changelog has their upgrade step. */
const REMOVED_KEYS = ['.services[].builtin = true', '.services[].probes[](http).expect_status', '.services[].probes[].expect_status'];
/** qemu-user lacks NETLINK_SOCK_DIAG, by which fettled finds the processes of a node without a unit. */
const UNSEEN_METRICS = process.env.QEMU_LD_PREFIX ? ['fettle_node_cpu_cores{node}', 'fettle_node_resident_bytes{node}',
  'fettle_disk_free_bytes{mount}', 'fettle_disk_free_bytes{node}', 'fettle_disk_free_inodes{mount}', 'fettle_disk_free_inodes{node}'] : [];

/** The recorded state is there, its token is accepted, and a repair that the release began is finished. */
async function assertGoesOn(site, release, recorded) {
  assert.deepStrictEqual(lost(recorded, await survey.state(site)), []);
  const { name, role } = await site.whoHas(readJson(release, 'recording.json').token);
  assert.deepStrictEqual({ name, role }, { name: 'deploy', role: 'operator' });
  const open = recorded.incidents.find(({ node }) => node === 'chat-c');
  await site.startServer('chat-c');
  await site.until(`/v1/incidents/${open.id}`, (incident) => incident.resolved_at);
  await site.untilOutOfTraffic(['chat-b']); // a person's isolation stays
}

test(`${LAST}: its commands and flags are there`, LIMIT, async () =>
  assertListKept(last, 'commands', await survey.commands()));

test(`${LAST}: the keys of its spec and of its member file are there`, LIMIT, () =>
  Scene.play(async (scene) => {
    assertListKept(last, 'spec_keys', [...await survey.specKeys(), ...REMOVED_KEYS]);
    assertListKept(last, 'member_keys', await survey.memberKeys(scene));
  }));

test(`${LAST}: its example files are valid`, LIMIT, async () =>
  assertListKept(last, 'examples', await survey.examples(path.join(last, 'etc'))));

test(`${LAST}: its metrics, API routes and fields are there`, LIMIT, () =>
  Scene.play(async (scene) => {
    const site = await siteOf(scene, last);
    site.unpackData(path.join(last, 'data'));
    await startAndSettle(site);
    assertListKept(last, 'api', await survey.api(site));
    assertListKept(last, 'metrics', [...await survey.metrics(site), ...UNSEEN_METRICS]);
  }));

test(`${LAST}: its gateway's flags and metrics are there`, LIMIT, () =>
  Scene.play(async (scene) => assertListKept(last, 'gateway', (await surveyGateway(scene)).offered)));

const releases = fs.readdirSync(__dirname, { withFileTypes: true }).filter((entry) => entry.isDirectory());
assert.ok(releases.length > 0, 'no release is recorded');

for (const { name } of releases) {
  const release = path.join(__dirname, name);

  if (readJson(release, 'recording.json').format === 2) {
    testMigration(release);
    continue;
  }

  test(`${name}: a member goes on from its data directory, also after a second start`, LIMIT, () =>
    Scene.play(async (scene) => {
      const site = await siteOf(scene, release);
      site.unpackData(path.join(release, 'data'));
      assert.match(await site.fettle('release', '--dry-run', '--data-dir', DATA), /chat-b/);
      await startAndSettle(site);
      await site.killMember();
      await startAndSettle(site);
      await assertGoesOn(site, release, readJson(release, 'state.json'));
    }));

  test(`${name}: a new group goes on from its snapshot file`, LIMIT, () =>
    Scene.play(async (scene) => {
      const site = await siteOf(scene, release);
      const snapshot = path.join(release, 'snapshot');
      const inspected = JSON.parse(await site.fettle('snapshot', 'inspect', snapshot, '--output', 'json'));
      await runToEnd('env', site.fettled('--recover-alone', inspected.cluster, '--from', snapshot));
      await startAndSettle(site);
      // A recovery ends the leases, and gives the spec a revision that nobody has seen.
      const recorded = readJson(release, 'state.json');
      recorded['/v1/leases'].leases = [];
      recorded['/v1/spec'].revision += RECOVERY_GAP;
      recorded['/v1/spec/history'].revisions.at(-1).revision += RECOVERY_GAP;
      await assertGoesOn(site, release, recorded);
    }));

  if (!fs.existsSync(path.join(release, LIST))) continue;

  test(`${name}: the gateway serves by its saved list`, LIMIT, () =>
    Scene.play((scene) => assertServesByList(scene, release)));

  if (!fs.existsSync(path.join(release, UP))) continue;

  test(`${name}: \`fettle up --name\` finds its node, its ports and its history in its folder`, LIMIT, () =>
    Scene.play((scene) => assertUpKeepsHistory(scene, path.join(release, UP))));

  test(`${name}: \`fettle up --name\` knows that its command has served, and repairs a failing start`, LIMIT, () =>
    Scene.play((scene) => assertUpKeepsTrying(scene, path.join(release, UP))));

  test(`${name}: its long log replays to the state hash in it, and to its history`, LIMIT, async () => {
    await Scene.play((scene) => assertLogHasHash(scene, path.join(release, LONG_LOG)));
    await Scene.play((scene) => assertUpKeepsHistory(scene, path.join(release, LONG_LOG)));
  });
}
