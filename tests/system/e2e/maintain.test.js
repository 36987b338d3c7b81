// Planned work with a real HAProxy: the work begins when the last answer has ended, also one that an
// older HAProxy still serves after a reload; nobody is paged, and the traffic returns by itself.
'use strict';

const assert = require('node:assert');
const http = require('node:http');
const path = require('node:path');
const { test } = require('node:test');
const { haproxyConfig, haproxyAnswers } = require('../../support/js/haproxy.js');
const { untilAnswers } = require('../../support/js/http.js');
const { runToEnd } = require('../../support/js/processes.js');
const { READY_MS, ROOT, Scene, freePort } = require('../../support/js/scene.js');
const { FETTLE, HEALTHY_MS, ask, untilSays } = require('../../support/js/standalone.js');
const { memberFiles, serviceYaml, startLightMember, everyServiceHealthy } = require('../../support/js/light.js');

const ENGINE = path.join(ROOT, 'tests/bench/beside/engine.js');
const TOKENS = 40; // each takes 100 ms
const BACK_MS = 30000;

/** Asks for a long answer; gives the time of its end once it came whole. */
function longAnswer(port) {
  const body = JSON.stringify({ prompt: 'Say much', max_tokens: TOKENS, stream: true });
  return new Promise((resolve, reject) => {
    const options = { host: '127.0.0.1', port, method: 'POST', path: '/v1/completions' };
    const request = http.request(options, (response) => {
      let text = '';
      response.on('data', (part) => (text += part));
      response.on('error', reject);
      response.on('end', () =>
        text.endsWith('data: [DONE]\n\n') ? resolve(performance.now()) : reject(new Error('cut')),
      );
    });
    request.on('error', reject);
    request.end(body);
  });
}

async function setUp(scene) {
  const nodes = [];
  for (const name of ['chat-a', 'chat-b']) {
    const port = await freePort();
    scene.processes.start(name, process.execPath, [ENGINE, name, String(port)]);
    await untilAnswers(scene.bus, `${name} answers`, READY_MS, { port, path: '/health' });
    nodes.push({ name, port });
  }
  const haproxy = haproxyConfig(scene.folder, await freePort(), nodes);
  scene.write('haproxy.cfg', haproxy.text);
  scene.processes.start('haproxy', 'haproxy', ['-W', '-f', haproxy.file]);
  await untilAnswers(scene.bus, 'HAProxy answers', READY_MS, { port: haproxy.port, path: '/health' });
  const traffic = `    traffic: {kind: haproxy, socket: ${haproxy.socket}, backend: ${haproxy.backend}}\n`;
  const files = await memberFiles(scene, `version: 1\nservices:\n${serviceYaml('chat', nodes, traffic)}`, [
    haproxy.socket,
  ]);
  await startLightMember(scene, files);
  await untilSays(files, HEALTHY_MS, everyServiceHealthy, 'status');
  return { nodes, haproxy, files };
}

const pidOf = async (haproxy) => /^Pid: (\d+)$/m.exec(await haproxyAnswers(haproxy.socket, 'show info'))[1];

test('planned work waits for an answer of a HAProxy from before a reload', { timeout: 120000 }, () =>
  Scene.play(async (scene) => {
    const { nodes, haproxy, files } = await setUp(scene);
    const answers = [longAnswer(haproxy.port), longAnswer(haproxy.port)]; // one at each server
    const before = await pidOf(haproxy);
    scene.processes.signal('haproxy', 'SIGUSR2');
    await scene.bus.pass(0);
    while ((await pidOf(haproxy).catch(() => before)) === before) await scene.bus.pass(50);

    const maintain = runToEnd(FETTLE, ['--socket', files.socket, 'maintain', 'chat-a']).then((said) => ({
      said,
      at: performance.now(),
    }));
    const ends = await Promise.all(answers);
    const { said, at } = await maintain;
    assert.match(said, /the work can begin/);
    assert.ok(at > Math.min(...ends), 'the work began before the answer had ended');

    await scene.processes.kill('chat-a').exit;
    await untilSays(files, BACK_MS, (node) => node.verdict === 'down', 'nodes', 'chat-a');
    scene.processes.start('chat-a', process.execPath, [ENGINE, 'chat-a', String(nodes[0].port)]);
    await untilSays(files, BACK_MS, (node) => node.admin === 'in_service', 'nodes', 'chat-a');
    const { incidents } = await ask(files, 'incidents');
    assert.ok(incidents.every((one) => one.resolved_at), JSON.stringify(incidents));
  }),
);
