// The web page in a real Chromium, served by real members. page_traffic.test.js has the gateway's part.
'use strict';

const assert = require('node:assert/strict');
const { test } = require('node:test');
const { request } = require('../../support/js/http.js');
const { Site } = require('../../support/js/site.js');
const { QUICK } = require('../../support/js/site_options.js');
const { openPage, assertAccessible, assertFits, DESKTOP, PHONE } = require('./browser.js');
const { startFleet, ROUTE, PLAYBOOK } = require('../../support/js/page_fleet.js');
const { Scene } = require('../../support/js/scene.js');

const MARKUP = '<img src=x onerror=alert(1)>';

const shows = (page, selector, hasText) => page.locator(selector, { hasText }).first().waitFor();
const press = (place, name) => place.getByRole('button', { name, exact: true }).click();
const go = (page, hash) => page.evaluate((to) => (location.hash = to), hash);

async function showsTheFleet({ page, front }) {
  await shows(page, 'h1', 'All 500 nodes are healthy');
  await shows(page, '#freshness', 'Live');
  assert.equal(await page.locator('.tiles > .good, .named > .good').count(), 500);
  await shows(page, 'td[data-title=Votes]', '3 of 3');
  await shows(page, '.budget', '100% error budget left');
  // What HAProxy does not tell is not shown, and so is no zero.
  await shows(page, '.card', 'chat at HAProxy on m1');
  for (let i = 0; i < 5; i += 1) await request({ port: front, path: '/', timeoutMs: 30000 });
  await shows(page, '[data-figure=requests]', '5 in all');
  assert.deepEqual(await page.locator('.tile > small:first-child').allTextContents(), ['Requests / s', 'Running', 'Failed']);
}

async function findsANodeByKeyboard({ page, group }) {
  const keys = async (...names) => {
    for (const name of names) await page.keyboard.press(name);
  };
  await keys('Tab', 'Tab', 'Tab', 'Enter');
  await shows(page, 'nav', '1–25 of 500');
  await shows(page, 'td[data-title=Running]', '0');
  await keys('Tab');
  await page.keyboard.type('embed-2');
  await group.fettle('m1', 'rollout', 'start', 'chat-v2', '--no-wait');
  await page.waitForResponse('**/v1/overview'); // a refresh takes neither focus nor text
  await page.keyboard.type('99');
  assert.deepEqual(await page.locator('tbody th a').allTextContents(), ['embed-299']);
  await keys('Tab', 'Tab', 'Tab', 'Tab', 'Enter');
  await shows(page, 'h1', 'embed-299');
}

async function followsAnIncident({ page, chat }) {
  await go(page, '#/');
  await shows(page, '.item', /chat-v2.*New version on 1 of 8/);
  await chat[2].stop();
  await shows(page, 'h1', 'chat-c is down');
  await shows(page, 'tbody tr:first-child', /chat-c.*Down.*Isolated.*3 of 3/);
  await shows(page, '[aria-label="Faults and repairs"]', /Fault of chat-c.*replace-sick-node on chat-c/);
  await shows(page, '.notice', /Needs approval.*fettle approve \d/);
  await shows(page, '.timeline', 'replace-sick-node');
  assert.match(await page.title(), /^chat-c is down/);
  assert.equal(await page.locator('main button').count(), 0);
  await assertAccessible(page);
  await page.emulateMedia({ colorScheme: 'dark' });
  await assertAccessible(page);
  await page.emulateMedia({ colorScheme: 'light' });
  await page.setViewportSize(PHONE);
  await assertAccessible(page);
  await page.setViewportSize(DESKTOP);
}

async function everyViewIsAccessible({ page, group }) {
  const { awaiting } = await group.get('m1', '/v1/status');
  const views = {
    'nodes?service=chat': /Down 1.*Requests \/ s/, 'nodes/chat-c': /by Fettle.*sent by m1.*[1-9]\d* of \d/,
    incidents: /Down.*chat-c/, runs: /Needs approval.*Succeeded/,
    [`runs/${awaiting[0].id}`]: 'wait.healthy', rollouts: 'chat-v2', drills: /cut-one.*Never run/,
    budgets: '99.99% over 30d', members: /Follower/, 'runs/999': 'No run 999',
  };
  for (const [view, text] of Object.entries(views)) {
    await go(page, `#/${view}`);
    await shows(page, 'main', text);
    await assertAccessible(page);
    await page.setViewportSize(PHONE);
    await assertFits(page);
    await page.setViewportSize(DESKTOP);
  }
}

async function theTimelineGrows({ page, group, chat }) {
  const { incident } = await group.get('m1', '/v1/nodes/chat-c');
  const { awaiting } = await group.get('m1', '/v1/status');
  await go(page, `#/incidents/${incident}`);
  await shows(page, '[aria-label=Timeline]', 'Traffic changed');
  await group.fettle('m1', 'approve', String(awaiting[0].id), '--no-wait');
  await shows(page, '[aria-label=Steps] li', /tell.*succeeded/);
  assert.equal(await page.locator('.blocked.warn', { hasText: 'approve' }).count(), 0);
  await assertAccessible(page);
  await group.fettle('m1', 'ack', String(incident), '--reason', MARKUP);
  await shows(page, '[aria-label=Timeline]', MARKUP);
  assert.equal(await page.locator('main img').count(), 0);
  await chat[2].start();
  await shows(page, '[aria-label=Timeline]', 'Incident resolved');
}

