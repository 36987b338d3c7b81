// The part of a recording that `fettle up --name` writes: its folder, and the history in it.
'use strict';

const assert = require('node:assert');
const fs = require('node:fs');
const path = require('node:path');
const { setTimeout: pause } = require('node:timers/promises');
const { Request } = require('../support/js/client.js');
const { ENGINE_PROGRAM } = require('../support/js/engine/engine.js');
const { eventually } = require('../support/js/eventually.js');
const { request, untilAnswers } = require('../support/js/http.js');
const { runToEnd } = require('../support/js/processes.js');
const { FETTLE } = require('../support/js/scene.js');
const { lost } = require('./kept.js');
const { LATER_MS, readJson } = require('./opened.js');
const { Site, FOLDER } = require('./site.js');
const survey = require('./survey.js');

const UP = 'up';
const KEPT = `${FOLDER}/state/fettle/chat`;
/** While this file exists, each start of the engine fails. */
const AWAY = `${FOLDER}/away`;
/** While this file exists, the engine takes 8 s to start. */
const SLOW = `${FOLDER}/slow`;
const PORTS = { gateway: 8080, ui: 7777 };
const WAIT_MS = 90000;
/** For 10 minutes of the log's time, the next start would reopen the incident and change its fields. */
const RELAPSE_MS = 610000;
const LAYOUT = {
  files: {
    start: `[ -e ${AWAY} ] && exit 1; [ -e ${SLOW} ] && sleep 8
echo $$ >${FOLDER}/pid; exec "${process.execPath}" "${ENGINE_PROGRAM}" $1\n`,
    'own.yaml': 'version: 2\nprobes: [{name: own, kind: http, path: /health}]\n',
  },
};

/** @param {import('../support/js/scene.js').Scene} scene */
async function prepare(scene) {
  const site = Site.prepare(scene, LAYOUT);
  site.socket = `${KEPT}/run/fettled.sock`;
  await site.startServer('receiver');
  return site;
}

/** The command that follows `--` is the same in each run, so Fettle knows that it has served. */
async function startUp(site, ...options) {
  site.scene.processes.start('up', 'env', [...(site.environment ?? []), `XDG_STATE_HOME=${FOLDER}/state`,
    FETTLE, 'up', '--name', 'chat', '--in-place', '--listen', String(PORTS.gateway), '--file', `${FOLDER}/own.yaml`,
    '--receiver', 'http://127.0.0.1:9099/hook', ...options, '--', 'sh', `${FOLDER}/start`, '{port}']);
  await untilAnswers(site.scene.bus, 'fettled is ready', WAIT_MS, { socketPath: site.socket, path: '/readyz' });
}

const stopUp = (site) => site.scene.processes.kill('up', 'SIGTERM').exit;
const signalEngine = (signal) => process.kill(Number(fs.readFileSync(`${FOLDER}/pid`, 'utf8')), signal);
const untilHealthy = (site) => site.until('/v1/nodes', ({ nodes }) => nodes[0]?.verdict === 'healthy', WAIT_MS);
const chat = (site) => new Request(site.scene.bus, { port: PORTS.gateway, prompt: 'Hello', tokens: 5 });

async function assertServed(site, sent) {
  await site.scene.bus.until('the response ends', WAIT_MS, () => sent.ended);
  assert.ok(sent.ok, sent.said);
}

/** Each start of `fettle up` writes the spec anew, so only its revisions are history. */
async function history(site) {
  const { '/v1/spec': spec, ...rest } = await survey.state(site);
  assert.ok(spec, 'there is no spec');
  return rest;
}

/** Counts of the availability, which only grow. */
async function counts(site) {
  const [{ by_requests: byRequests, by_time: byTime }] = (await site.get('/v1/slo/chat')).services;
  return { requests: byRequests.requests, outages: byTime.outages, down_ms: byTime.down_ms };
}

/** Starts `fettle up` on an empty folder, and waits until it has counted a request. */
async function beginRecording(scene) {
  const site = await prepare(scene);
  await startUp(site, '--ui-port', String(PORTS.ui));
  await untilHealthy(site);
  // The leader commits the count of requests once a minute, and its first count is only the base.
  await eventually(async () => {
    await assertServed(site, chat(site));
    assert.ok((await counts(site)).requests > 0, 'no request is counted');
  }, 2 * WAIT_MS);
  return site;
}

/** Stops `fettle up` as a restart of its unit does, and writes its folder and its history to `recording`. */
async function endRecording(site, recording) {
  await site.untilNoRunIsOpen();
  await pause(RELAPSE_MS);
  await site.fettle('kv', 'put', 'early', '"kept"');
  const shown = { history: await history(site), counts: await counts(site) };
  await stopUp(site);
  fs.mkdirSync(recording);
  site.packData(path.join(recording, 'folder'), KEPT);
  fs.writeFileSync(path.join(recording, 'recording.json'), `${JSON.stringify({ ended_at: new Date(), ...shown }, null, 1)}\n`);
}

/**
 * Serves requests, and repairs a crash.
 * @param {import('../support/js/scene.js').Scene} scene
 * @param {string} recording the folder to make
 */
async function recordUp(scene, recording) {
  const site = await beginRecording(scene);
  signalEngine('SIGKILL');
  await site.until('/v1/incidents', ({ incidents }) => incidents.some((one) => one.node && one.resolved_at), WAIT_MS);
  await endRecording(site, recording);
}

/** The site with the recorded folder, a minute after the recording. */
async function reopen(scene, folder) {
  const recording = readJson(folder, 'recording.json');
  const site = await prepare(scene);
  site.unpackData(path.join(folder, 'folder'), KEPT);
  site.setClock(Date.parse(recording.ended_at) + LATER_MS);
  return { site, recording };
}

/**
 * The host has another name, after which a new node would be named.
 * @param {import('../support/js/scene.js').Scene} scene
 * @param {string} folder of the recording
 */
async function assertUpKeepsHistory(scene, folder) {
  const { site, recording } = await reopen(scene, folder);
  await runToEnd('hostname', ['gpu2']);
  scene.atEnd(() => runToEnd('hostname', ['gpu1']));
  await startUp(site);
  await eventually(() => assertServed(site, chat(site)));
  await untilHealthy(site);
  assert.strictEqual((await request({ port: PORTS.ui, path: '/healthz', timeoutMs: WAIT_MS })).status, 200);
  assert.deepStrictEqual(lost(recording.history, await history(site)), []);
  const today = await counts(site);
  for (const [name, count] of Object.entries(recording.counts)) {
    assert.ok(today[name] >= count, `${name} was ${count}, is ${today[name]}`);
  }
}

/**
 * The failing start of a command that has never served would end `fettle up`.
 * @param {import('../support/js/scene.js').Scene} scene
 * @param {string} folder of the recording
 */
async function assertUpKeepsTrying(scene, folder) {
  const { site } = await reopen(scene, folder);
  fs.writeFileSync(AWAY, '');
  await startUp(site);
  await site.until('/v1/nodes', ({ nodes }) => nodes[0]?.verdict === 'down', WAIT_MS);
  const held = chat(site);
  fs.rmSync(AWAY);
  await assertServed(site, held);
}

module.exports = {
  AWAY, KEPT, RELAPSE_MS, SLOW, UP, WAIT_MS, assertServed, assertUpKeepsHistory, assertUpKeepsTrying, beginRecording, chat,
  endRecording, recordUp, reopen, signalEngine, startUp, stopUp, untilHealthy,
};
