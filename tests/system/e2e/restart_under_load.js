// `fettle restart` of a BootedSite's service, whose nodes are units or containers.
'use strict';

const assert = require('node:assert');
const { COMPLETIONS } = require('../../support/js/client.js');
const { TRIAL_LOAD } = require('../../support/js/users.js');

const RESTARTED_MS = 360000;

/** The restart succeeds, and no request fails: neither the short ones, nor streams that take `streamMs`. */
async function restartUnderLoad(site, streamMs) {
  for (const node of site.nodes) await node.setFault({ stall_stream_ms: streamMs / 4 });
  const short = site.users(TRIAL_LOAD).start();
  const streams = site.users({ path: COMPLETIONS, tokens: 5, everyMs: 1000, timeoutMs: 60000 }).start();
  await site.bus.pass(5000); // so that streams are under way
  await site.fettle('restart', 'chat', '--no-wait');
  const read = async () => (await site.view('runs')).runs.find((one) => one.playbook === 'operator-restart');
  const run = await site.until(read, (one) => one && !['running', 'waiting'].includes(one.state), RESTARTED_MS);
  assert.strictEqual(run.state, 'succeeded', run.reason);
  for (const users of [short, streams]) {
    await users.finish();
    if (users.failed().length > 0) console.error(await site.systemd.journal());
    users.assertNoneFailed();
  }
  const longestMs = Math.max(...streams.requests.map((one) => one.end - one.at));
  assert.ok(short.requests.length > 100 && longestMs > 0.95 * streamMs, `${short.requests.length} requests; streams of ${longestMs} ms`);
}

module.exports = { restartUnderLoad };
