// llama.cpp's own web UI in a real Chromium, at the address that `fettle up --in-place` has taken from the engine.
// The engine is killed in a response. The page gets that response whole, and can go on chatting.
'use strict';

const assert = require('node:assert');
const fs = require('node:fs');
const path = require('node:path');
const { test } = require('node:test');
const { LlamaServer, chat, unavailable } = require('../../engines/servers.js');
const { writeModel } = require('../../engines/tiny_model.js');
const { Request } = require('../../support/js/client.js');
const { eventually } = require('../../support/js/eventually.js');
const { Scene, freePort } = require('../../support/js/scene.js');
const { User } = require('../../support/js/up_user.js');
const { openPage } = require('./browser.js');

const WITHIN_MS = 300000;
const TOKENS = 400;

/** @type {(text: string) => string} */
const letters = (text) => text.replace(/[^a-z]/gi, '');

test("llama.cpp's web UI chats through a kill", { skip: unavailable('llamacpp'), timeout: 3 * WITHIN_MS }, () => Scene.play(async (scene) => {
  const user = new User(scene);
  const model = writeModel(path.join(user.home, 'tiny.gguf'), { megabytes: 16, continues: true });
  const server = new LlamaServer(scene, { name: 'only', port: await freePort(), model, flags: ['--predict', `${TOKENS}`, '--temp', '0'] });
  fs.chmodSync(server.home, 0o777);
  const up = user.start(['up', '--in-place', '--ui-port', `${await freePort()}`, '--', 'env', ...server.command()]);
  await up.says(/now go on/, WITHIN_MS);
  server.supervisor = { pid: user.processes(/^engine-parent/)[0] };
  const uncut = new Request(scene.bus, { port: server.port, body: chat(TOKENS) });
  await up.until('the uncut response ends', () => uncut.ended, WITHIN_MS);
  assert.ok(uncut.ok, uncut.body);

  const { page } = await openPage(scene, server.port);
  let chats = 0;
  page.on('request', (one) => (chats += Number(one.url().endsWith('/chat/completions'))));
  const shown = async () => letters(await page.locator('body').innerText());
  const wholeResponses = async () => (await shown()).split(letters(uncut.text)).length - 1;
  const send = async () => {
    await page.locator('textarea').fill('hi');
    await page.getByRole('button', { name: 'Send', exact: true }).click();
  };

  await send();
  await eventually(async () => assert.ok((await shown()).includes(letters(uncut.text).slice(0, 20))), WITHIN_MS);
  const killed = server.pid;
  process.kill(killed, 'SIGKILL');
  await eventually(async () => assert.strictEqual(await wholeResponses(), 1, await shown()), WITHIN_MS);
  assert.notStrictEqual(server.pid, killed);
  await eventually(async () => assert.match(await user.fettle(0, ['requests']), /saved/, 'the kill came too late'), WITHIN_MS);

  await send();
  await eventually(async () => assert.strictEqual(await wholeResponses(), 2, await shown()), WITHIN_MS);
  assert.strictEqual(chats, 2, 'the page repeated a request');
}));
