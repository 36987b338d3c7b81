// Real servers that are no chat engines, under `fettle up -- COMMAND` with the defaults and their own clients. A crash, a
// hang and lasting errors are each alerted and repaired, and no job runs twice. Healthy ones are never restarted.
// Each test prints its times. The user `nobody` must be able to read the servers' files.
'use strict';

const assert = require('node:assert');
const fs = require('node:fs');
const http = require('node:http');
const { test } = require('node:test');
const { setTimeout: pause } = require('node:timers/promises');
const { OwnServer, SERVERS } = require('../../engines/services/servers.js');
const { Scene } = require('../../support/js/scene.js');

const WITHIN_MS = 600000;
const FAULTS = {
  'a crash': (server) => process.kill(server.pid(), 'SIGKILL'),
  'lasting errors': (server) => server.setFault('the model is broken'),
  'a fatal GPU error': (server) => server.setFault('CUDA error: an illegal memory access was encountered'),
  'a hang': (server) => server.setFault('hang'),
};
let texts = 0;

/** Sends a new text every `gapMs`, until one that was sent from now on is served and `isOver()` holds. */
async function useUntilServed(server, isOver = () => true, gapMs = 3000) {
  const sent = new Set();
  const timer = setInterval(() => {
    const text = `text ${++texts}`;
    sent.add(text);
    server.send(text);
  }, server.kind.gapMs ?? gapMs);
  try {
    await server.up.until('a request is served', () => isOver() && server.results.some((one) => one.ok && sent.has(one.text)), WITHIN_MS);
  } finally {
    clearInterval(timer);
  }
}

async function repairs(server, fault, report, gapMs) {
  // On a busy machine the first requests may wait long enough for an alert, which must resolve first.
  await useUntilServed(server, () => (server.receiver.deliveries.at(-1)?.severity ?? 'info') === 'info', 1000);
  const [old, alerts, began] = [server.pid(), server.receiver.deliveries.length, Date.now()];
  FAULTS[fault](server);
  let toldAfter;
  const isOver = () => {
    if (server.receiver.deliveries.length > alerts) toldAfter ??= Date.now() - began;
    if (fs.existsSync(`/proc/${old}`)) server.results = [];
    return !fs.existsSync(`/proc/${old}`);
  };
  await useUntilServed(server, isOver, gapMs);
  const servedAfter = Date.now() - began;
  await server.up.until('the receiver is told', () => isOver() && toldAfter !== undefined, WITHIN_MS);
  assert.deepStrictEqual(server.repeatedJobs(), []);
  const { severity, text } = server.receiver.deliveries[alerts];
  report(`${fault}: told after ${Math.round(toldAfter / 1000)} s, served after ${Math.round(servedAfter / 1000)} s (${severity}): ${text}`);
  return text;
}

function openWebSocket(server) {
  return new Promise((resolve, reject) => {
    const headers = { Connection: 'Upgrade', Upgrade: 'websocket', 'Sec-WebSocket-Version': 13, 'Sec-WebSocket-Key': 'dGhlIHNhbXBsZSBub25jZQ==' };
    http.get({ host: '127.0.0.1', port: server.user.port, path: '/ws', headers }).on('error', reject).on('upgrade', (_, socket) => {
      server.scene.atEnd(() => socket.destroy());
      resolve(socket.resume());
    });
  });
}

function withServer(name, title, play) {
  const skip = !fs.existsSync(SERVERS[name].needs) && `${name} is not installed: ./dev engines --only services`;
  test(`${name}: ${title}`, { skip, timeout: 3 * WITHIN_MS }, (t) => Scene.play(async (scene) => {
    await play(await OwnServer.start(scene, name, WITHIN_MS), (line) => t.diagnostic(line));
  }));
}

withServer('fastapi', 'it says what it finds, and two failures after a fatal GPU error earn a restart', async (server, report) => {
  await server.up.says(/Fettle finds:\n {2}- a crash\n {2}- a failing GET \/health\n[^]*It does not find:[^]*\{name: canary, kind: http, /);
  assert.match(await repairs(server, 'a fatal GPU error', report, 500), /fatal GPU error/);
});

for (const name of Object.keys(SERVERS)) {
  for (const fault of ['a crash', 'lasting errors', 'a hang']) {
    withServer(name, `${fault} is told and repaired`, (server, report) => repairs(server, fault, report));
  }

  withServer(name, 'bad input and a job of five minutes restart nothing', async (server) => {
    await useUntilServed(server);
    const pid = server.pid();
    const socket = name === 'fastapi' ? await openWebSocket(server) : null;
    for (let i = 0; i < 10; ++i) await pause(3000).then(() => server.send('bad'));
    if (socket) await pause(150000);
    server.send('long 300');
    const job = await server.up.until('the job ends', () => server.results.find((one) => one.text === 'long 300'), WITHIN_MS);
    await useUntilServed(server);
    await pause(30000);
    const bad = server.results.filter((one) => one.text === 'bad').map((one) => one.ok);
    assert.deepStrictEqual([job.ok, server.pid(), server.repeatedJobs(), bad, Boolean(socket?.destroyed)], [true, pid, [], Array(10).fill(false), false], server.up.output);
    assert.deepStrictEqual(server.receiver.deliveries.filter((one) => one.severity === 'critical').map((one) => one.text), []);
  });
}
