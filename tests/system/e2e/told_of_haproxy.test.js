// A healthy node that gets no traffic, or gets it at another address than the spec names: people are
// told, in words that name the reason.
'use strict';

const assert = require('node:assert');
const { test } = require('node:test');
const { haproxyConfig, startHaproxy } = require('../../support/js/haproxy.js');
const { Scene, freePort } = require('../../support/js/scene.js');
const { HEALTHY_MS, untilSays } = require('../../support/js/standalone.js');
const {
  startNodes,
  serviceYaml,
  memberFiles,
  startLightMember,
  everyServiceHealthy,
} = require('../../support/js/light.js');

const TOLD_MS = 30000;

test('people are told to whom HAProxy does not send, and where it sends instead', { timeout: 120000 }, () =>
  Scene.play(async (scene) => {
    const nodes = await startNodes(scene, ['chat-a', 'chat-b', 'other']);
    const [a, b, other] = nodes;
    const haproxy = haproxyConfig(scene.folder, await freePort(), [a, { name: b.name, port: other.port }]);
    haproxy.text = haproxy.text
      .replace('balance roundrobin', 'balance roundrobin\n  option httpchk GET /\n  http-check expect status 204\n  timeout check 10s')
      .replace(`127.0.0.1:${a.port}\n`, `127.0.0.1:${a.port} check inter 100ms fall 1\n`);
    await startHaproxy(scene.processes, haproxy);
    const traffic = `    traffic: {kind: haproxy, socket: ${haproxy.socket}, backend: ${haproxy.backend}}\n`;
    const files = await memberFiles(
      scene,
      `version: 1\nservices:\n${serviceYaml('chat', [a, b], traffic)}`,
      [haproxy.socket],
    );
    await startLightMember(scene, files);
    await untilSays(files, HEALTHY_MS, everyServiceHealthy, 'status');
    const { incidents } = await untilSays(files, TOLD_MS, (said) => said.incidents.length >= 2, 'incidents');
    const [unsent, elsewhere] = incidents.map((one) => one.reason).sort();
    assert.match(unsent, /^HAProxy does not send to chat-a: its check gets (200|a wrong status)$/);
    assert.strictEqual(
      elsewhere,
      `chat-b: the spec says 127.0.0.1:${b.port}, HAProxy sends to 127.0.0.1:${other.port}`,
    );
  }),
);
