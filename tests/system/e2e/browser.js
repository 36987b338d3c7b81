// The page in a real Chromium: opening it, judging it with axe-core, and taking its picture.
'use strict';

const assert = require('node:assert/strict');
const fs = require('node:fs');
const path = require('node:path');
const axe = require('axe-core');
const { chromium } = require('playwright-core');

const PICTURES = process.env.FETTLE_PICTURES;
const WAIT_MS = 60000;
const DESKTOP = { width: 1280, height: 800 };
const PHONE = { width: 390, height: 844 };

function chromiumPath() {
  const found = process.env.FETTLE_CHROMIUM || process.env.PATH.split(path.delimiter)
    .map((folder) => path.join(folder, 'chromium')).find((file) => fs.existsSync(file));
  assert.ok(found, 'chromium is not on the PATH: run ./dev deps, or set FETTLE_CHROMIUM');
  return found;
}

/** `problems` gathers script errors, breaches of the policy and requests to other origins. */
async function openPage(scene, port) {
  const home = path.join(scene.folder, 'browser');
  const browser = await chromium.launch({
    executablePath: chromiumPath(),
    env: { ...process.env, XDG_CONFIG_HOME: home, XDG_CACHE_HOME: home, HOME: home },
    args: ['--disable-gpu', '--disable-quic', '--no-proxy-server', '--disable-lcd-text',
      '--font-render-hinting=none', '--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1'],
  });
  scene.atEnd(() => browser.close());
  const page = await browser.newPage({ viewport: DESKTOP });
  page.setDefaultTimeout(WAIT_MS);
  const origin = `http://127.0.0.1:${port}/`;
  const problems = [];
  page.on('pageerror', (error) => problems.push(error.stack));
  page.on('request', (one) => one.url().startsWith(origin) || problems.push(one.url()));
  page.on('console', (line) => {
    const ofNetwork = line.text().startsWith('Failed to load resource');
    if (line.type() === 'error' && !ofNetwork) problems.push(line.text());
  });
  await page.goto(origin);
  return { page, problems };
}

/** No finding of axe-core, however minor, and nothing wider than the screen. */
async function assertAccessible(page) {
  if (!(await page.evaluate(() => 'axe' in window))) await page.evaluate(axe.source);
  const found = await page.evaluate(async () => {
    const { violations } = await window.axe.run({ resultTypes: ['violations'], preload: false });
    return violations.map(({ id, nodes }) => `${id}: ${nodes[0].html} ${nodes[0].failureSummary}`);
  });
  assert.deepEqual(found, [], `${page.url()}\n${found.join('\n')}`);
  await assertFits(page);
}

async function assertFits(page) {
  const width = await page.evaluate(() => document.documentElement.scrollWidth);
  assert.ok(width <= page.viewportSize().width, `${page.url()} is ${width} pixels wide`);
}

/** Does nothing unless FETTLE_PICTURES names a folder. */
async function picture(page, name, fullPage = false) {
  if (!PICTURES) return;
  await page.mouse.move(0, 0);
  const file = path.join(PICTURES, `page-${name}.png`);
  await page.screenshot({ path: file, fullPage, caret: 'initial' });
}

module.exports = { openPage, assertAccessible, assertFits, picture, DESKTOP, PHONE, PICTURES };
