// Takes the pictures of docs/pictures: a real llama.cpp under `fettle up` is frozen in a response, and repaired.
// It takes 6 minutes, so that the chart is full. Usage: node take_pictures.js FOLDER
'use strict';

const assert = require('node:assert');
const fs = require('node:fs');
const path = require('node:path');
const { setTimeout: pause } = require('node:timers/promises');
const { programOf } = require('../../engines/servers.js');
const { writeModel } = require('../../engines/tiny_model.js');
const { eventually } = require('../../support/js/eventually.js');
const { runToEnd } = require('../../support/js/processes.js');
const { FETTLE, Scene, freePort } = require('../../support/js/scene.js');
const { Users } = require('../../support/js/users.js');
const { openPage, DESKTOP, PHONE } = require('./browser.js');

const WAIT_MS = 120000;
const BEFORE_MS = 190000;
const AFTER_MS = 115000;

/** @param {Scene} scene @returns {Promise<number>} the web UI's port, once the repair is in the chart */
async function playRepair(scene) {
  const [port, uiPort, enginePort] = await Promise.all([0, 0, 0].map(() => freePort()));
  writeModel(path.join(scene.folder, 'model.gguf'), { continues: true, megabytes: 2 });
  // The web UI shows the command, so it names no folder.
  const env = ['-C', scene.folder, `XDG_STATE_HOME=${scene.folder}`, `PATH=${path.dirname(programOf('llamacpp'))}:${process.env.PATH}`];
  const { log } = scene.processes.start('up', 'env', [...env, path.resolve(FETTLE), 'up', '--name', 'chat', '--listen', String(port), '--ui-port',
    String(uiPort), '--', 'llama-server', '-m', 'model.gguf', '--alias', 'tiny', '-t', '1', '--offline', '--port', String(enginePort)]);
  await eventually(() => assert.match(fs.readFileSync(log, 'utf8'), /Streams of chat that are continued/), WAIT_MS);
  const users = new Users(scene.bus, { port, model: 'tiny', prompt: 'Question {n}', tokens: 40, everyMs: 2000, timeoutMs: WAIT_MS }).start();
  scene.atEnd(() => users.leave());
  await pause(BEFORE_MS);
  const pid = Number(await runToEnd('fuser', [`${enginePort}/tcp`]));
  const cut = users.send({ tokens: 400 });
  await scene.bus.until('a response begins', WAIT_MS, () => cut.text !== '');
  process.kill(pid, 'SIGSTOP');
  await pause(AFTER_MS);
  return uiPort;
}

Scene.play(async (scene) => {
  const { page } = await openPage(scene, await playRepair(scene));
  const take = async (/** @type {string} */ name, /** @type {object} */ size, /** @type {string} */ colorScheme) => {
    await page.setViewportSize(size);
    await page.emulateMedia({ colorScheme });
    await pause(1000);
    await page.screenshot({ path: path.join(process.argv[2], `${name}.png`) });
  };
  await page.locator('[aria-label="Faults and repairs"]').waitFor();
  await take('repair', { width: 1100, height: 882 }, 'light');
  await take('page-dark', { ...DESKTOP, height: 1200 }, 'dark');
  await take('page-phone', { ...PHONE, height: 1200 }, 'light');
  await page.locator('[data-figure=saved]').click();
  await page.locator('tbody tr', { hasText: 'Went on' }).first().getByRole('link').first().click();
  await page.locator('[aria-label=Attempts]').waitFor();
  await take('page-request', { ...DESKTOP, height: 545 }, 'light');
});
