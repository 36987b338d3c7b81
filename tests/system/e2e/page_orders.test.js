// The web UI's buttons in a real Chromium: who sees them, what they do, and that no other site can press them.
/* global document, location */
'use strict';

const assert = require('node:assert/strict');
const http = require('node:http');
const { eventually } = require('../../support/js/eventually.js');
const { freePort } = require('../../support/js/scene.js');
const { story } = require('../../support/js/up_user.js');
const { assertAccessible, openPage } = require('./browser.js');

const ENGINE = /^\S*node engine\.js/;

/** In the tab of an operator who has signed in. Returns the status of its order. */
async function orderFromAnotherSite(user, page, id) {
  const [port, ui] = [await freePort(), `http://127.0.0.1:${user.uiPort}/`];
  const site = http.createServer((_, response) => response.setHeader('content-type', 'text/html').end(
    `<iframe src="${ui}"></iframe><form method=post enctype=text/plain action="${ui}v1/requests/end">` +
    `<input name='{"id":"${id}","reason":"' value='"}'></form>`)).listen(port, '127.0.0.1');
  user.scene.atEnd(() => site.close().closeAllConnections());
  await page.goto(`http://127.0.0.1:${port}/`);
  assert.notEqual(page.frames()[1].url(), ui, 'the page lets no site frame it');
  const [response] = await Promise.all([page.waitForNavigation(), page.evaluate(() => document.forms[0].submit())]);
  await page.goto(ui);
  return response.status();
}

story('an operator ends a request, and drains, restores and restarts a node', async (user) => {
  const up = await user.up(['--', process.execPath, 'engine.js', String(await freePort()), 'generic']);
  await up.says(/now go on/);
  const json = async (...args) => JSON.parse(await user.fettle(0, [...args, '--output', 'json']));
  const node = async () => (await json('nodes')).nodes[0];
  const { name } = await node();
  const { page } = await openPage(user.scene, user.uiPort);
  const go = (hash) => page.evaluate((to) => (location.hash = to), hash);
  const press = async (verb) => {
    await page.locator('main').getByRole('button', { name: verb }).click();
    await page.locator('dialog').getByRole('button', { name: verb }).click();
    await page.locator('dialog').waitFor({ state: 'hidden' });
  };
  await go(`#/nodes/${name}`);
  await page.getByText('Verdict since').waitFor();
  assert.equal(await page.getByRole('button', { name: /Restart|Drain/ }).count(), 0, 'a viewer has no buttons');

  const { token } = await json('token', 'create', 'anna', '--role', 'operator');
  await page.reload();
  await page.getByLabel('Token').fill(token);
  await page.keyboard.press('Enter');
  await page.getByRole('button', { name: 'Restart' }).waitFor();
  await assertAccessible(page);

  const chat = await user.heldChat();
  const [{ id }] = (await json('requests', '--result', 'running')).requests;
  assert.equal(await orderFromAnotherSite(user, page, id), 401);
  assert.ok(!chat.ended);
  await go(`#/requests?id=${id}`);
  await press('End request');
  await up.until('the request ends', () => chat.ended);
  assert.match(chat.body, /An operator has ended this request/);
  assert.match(await user.fettle(4, ['requests', id, '--end']), /no request .* is open/);
  await eventually(async () => assert.match(await user.fettle(0, ['audit']), /anna.*--end/));

  await go(`#/nodes/${name}`);
  await press('Drain');
  await eventually(async () => assert.notEqual((await node()).admin, 'in_service'));
  await press('Restore');
  await eventually(async () => assert.equal((await node()).admin, 'in_service'));
  const [old] = user.processes(ENGINE);
  await press('Restart');
  await page.locator('#toast').getByText(`Fettle restarts ${name} once`).waitFor();
  await eventually(() => assert.deepEqual(user.processes(ENGINE).map((pid) => pid === old), [false]));
  await user.isWhole(user.chat('hello'));

  await eventually(() => user.fettle(0, ['stop']));
  await page.getByRole('button', { name: 'Start', exact: true }).waitFor();
  assert.equal(await page.getByRole('button', { name: /Restore|Drain|Restart/ }).count(), 0);
  await press('Start');
  await eventually(async () => assert.equal((await node()).admin, 'in_service'));
  await user.isWhole(user.chat('hello'));
});
