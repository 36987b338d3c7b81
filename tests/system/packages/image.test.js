// The image, and etc/compose as Docker Compose starts it, under Podman in a test host. No registry is
// asked: the trial's model server stands in for vLLM. Needs root.
'use strict';

const assert = require('node:assert');
const fs = require('node:fs');
const path = require('node:path');
const { test } = require('node:test');
const { eventually } = require('../../support/js/eventually.js');
const { IMAGE } = require('../../support/js/container_runtime.js');
const { Podman, SOCKET } = require('../../support/js/podman_host.js');
const { Scene, ROOT } = require('../../support/js/scene.js');
const { SystemdHost } = require('../../support/js/systemd_host.js');
const { packageFile, put, copy } = require('./packages.js');

const REPAIR_MS = 240000;
const PROGRAMS = JSON.stringify([...new Set(['/usr', path.dirname(process.execPath)])].map((one) => `${one}:${one}:ro`));

const engine = (name) => `  ${name}:
    image: ${IMAGE}
    command: [--host, 0.0.0.0, --port, "8000", --name, ${name}, --faults]
    volumes: ${PROGRAMS}
    deploy: !reset null
`;

const STAND_INS = `services:
${engine('engine-a')}${engine('engine-b')}`;

async function furnish(tree) {
  Podman.furnish(tree);
  // By default each container would get the host's /usr, which would hide that of Fettle's image.
  const settings = path.join(tree, 'etc/containers/containers.conf');
  fs.writeFileSync(settings, fs.readFileSync(settings, 'utf8').replace(/^volumes = .*\n/m, ''));
  copy(packageFile('-image.tar'), tree, 'srv/image.tar');
  copy(path.join(ROOT, 'build/compose/bin/docker-compose'), tree, 'srv/docker-compose');
  copy(path.join(ROOT, 'tests/support/js/inside/pager.js'), tree, 'srv/pager.js');
  copy(path.join(ROOT, 'etc/compose'), tree, 'srv/llm');
  put(tree, 'srv/llm/compose.override.yaml', STAND_INS);
  put(tree, 'srv/llm/fettle/config/secrets/oncall_url', 'http://127.0.0.1:9099/hook\n', 0o600);
  const spec = path.join(tree, 'srv/llm/fettle/config/conf.d/services.yaml');
  fs.writeFileSync(spec, fs.readFileSync(spec, 'utf8').replace('{id: chat}', '{id: guesslang}'));
}

test('the Compose example isolates, restarts and restores an engine that hangs', { timeout: 900000 }, () =>
  Scene.play(async (scene) => {
    const host = await SystemdHost.boot(scene, furnish);
    const podman = await Podman.start(host);
    const composeIn = (folder, ...words) => host.run('env', '-C', folder, `DOCKER_HOST=unix://${SOCKET}`, '/srv/docker-compose', ...words);
    const compose = (...words) => composeIn('/srv/llm/fettle', ...words);
    const get = (url) => host.run('curl', '-sf', '--noproxy', '*', '--max-time', '5', url);
    const ask = async (...words) =>
      JSON.parse(await compose('exec', '-T', 'fettled', 'fettle', '--output', 'json', ...words));
    const bothHealthy = async () =>
      assert.strictEqual(JSON.parse(await get('http://127.0.0.1:7700/v1/status')).services[0].healthy, 2);

    await host.run('systemd-run', process.execPath, '/srv/pager.js', '9099', '/run/pages');
    await podman.run('load', '--input', '/srv/image.tar');
    await host.run('ln', '-sf', SOCKET, '/run/docker.sock'); // as the package podman-docker does
    await composeIn('/srv/llm', 'up', '--detach');
    await compose('up', '--detach');
    await eventually(bothHealthy);
    assert.match(await eventually(() => get('http://127.0.0.1:8080/v1/models')), /guesslang/);
    assert.match(await get('http://127.0.0.1:7700/'), /<title>.*Fettle/i);
    assert.strictEqual((await ask('nodes', 'engine-a')).container, 'llm/engine-a');

    const frozen = await podman.pidOf('llm-engine-a-1');
    await host.run('kill', '-STOP', String(frozen));
    await eventually(async () => assert.strictEqual((await ask('nodes', 'engine-a')).gets_traffic, false), REPAIR_MS);
    await eventually(async () => assert.strictEqual((await ask('nodes', 'engine-a')).gets_traffic, true), REPAIR_MS);
    await eventually(bothHealthy);
    assert.notStrictEqual(await podman.pidOf('llm-engine-a-1'), frozen);
    assert.deepStrictEqual([await podman.starts('llm-engine-a-1'), await podman.starts('llm-engine-b-1')], [2, 1]);

    await compose('exec', '-T', 'fettled', 'fettle', 'alert', 'test', 'oncall');
    assert.match(await host.run('cat', '/run/pages'), /test/i);

    await compose('stop', 'fettled');
    assert.strictEqual((await podman.inspect('fettle-fettled-1')).State.ExitCode, 0);
    await compose('up', '--detach', '--force-recreate', '--no-deps', 'fettled');
    await eventually(async () => assert.match(JSON.stringify(await ask('runs')), /engine-a/, 'the history is kept'));
  }));
