// Streams with large prompts lose their engine. What does their rescue cost the gateway, and does its loop go on?
'use strict';

const { once } = require('node:events');
const path = require('node:path');
const { Worker } = require('node:worker_threads');
const { Request } = require('../../support/js/client.js');
const { Engine } = require('../../support/js/engine/engine.js');
const { HELD_AT, HOLD, TEXT } = require('../../support/js/engine/model.js');
const { freePort } = require('../../support/js/scene.js');
const { startGateway } = require('../lib/gateway.js');
const { startMember } = require('../lib/member.js');
const { until } = require('../lib/until.js');
const { cpuMsOf, pin } = require('../lib/usage.js');

/** @typedef {{streams: number, content: () => string | object[]}} Bodies */

const CODE = '  if (name === "item") print("a \\"quoted\\" word", values[i]);\n';
/** @type {Record<string, Bodies>} */
const BODIES = {
  pictures: { streams: 80, content: () => [{ type: 'image_url', image_url: { url: `data:image/png;base64,${'Qk0+'.repeat(1.5e6)}` } }] },
  prompts: { streams: 300, content: () => CODE.repeat(400e3 / CODE.length) },
};
const LARGE_BYTES = 100e3;
const DOWN_MS = 1000;
const WAIT_MS = 120000;

/** It holds the response to each large request after a few tokens, unless that asks for the rest. @param {import('./up.js').Scene} scene */
async function startEngine(scene) {
  const engine = new Engine({ recites: true, port: await freePort() });
  const serve = engine.script;
  engine.script = (call) => {
    if (call.body.length < LARGE_BYTES) return serve(call);
    const asked = JSON.parse(call.body);
    asked.messages[0].content = HOLD;
    return serve({ ...call, body: JSON.stringify(asked) });
  };
  await engine.start();
  scene.atEnd(() => engine.stop());
  return engine;
}

/** @type {(scene: import('./up.js').Scene, bodies: Bodies) => Promise<import('./up.js').Figure[]>} */
async function rescue(scene, { streams, content }) {
  const { pinned, unpin } = pin();
  scene.atEnd(unpin);
  const [engine, port] = [await startEngine(scene), await freePort()];
  const gateway = await startGateway(scene, { port, hook: await freePort(), servers: [{ name: 'a', port: engine.port }] }, pinned);
  await startMember(scene, gateway.files, path.join(scene.folder, 'cli.sock'));
  await gateway.proven();

  const pinger = new Worker(path.join(__dirname, 'pinger.js'), { workerData: { port } });
  scene.atEnd(() => pinger.terminate());
  /** What the gateway has used for `work`, and the longest wait of a ping. @param {() => Promise<unknown>} work */
  const measure = async (work) => {
    const longestWait = () => (pinger.postMessage(''), once(pinger, 'message').then(([ms]) => ms));
    await longestWait();
    const before = cpuMsOf(gateway.pid);
    await work();
    return { cpuMs: cpuMsOf(gateway.pid) - before, waitMs: await longestWait() };
  };

  /** @type {Request[]} */
  const requests = [];
  const body = { messages: [{ role: 'user', content: content() }] };
  const intake = await measure(async () => {
    while (requests.length < streams) requests.push(new Request(scene.bus, { port, model: engine.model, text: TEXT, body }));
    await until(scene.bus, 'all streams have begun', () => requests.every((one) => one.text === HELD_AT || one.ended), WAIT_MS);
  });
  const saving = await measure(async () => {
    engine.stop();
    await scene.bus.pass(DOWN_MS);
    await engine.start();
    await Promise.all(requests.map((one) => one.done));
  });
  return [
    { name: 'lost requests', value: requests.filter((one) => !one.ok).length, limit: 0 },
    { name: 'ms of CPU for the intake of a MB', value: intake.cpuMs / (streams * JSON.stringify(body).length / 1e6) },
    { name: "the rescue's CPU, by the intake's", value: saving.cpuMs / intake.cpuMs, limit: 2 },
    { name: 'longest wait in the intake, ms', value: intake.waitMs, limit: 50 },
    { name: 'longest wait in the rescue, ms', value: saving.waitMs, limit: 50 },
  ];
}

module.exports = { BODIES, rescue };
