// Today's programs open what each recorded release wrote, and still offer all that it offered.
'use strict';

const assert = require('node:assert');
const fs = require('node:fs');
const path = require('node:path');
const { test } = require('node:test');
const { Scene } = require('../support/js/scene.js');
const { runToEnd } = require('../support/js/processes.js');
const { LIST, assertServesByList, surveyGateway } = require('./gateway.js');
const { assertListKept, lost } = require('./kept.js');
const { testMigration } = require('./migration.js');
const { readJson, siteOf, startAndSettle } = require('./opened.js');
const { DATA } = require('./site.js');
const survey = require('./survey.js');
const { UP, assertUpKeepsHistory, assertUpKeepsTrying } = require('./up.js');

const LIMIT = { timeout: 180000 };
const RECOVERY_GAP = 1000000;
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

/** For a release whose recording shows an availability by requests. The leader commits their count once a minute. */
async function untilRequestsAreCounted(site, release) {
  if (!fs.readFileSync(path.join(release, 'api.txt'), 'utf8').includes('.by_requests.availability: number')) return;
  await site.until('/v1/slo/chat', ({ services }) => services[0].by_requests.requests > 0, 90000);
}

const releases = fs.readdirSync(__dirname, { withFileTypes: true }).filter((entry) => entry.isDirectory());
assert.ok(releases.length > 0, 'no release is recorded');

/** `ask`, but only the first call runs it. What today's programs offer is the same for each release. */
function once(ask) {
  let answer;
  return (...args) => (answer ??= ask(...args));
}
const commands = once(survey.commands);
const specKeys = once(survey.specKeys);
const memberKeys = once(async (scene) =>
  [...await survey.memberKeys(scene), ...await survey.acceptedMemberKeys(scene, ['node_name'])]);

for (const { name } of releases) {
  const release = path.join(__dirname, name);

  test(`${name}: its commands and flags are there`, LIMIT, async () =>
    assertListKept(release, 'commands', await commands()));

  test(`${name}: the keys of its spec and of its member file are there`, LIMIT, () =>
    Scene.play(async (scene) => {
      assertListKept(release, 'spec_keys', await specKeys());
      assertListKept(release, 'member_keys', await memberKeys(scene));
    }));

  test(`${name}: its example files are valid`, LIMIT, async () =>
    assertListKept(release, 'examples', await survey.examples(path.join(release, 'etc'))));

  if (readJson(release, 'recording.json').format === 2) {
    testMigration(release);
    continue;
  }

  test(`${name}: its metrics, API routes and fields are there`, LIMIT, () =>
    Scene.play(async (scene) => {
      const site = await siteOf(scene, release);
      site.unpackData(path.join(release, 'data'));
      await startAndSettle(site);
      await untilRequestsAreCounted(site, release);
      assertListKept(release, 'api', await survey.api(site));
      assertListKept(release, 'metrics', [...await survey.metrics(site), ...UNSEEN_METRICS]);
    }));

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

  test(`${name}: its gateway's flags and metrics are there`, LIMIT, () =>
    Scene.play(async (scene) => assertListKept(release, 'gateway', (await surveyGateway(scene)).offered)));

  test(`${name}: the gateway serves by its saved list`, LIMIT, () =>
    Scene.play((scene) => assertServesByList(scene, release)));

  if (!fs.existsSync(path.join(release, UP))) continue;

  test(`${name}: \`fettle up --name\` finds its node, its ports and its history in its folder`, LIMIT, () =>
    Scene.play((scene) => assertUpKeepsHistory(scene, release)));

  test(`${name}: \`fettle up --name\` knows that its command has served, and repairs a failing start`, LIMIT, () =>
    Scene.play((scene) => assertUpKeepsTrying(scene, release)));
}
