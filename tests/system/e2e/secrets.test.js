// Where a receiver's address and key come from when the spec only names them.
'use strict';

const assert = require('node:assert');
const fs = require('node:fs');
const path = require('node:path');
const { test } = require('node:test');
const { Receiver } = require('../../support/js/receiver.js');
const { request, untilAnswers } = require('../../support/js/http.js');
const { runToEnd } = require('../../support/js/processes.js');
const { Scene, READY_MS, freePort } = require('../../support/js/scene.js');
const { FETTLE, FETTLED, HEALTHY_MS, ISOLATED_MS, ask, untilSays } = require('../../support/js/standalone.js');
const {
  startNodes,
  serviceYaml,
  memberFiles,
  startLightMember,
  untilLogged,
  everyServiceHealthy,
} = require('../../support/js/light.js');

test('of a URL only scheme and host are shown, wherever the spec is', { timeout: 120000 }, () =>
  Scene.play(async (scene) => {
    const nodes = await startNodes(scene, ['chat-a']);
    const dead = await freePort();
    const url = (token) => `http://user:${token}@127.0.0.1:${dead}/services/${token}?key=${token}`;
    const spec = (token) => `version: 1
services:
${serviceYaml('chat', nodes)}# before: ${url(token)}
receivers:
  - {name: oncall, kind: webhook, url: "${url(token)}", retry: {count: 0}}
route: {receiver: oncall}
`;
    const files = await memberFiles(scene, spec('s3cret'));
    const member = await startLightMember(scene, files);
    await untilSays(files, HEALTHY_MS, everyServiceHealthy, 'status');
    await nodes[0].stop();
    await untilSays(files, ISOLATED_MS, (one) => one.incidents.length > 0, 'incidents');

    fs.writeFileSync(files.spec, spec('an0ther'));
    const said = [await runToEnd(FETTLE, ['--socket', files.socket, 'spec'])];
    said.push(await runToEnd(FETTLE, ['--socket', files.socket, 'diff', '-f', files.spec]));
    assert.match(said[0], new RegExp(`url: "http://127\\.0\\.0\\.1:${dead}/…", retry`));
    assert.match(said[1], /receiver oncall: url .*its hidden part changed/);
    for (const view of ['status', 'incidents', 'runs', 'events']) {
      said.push(await runToEnd(FETTLE, ['--socket', files.socket, '--output', 'json', view]));
    }
    for (const where of ['/v1/spec', '/v1/status']) {
      said.push((await request({ socketPath: files.socket, path: where })).body);
    }
    const wrong = scene.write('wrong.yaml', spec('s3cret').replace('"http://', '"htp://'));
    await assert.rejects(runToEnd(FETTLE, ['--socket', files.socket, 'apply', '-f', wrong]), (error) => {
      said.push(error.message);
      return /receivers\[0\]\.url/.test(error.message);
    });
    said.push(fs.readFileSync(member.log, 'utf8'));
    assert.deepStrictEqual(said.filter((text) => /s3cret|an0ther/.test(text)), []);
  }),
);

test('credentials of the service manager come first, and a reload reads them again', { timeout: 120000 }, () =>
  Scene.play(async (scene) => {
    const receiver = new Receiver(scene.bus, 'the right key');
    const port = await freePort();
    await receiver.listen(port);
    scene.atEnd(() => receiver.close());
    const nodes = await startNodes(scene, ['chat-a']);
    const files = await memberFiles(
      scene,
      `version: 1
services:
${serviceYaml('chat', nodes)}receivers:
  - {name: oncall, kind: webhook, url_secret: hook_url, sign_secret: hook_key}
route: {receiver: oncall, warn_after: 0s}
`,
    );
    scene.write('secrets/hook_url', `http://127.0.0.1:${port}/hook\n`);
    scene.write('secrets/hook_key', 'a key of the folder');
    scene.write('credentials/hook_key', 'a key of before');
    fs.appendFileSync(files.member, `secrets: ${path.join(scene.folder, 'secrets')}\n`);
    const credentials = `CREDENTIALS_DIRECTORY=${path.join(scene.folder, 'credentials')}`;
    const member = scene.processes.start('fettled', 'env', [
      credentials, FETTLED, '--config', files.member,
    ]);
    await untilAnswers(scene.bus, 'fettled is ready', READY_MS, { port: files.api, path: '/readyz' });
    await untilSays(files, HEALTHY_MS, everyServiceHealthy, 'status');

    scene.write('credentials/hook_key', 'the right key\n');
    scene.processes.signal('fettled', 'SIGHUP');
    await untilLogged(member, /files\.reloaded: /);
    await nodes[0].stop();
    await scene.bus.until('a signed alert', ISOLATED_MS, () => receiver.of(1, 'firing').length > 0);
    const said = JSON.stringify([await ask(files, 'status'), await ask(files, 'incidents')]);
    assert.ok(!said.includes('right key'), 'a secret is never shown');
  }),
);
