// Engines that ran before Fettle. It learns the time of their start from a log or a unit, so that a next start which
// spins does not get the whole start_period. Otherwise doctor names the limit. It waits for 4 minutes.
'use strict';

const assert = require('node:assert');
const { test } = require('node:test');
const { BootedSite } = require('../../support/js/booted_site.js');
const { Scene, modelServer } = require('../../support/js/scene.js');
const { vllm } = require('../../support/js/site_options.js');
const { skipWithoutRoot } = require('../../support/js/systemd_host.js');

/** Twice this is clearly more than 3 minutes, from which doctor names a limit. */
const RUNS_BEFORE_MS = 120000;
const LESS_THAN_START_PERIOD_MS = 600000;
/** Its memory stays the same, because growth would pass for a load. */
const SPIN = 'import time\nwhile True: sum(range(100000)); time.sleep(0.05)';

/** What each node's script does before it becomes the engine. */
const BEFORE = {
  logs: `systemd-notify --ready; rm /run/spins 2>/dev/null && exec python3 -c '${SPIN}'; echo 'main: model loaded'`,
  notifies: '(sleep 11; systemd-notify --ready) &',
  'notifies-early': 'systemd-notify --ready',
};

const SITE = {
  nodes: Object.keys(BEFORE),
  service: vllm('5s', '10s'),
  unit: 'Type=notify\nNotifyAccess=all',
  command: (node) => [`/srv/${node.name}`, process.execPath, '--require', '/srv/title.js', ...modelServer(node).slice(1)],
  files: {
    ...Object.fromEntries(Object.entries(BEFORE).map(([name, line]) => [`/srv/${name}`, `#!/bin/sh\n${line}\nexec "$@"\n`])),
    // Fettle knows an engine by the name of its process, which Node.js overwrites after `--title`.
    '/srv/title.js': "process.title = 'llama-server';\n",
  },
};

/** The first canary may precede the first reading of the processes, and the second is reported before the third. */
const hasServed = (node) => node.probes.some(({ probe, looks }) => probe === 'canary' && looks.filter((one) => one.outcome === 'pass').length >= 3);

test('a start that Fettle has not watched', { timeout: 1200000, skip: skipWithoutRoot(__filename) }, (t) => Scene.play(async (scene) => {
  const site = await BootedSite.prepare(scene, SITE);
  await site.startNodes();
  await scene.bus.pass(RUNS_BEFORE_MS);
  await site.balancer.start();
  await site.startFettle();
  await site.untilHealthy();
  for (const { name } of site.nodes) await site.until(`nodes ${name}`, hasServed);

  await t.test('doctor names a longer limit only where neither the log nor the unit shows its time', async () => {
    await site.untilDoctorSays(/^(?!.*a start of (logs|notifies) that spins).*a start of notifies-early that spins is restarted only after/);
  });

  await t.test('the next start is restarted if it spins, also in a step of its script', async () => {
    await site.run('touch', '/run/spins');
    await site.node('logs').stop();
    await site.until('nodes logs', (node) => node.verdict === 'down');
    await site.untilHealthy(LESS_THAN_START_PERIOD_MS);
    assert.match(JSON.stringify(await site.incidentOf('logs')), /its start loaded nothing more for 1 minute/);
  });
}));
