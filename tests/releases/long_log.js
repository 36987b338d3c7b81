// A folder of `fettle up --name` whose whole history is in its log, with a state hash in the middle.
// A changed rule shifts the numbers of incidents and runs, or changes the hash, and fettled then stops.
'use strict';

const assert = require('node:assert');
const fs = require('node:fs');
const { DatabaseSync } = require('node:sqlite');
const { setTimeout: pause } = require('node:timers/promises');
const up = require('./up.js');

const LONG_LOG = 'long_log';
const HASHED_ENTRY = 1000;
const MEMBER = 'fettle-up';
const REPAIR_MS = 300000;

/** Stops `fettle up` and starts it again, while a request waits for the engine. */
async function ordinaryStart(site) {
  await up.stopUp(site);
  fs.writeFileSync(up.SLOW, '');
  await up.startUp(site);
  await pause(2000);
  await up.assertServed(site, up.chat(site));
  fs.rmSync(up.SLOW);
  await up.untilHealthy(site);
}

/** Waits for the open incident of the node, and acknowledges it. */
async function acknowledge(site) {
  const isOpen = (one) => one.node && !one.resolved_at;
  const { incidents } = await site.until('/v1/incidents', (said) => said.incidents.some(isOpen), REPAIR_MS);
  await site.must('POST', `/v1/incidents/${incidents.find(isOpen).id}/ack`, { reason: 'I am at it' });
}

async function untilRepaired(site) {
  await site.until('/v1/incidents', ({ incidents }) => incidents.every((one) => !one.node || one.resolved_at), REPAIR_MS);
  await site.untilNoRunIsOpen();
  await up.assertServed(site, up.chat(site));
}

/** The engine crashes, and two restarts fail. */
async function failedRepairs(site) {
  const failed = ({ runs }) => runs.filter((run) => run.state === 'failed').length;
  const before = failed(await site.get('/v1/runs'));
  fs.writeFileSync(up.AWAY, '');
  up.signalEngine('SIGKILL');
  up.chat(site);
  await site.until('/v1/runs', (said) => failed(said) >= before + 2, REPAIR_MS);
  await acknowledge(site);
  fs.rmSync(up.AWAY);
  await untilRepaired(site);
}

/** The engine freezes under a request. */
async function hang(site) {
  up.signalEngine('SIGSTOP');
  up.chat(site);
  await acknowledge(site);
  await untilRepaired(site);
}

/** Writes keys until the log has this many entries. */
async function fillLog(site, entries) {
  for (let value = 0; (await site.get('/v1/status')).cluster.commit_index < entries; value += 1) {
    await site.must('PUT', '/v1/kv/late', { value });
  }
}

/**
 * @param {import('../support/js/scene.js').Scene} scene
 * @param {string} recording the folder to make
 */
async function recordLongLog(scene, recording) {
  const site = await up.beginRecording(scene);
  await ordinaryStart(site);
  await failedRepairs(site);
  await ordinaryStart(site);
  await pause(up.RELAPSE_MS); // so that the next fault is another incident
  await ordinaryStart(site);
  await hang(site);
  await site.fettle('restart', 'chat-gpu1', '--force', '--reason', 'a new driver');
  await untilRepaired(site);
  await fillLog(site, HASHED_ENTRY + 10);
  await ordinaryStart(site);
  await failedRepairs(site);
  await up.endRecording(site, recording);
}

/**
 * The recording is of use only if no snapshot stands in for its entries, and if it has the hash.
 * @param {import('../support/js/scene.js').Scene} scene
 * @param {string} folder of the recording
 */
async function assertLogHasHash(scene, folder) {
  await up.reopen(scene, folder);
  using database = new DatabaseSync(`${up.KEPT}/data/group.db`);
  const entries = database.prepare('SELECT ix, bytes FROM entry ORDER BY ix').all();
  assert.ok(entries[0].ix === 1 && entries.length > HASHED_ENTRY, `${entries.length} entries from ${entries[0].ix} on`);
  // The command StateHash has the voter's name and the index, and then the hash.
  const command = Buffer.concat([Buffer.from(MEMBER), Buffer.from(BigUint64Array.of(BigInt(HASHED_ENTRY)).buffer)]);
  assert.ok(entries.some(({ bytes }) => Buffer.from(bytes).includes(command)), 'no entry has a state hash');
}

module.exports = { LONG_LOG, assertLogHasHash, recordLongLog };
