// Records what the programs in FETTLE_BIN_DIR write and offer, into a new folder beside this file.
// Usage: isolated.sh node record.js NAME ETC, where ETC is the folder etc/ of that release.
// With --long-log in place of ETC, it adds only the long log to the folder NAME.
'use strict';

const assert = require('node:assert');
const fs = require('node:fs');
const path = require('node:path');
const { Scene } = require('../support/js/scene.js');
const { LIST, surveyGateway } = require('./gateway.js');
const { LONG_LOG, recordLongLog } = require('./long_log.js');
const { siteOf, startAndSettle } = require('./opened.js');
const { Site, FOLDER } = require('./site.js');
const survey = require('./survey.js');
const { UP, recordUp } = require('./up.js');

const FILLER_BYTES = 250000;
const FILLER_WRITES = 70; // a little more than the 16 MiB after which the log is compacted

async function apply(site, text) {
  fs.writeFileSync(`${FOLDER}/chat.yaml`, text);
  await site.fettle('apply', '-f', `${FOLDER}/chat.yaml`);
}

/** Gives the route of its incident. */
async function killNode(site, node) {
  await site.stopServer(node);
  await site.until(`/v1/nodes/${node}`, ({ admin }) => admin === 'isolated');
  await site.untilNoRunIsOpen();
  const route = `/v1/incidents/${(await site.get(`/v1/nodes/${node}/why`)).incident}`;
  await site.until(route, ({ timeline }) => timeline.some(({ what }) => what === 'alert.sent'));
  return route;
}

/** What goes into the snapshot of group.db. Gives the secret of a token. */
async function beforeCompaction(site, spec) {
  await site.until('/v1/status', ({ cluster }) => cluster.level > 1);
  await apply(site, spec);
  await site.until('/v1/services', ({ services }) => services.length > 0 && services.every(({ verdict }) => verdict === 'healthy'));
  await site.until('/v1/nodes/embed-a', ({ agreement }) => agreement.models.length > 0);
  const incident = await killNode(site, 'chat-a');
  await site.must('POST', `${incident}/ack`, { reason: 'I am at it' });
  await site.startServer('chat-a');
  await site.until(incident, (said) => said.resolved_at);
  await site.untilOutOfTraffic([]);
  await site.fettle('run', 'tell', '--node', 'chat-a', '--reason', 'a trial');
  await site.fettle('kv', 'put', 'early', '{"models":["chat-v1"],"weight":0.5}');
  await site.fettle('silence', 'add', 'chat-b', '--for', '30d', '--reason', 'a new disk');
  await site.must('POST', '/v1/leases/scheduler/grant', { holder: 'gpu1/1', duration: '1h' });
  return (await site.must('POST', '/v1/tokens', { name: 'deploy', role: 'operator', for: '30d' })).token;
}

async function compact(site) {
  const value = 'x'.repeat(FILLER_BYTES);
  for (let i = 0; i < FILLER_WRITES; i += 1) await site.must('PUT', '/v1/kv/filler', { value });
  await site.must('DELETE', '/v1/kv/filler');
}

/** What stays in the log after the snapshot. */
async function afterCompaction(site, spec) {
  await apply(site, spec.replace('99.9%', '99.95%'));
  await killNode(site, 'chat-c');
  await site.fettle('isolate', 'chat-b', '--force', '--reason', 'a new disk');
  await site.fettle('accept', 'embed', '--reason', 'a new model');
  await site.until('/v1/nodes/embed-a', ({ agreement }) => agreement.models.length > 0);
  await site.fettle('kv', 'put', 'late', '"after the snapshot"');
  await site.untilOutOfTraffic(['chat-b', 'chat-c']);
}

async function record(release, etc) {
  const write = (name, text) => fs.writeFileSync(path.join(release, name), `${text}\n`);
  const list = (name, lines) => write(`${name}.txt`, lines.join('\n'));
  fs.mkdirSync(release); // fails if it exists: a recording is never made anew
  for (const example of ['site', ...await survey.examples(etc)]) {
    fs.cpSync(path.join(etc, example), path.join(release, 'etc', example), { recursive: true });
  }
  await Scene.play(async (scene) => {
    const site = await Site.start(scene);
    const spec = fs.readFileSync(path.join(__dirname, 'spec.yaml'), 'utf8');
    await site.startMember();
    const token = await beforeCompaction(site, spec);
    await compact(site);
    await afterCompaction(site, spec);
    await site.fettle('snapshot', 'save', `${FOLDER}/snapshot`);
    fs.copyFileSync(`${FOLDER}/snapshot`, path.join(release, 'snapshot'));
    write('state.json', JSON.stringify(await survey.state(site), null, 1));
    await site.killMember();
    site.packData(path.join(release, 'data'));
    write('recording.json', JSON.stringify({ ended_at: new Date(), token }, null, 1));
  });
  await Scene.play(async (scene) => {
    const site = await siteOf(scene, release);
    site.unpackData(path.join(release, 'data'));
    await startAndSettle(site);
    list('api', await survey.api(site));
    list('metrics', await survey.metrics(site));
    list('commands', await survey.commands());
    list('spec_keys', await survey.specKeys());
    list('member_keys', await survey.memberKeys(scene));
    list('examples', await survey.examples(path.join(release, 'etc')));
  });
  await Scene.play(async (scene) => {
    const { stateFile, offered } = await surveyGateway(scene);
    fs.copyFileSync(stateFile, path.join(release, LIST));
    list('gateway', offered);
  });
  await Scene.play((scene) => recordUp(scene, path.join(release, UP)));
}

async function main(name, etc) {
  assert.ok(name && etc, 'usage: isolated.sh node record.js NAME ETC|--long-log');
  const release = path.join(__dirname, name);
  if (etc !== '--long-log') await record(release, etc);
  await Scene.play((scene) => recordLongLog(scene, path.join(release, LONG_LOG)));
}

main(...process.argv.slice(2));
