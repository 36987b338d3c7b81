// A `log` trigger at the real journald and Podman: each line runs its playbook once, also one that was written
// before fettled started, or while it was off.
'use strict';

const assert = require('node:assert');
const { test } = require('node:test');
const { IMAGE } = require('../../support/js/container_runtime.js');
const { eventually } = require('../../support/js/eventually.js');
const { Podman } = require('../../support/js/podman_host.js');
const { Scene } = require('../../support/js/scene.js');
const { SystemdHost, addFiles, install } = require('../../support/js/systemd_host.js');

const WITHIN_MS = 90000;
const FILES = {
  'srv/said': `CUDA \x1b[31merror 1\r${'loading\n'.repeat(600)}`,
  'srv/engine': `#!/bin/sh\ntail -n +1 -f /srv/said &\nexec ${process.execPath} -e "http.createServer((_, to) => to.end()).listen($1, '127.0.0.1')"\n`,
  'srv/keep': '#!/bin/sh\necho "$LINE" >> /srv/got-$FETTLE_NODE\n',
  'etc/systemd/system/engine.service': '[Service]\nExecStart=/srv/engine 8001\nLogRateLimitIntervalSec=5s\nLogRateLimitBurst=1000\n',
  'etc/fettle/fettled.yaml': 'name: gpu1\nspec: [/srv/spec.yaml]\nallow: {units: [engine.service], containers: [engine], exec: [/srv/keep], env: [LINE]}\n',
  'srv/spec.yaml': `version: 2
services:
  - {name: one, nodes: [{name: unit, address: "127.0.0.1:8001", host: gpu1, unit: engine.service}]}
  - {name: two, nodes: [{name: container, address: "127.0.0.1:8002", host: gpu1, container: engine}]}
playbooks: [{name: own, mode: enforce, trigger: {log: CUDA error}, limits: {max_attempts: 20},
  steps: [{id: keep, action: exec.run, input: {command: [/srv/keep], env: {LINE: "\${log.line}"}}}]}]\n`,
};

test('each line counts once, and skipped lines are reported', { skip: Podman.skip(__filename), timeout: 5 * WITHIN_MS }, () => Scene.play(async (scene) => {
  const host = await SystemdHost.boot(scene, async (tree) => {
    await install(tree, '/usr');
    Podman.furnish(tree);
    addFiles(tree, FILES);
  });
  const podman = await Podman.start(host);
  /** @type {(script: string, pattern: RegExp) => Promise<void>} */
  const shows = (script, pattern) => eventually(async () => assert.match(await host.run('sh', '-c', `sleep 2; ${script} 2>&1 || true`), pattern), WITHIN_MS);
  await podman.run('run', '--detach', '--name', 'engine', '--network', 'host', '--volume', '/srv:/srv', '--entrypoint', '/srv/engine', IMAGE, '8002');
  await host.run('systemctl', 'start', 'engine');
  await shows('journalctl -u engine --all | grep -c loading', /^600/);
  await host.run('systemctl', 'start', 'fettled');
  await shows('cat /srv/got-*', /^(CUDA error 1\n){2}$/);
  await shows('fettle runs | grep -c succeeded', /^2/);
  await host.run('sh', '-ec', 'systemctl stop fettled; echo CUDA error 2 >> /srv/said; sleep 2; systemctl start fettled');
  await shows('cat /srv/got-*', /^(CUDA error 1\nCUDA error 2\n){2}$/);
  // A running fettled would keep up with a runtime that stores the burst slowly.
  await host.run('sh', '-ec', 'systemctl stop fettled; seq 40000 >> /srv/said');
  await eventually(async () => assert.match(await podman.run('logs', '--tail', '1', 'engine'), /40000/), WITHIN_MS);
  await host.run('systemctl', 'start', 'fettled');
  // journald reports its loss with the first line after the interval.
  await shows('echo more >> /srv/said; fettle doctor', /(were skipped[^]*){2}/);
  await host.run('sh', '-ec', 'echo CUDA error 3 >> /srv/said');
  await shows('cat /srv/got-*', /^(CUDA error 1\nCUDA error 2\nCUDA error 3\n){2}$/);
}));
