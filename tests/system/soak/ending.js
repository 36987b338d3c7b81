// The last checks of a soak, after the load has ended and growth is measured.
'use strict';

const { request } = require('../../support/js/http.js');
const { STEERS } = require('./spec.js');

const COMPARED_ENTRIES = 3000;
const ANSWER_MS = 30000;

async function compareReasons({ setting, witness }) {
  const since = String(Math.max(0, witness.newest[0] - COMPARED_ENTRIES));
  const lines = (await setting.text(STEERS, `/v1/events?since=${since}`)).trim().split('\n');
  const printed = await setting.group.fettle(STEERS, 'events', '--since', since);
  witness.sameReasons(lines.map((line) => JSON.parse(line)), printed, setting.group.log(STEERS));
}

/** Requests through HAProxy must reach every server but the dead one. */
async function useDataPath({ setting, promises }, dead) {
  const unused = new Set(setting.servers.map(({ name }) => name).filter((name) => name !== dead));
  const asked = { port: setting.haproxy.port, path: '/', timeoutMs: ANSWER_MS };
  for (let i = 0; i < 3 * setting.servers.length; i += 1) {
    const { status, headers } = await request(asked);
    promises.path.check(status === 200, `a request to ${headers['x-server']} got ${status}`);
    unused.delete(headers['x-server']);
  }
  promises.path.check(unused.size === 0, `no request reached ${[...unused].join(', ')}`);
}

/** Facts that a restart must not change. `node` is dead and isolated. */
async function factsAt(setting, member, node) {
  const { verdict, admin, incident } = await setting.json(member, `/v1/nodes/${node}`);
  const { detected_at: at, runs } = await setting.json(member, `/v1/incidents/${incident}`);
  const { playbook, started_at: started } = await setting.json(member, `/v1/runs/${runs[0]}`);
  const { revision } = await setting.json(member, '/v1/spec');
  return JSON.stringify({ verdict, admin, incident, at, playbook, started, revision });
}

/** kill -9 of all members: traffic must flow as last set, and the state must survive. */
async function killAll(parts, node) {
  const { setting, promises, clients, flaps } = parts;
  await flaps.isolated(node);
  const before = await factsAt(setting, STEERS, node);
  await Promise.all(setting.names.map((name) => setting.kill(name)));
  await promises.path.guard(() => useDataPath(parts, node));
  for (const name of setting.names) setting.launch(name);
  for (const name of setting.names) {
    const after = await factsAt(setting, name, node);
    promises.kept.check(after === before, `${name} has ${after} after its restart, not ${before}`);
    for (const key of clients.acknowledged.keys()) await clients.verify(promises.kept, name, key);
  }
}

async function lastChecks(parts) {
  const { setting, promises, flaps } = parts;
  await promises.runs.guard(() => setting.until('every run has ended', async () =>
    (await setting.json(STEERS, '/v1/runs')).runs.every((run) => run.finished_at),
  ));
  await promises.kept.guard(() => setting.until('every alert is delivered', async () =>
    /^fettle_alerts_outbox 0$/m.test(await setting.text(STEERS, '/metrics')),
  ));
  await promises.reason.guard(() => compareReasons(parts));
  await promises.kept.guard(() => flaps.withDeadNode((node) => killAll(parts, node)));
  await flaps.finish();
}

module.exports = { lastChecks, useDataPath };
