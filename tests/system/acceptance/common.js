// What several acceptance tests add to a Site.
'use strict';

const fs = require('node:fs');
const path = require('node:path');
const { BootedSite } = require('../../support/js/booted_site.js');
const { COMPLETIONS } = require('../../support/js/client.js');
const { addTestFiles } = require('../../support/js/systemd_host.js');

/** Eight completions a second from ten addresses, half of them streamed. */
const USERS = { everyMs: 125, path: COMPLETIONS, addresses: 10, mix: [{}, { stream: false }], timeoutMs: 30000 };
/** A completion of these users takes 60 ms. */
const TOKEN_MS = 12;
/** In this time Fettle learns the nodes' baselines. */
const WARM_UP_MS = 20000;

/** Writes in place, because the shim has mapped the file. */
const setClockAhead = (file, ms) => fs.writeFileSync(file, BigInt64Array.of(BigInt(ms) * 1_000_000n), { flag: 'r+' });

/** Adds what `read()` gives at the scene's end to its logs, which `--keep` copies. */
const logAtEnd = (scene, name, read) => scene.atEnd(async () => {
  const value = await Promise.resolve(read()).catch(String);
  scene.write(`logs/${name}`, typeof value === 'string' ? value : JSON.stringify(value, null, 1));
});

/** A BootedSite that has the programs of inside/, and whose nodes systemd restarts. Nothing runs yet. */
async function prepareHost(scene, options) {
  const furnish = (tree) => addTestFiles(tree, path.join(__dirname, 'inside'));
  const site = await BootedSite.prepare(scene, { restart: 'always', furnish, ...options });
  logAtEnd(scene, 'journal', () => site.run('journalctl', '--no-pager', '-o', 'short-precise'));
  for (const view of ['incidents', 'runs', 'events']) logAtEnd(scene, `${view}.json`, () => site.view(view));
  return site;
}

/** Starts USERS, and records the states of HAProxy's servers. */
async function startTraffic(site, options, pollMs) {
  const watch = await site.balancer.watch(pollMs);
  const users = site.users({ ...USERS, ...options }).start();
  logAtEnd(site.scene, 'requests.json', () => users.requests);
  logAtEnd(site.scene, 'changes.json', () => watch.changes);
  return { users, watch };
}

module.exports = { TOKEN_MS, WARM_UP_MS, logAtEnd, prepareHost, setClockAhead, startTraffic };