async function saysWhenItIsStale({ page, group, scene }) {
  await go(page, '#/');
  scene.processes.signal('m1', 'SIGSTOP'); // its event stream stays open
  await shows(page, '[role=alert]', /This page is stale.*m1 does not respond/);
  scene.processes.signal('m1', 'SIGCONT');
  await shows(page, '#freshness', 'Live');
  for (const name of ['m2', 'm3']) await scene.processes.kill(name).exit;
  await page.reload(); // sooner than the next poll
  await shows(page, '[role=alert]', 'm1 has had no leader');
  await shows(page, 'h1', 'As m1 sees it');
  const probed = await page.locator('.tiles > *, .named > *').count();
  assert.ok(probed > 100, `it shows ${probed} nodes`);
  await scene.processes.kill('m1').exit;
  await shows(page, '[role=alert]', /This page is stale.*m1 does not respond/);
  await shows(page, 'h1', 'Last known');
  assert.equal(await page.locator('.tiles > *, .named > *').count(), probed);
  await assertAccessible(page);
  await group.start('m1', 'm2');
  await shows(page, '#freshness', 'Live');
  assert.equal(await page.locator('#warning').textContent(), '');
}

test('the page follows 500 nodes through an incident and the loss of the group', () =>
  Scene.play(async (scene) => {
    const fleet = await startFleet(scene);
    const { page, problems } = await openPage(scene, fleet.group.member('m1').apiPort);
    for (const part of [showsTheFleet, findsANodeByKeyboard, followsAnIncident,
      everyViewIsAccessible, theTimelineGrows, saysWhenItIsStale]) {
      await part({ scene, page, ...fleet }).catch(async (error) => {
        console.error(problems, await page.locator('body').innerText());
        throw error;
      });
    }
    assert.deepEqual(problems, []);
    await assert.rejects(page.evaluate(() => (document.body.innerHTML = '<b>')), /TrustedHTML/);
  }));

/** A member alone. `ask(path, body)` goes over its local socket. */
async function startAlone(scene) {
  const site = await Site.start(scene, { ...QUICK, spec: PLAYBOOK, route: ROUTE });
  const ask = async (path, body) => {
    const answer = await request({ socketPath: site.files.socket, path, timeoutMs: 30000,
      method: body ? 'POST' : 'GET', body: JSON.stringify(body) });
    assert.ok(answer.status < 300, answer.body);
    return JSON.parse(answer.body);
  };
  return { nodes: site.nodes, ask, port: site.files.api };
}

async function signIn(page, token) {
  await page.getByLabel('Token').fill(token);
  await press(page, 'Sign in');
}

test('a viewer signs in and reads; an operator approves, acknowledges and cancels', () =>
  Scene.play(async (scene) => {
    const { nodes, ask, port } = await startAlone(scene);
    const viewer = await ask('/v1/tokens', { name: 'wall', role: 'viewer' });
    const operator = await ask('/v1/tokens', { name: 'anna', role: 'operator' });
    const { page, problems } = await openPage(scene, port);
    await signIn(page, 'wrong');
    await shows(page, '[role=alert]', 'The token was refused');
    await assertAccessible(page);

    await signIn(page, viewer.token);
    await shows(page, 'header', /Live.*wall \(viewer\)/);
    await shows(page, 'h1', 'All 2 nodes are healthy');
    await nodes[0].stop();
    await shows(page, '.notice', 'Needs approval');
    assert.equal(await page.locator('main button').count(), 0);
    await press(page, 'Sign out');
    await shows(page, 'h1', 'Sign in');
    assert.equal(await page.evaluate(() => sessionStorage.length + localStorage.length), 0);
    assert.doesNotMatch(await page.content(), /chat-a/);

    await signIn(page, operator.token);
    await page.reload();
    const [{ id }] = (await ask('/v1/status')).awaiting;
    const order = async (verb) => {
      await press(page.locator('main'), verb);
      await page.getByLabel('Reason').fill('checked the logs');
      if (verb === 'Approve') await assertAccessible(page);
      await press(page.locator('dialog'), verb);
      await page.locator('dialog').waitFor({ state: 'hidden' });
    };
    await order('Approve');
    const { awaits, incident } = await ask(`/v1/runs/${id}`);
    assert.equal(awaits, null);
    await go(page, `#/incidents/${incident}`);
    await order('Acknowledge');
    assert.match((await ask(`/v1/incidents/${incident}`)).acknowledged.by, /anna/);
    await shows(page, '[aria-label=Timeline]', 'checked the logs');
    await order('Cancel run');
    await shows(page, '.badge', 'Cancelled');
    assert.deepEqual(problems, []);
  }));
