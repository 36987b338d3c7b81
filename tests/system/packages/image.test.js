// The image, and etc/compose as Docker Compose starts it, under Podman in a test host. No registry is
// asked: the trial's model server stands in for vLLM, and Debian's HAProxy for its image. Needs root.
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
${engine('engine-a')}${engine('engine-b')}  haproxy:
    image: ${IMAGE}
    entrypoint: [/usr/sbin/haproxy, -W, -db, -f, /haproxy.cfg]
    volumes: !override [/usr:/usr:ro, ./haproxy.cfg:/haproxy.cfg:ro, haproxy:/var/lib/haproxy]
`;

async function furnish(tree) {
  Podman.furnish(tree);
  // By default each container would get the host's /usr, which would hide that of Fettle's image.
  const settings = path.join(tree, 'etc/containers/containers.conf');
  fs.writeFileSync(settings, fs.readFileSync(settings, 'utf8').replace(/^volumes = .*\n/m, ''));
  copy(packageFile('-image.tar'), tree, 'srv/image.tar');
  copy(path.join(ROOT, 'build/compose/bin/docker-compose'), tree, 'srv/docker-compose');
  copy(path.join(ROOT, 'tests/support/js/inside/pager.js'), tree, 'srv/pager.js');
  copy(path.join(ROOT, 'etc/compose'), tree, 'srv/chat');
  put(tree, 'srv/chat/compose.override.yaml', STAND_INS);
  put(tree, 'srv/chat/oncall_url', 'http://127.0.0.1:9099/hook\n', 0o600);
}

test('the Compose example isolates, restarts and restores an engine that hangs', { timeout: 900000 }, () =>
  Scene.play(async (scene) => {
    const host = await SystemdHost.boot(scene, furnish);
    const podman = await Podman.start(host);
    const compose = (...words) => host.run('env', '-C', '/srv/chat', `DOCKER_HOST=unix://${SOCKET}`,
      `CONTAINER_SOCKET=${SOCKET}`, '/srv/docker-compose', ...words);
    const get = (url) => host.run('curl', '-sf', '--noproxy', '*', '--max-time', '5', url);
    const ask = async (...words) =>
      JSON.parse(await compose('exec', '-T', 'fettle', 'fettle', '--output', 'json', ...words));
    const bothHealthy = async () =>
      assert.strictEqual(JSON.parse(await get('http://127.0.0.1:7700/v1/status')).services[0].healthy, 2);
    const stateAtHaproxy = async () => {
      const volume = await podman.run('volume', 'inspect', '--format', '{{.Mountpoint}}', 'chat_haproxy');
      const stat = await host.run(process.execPath, '-e', `const socket = require('net').connect(process.argv[1]);
        socket.pipe(process.stdout); socket.write('show stat\\n');`, `${volume.trim()}/admin.sock`);
      return /^be_chat,engine-a,(?:[^,]*,){15}([^,]*)/m.exec(stat)[1];
    };

    await host.run('systemd-run', process.execPath, '/srv/pager.js', '9099', '/run/pages');
    await podman.run('load', '--input', '/srv/image.tar');
    await compose('up', '--detach');
    await eventually(bothHealthy);
    assert.match(await get('http://127.0.0.1:8080/v1/models'), /guesslang/);
    assert.match(await get('http://127.0.0.1:7700/'), /<title>.*Fettle/i);
    assert.strictEqual((await ask('nodes', 'engine-a')).container, 'chat/engine-a');

    const frozen = await podman.pidOf('chat-engine-a-1');
    await host.run('kill', '-STOP', String(frozen));
    await eventually(async () => assert.strictEqual(await stateAtHaproxy(), 'MAINT'), REPAIR_MS);
    await eventually(async () => assert.strictEqual(await stateAtHaproxy(), 'UP'), REPAIR_MS);
    await eventually(bothHealthy);
    assert.notStrictEqual(await podman.pidOf('chat-engine-a-1'), frozen);
    assert.deepStrictEqual([await podman.starts('chat-engine-a-1'), await podman.starts('chat-engine-b-1')], [2, 1]);

    await compose('exec', '-T', 'fettle', 'fettle', 'alert', 'test', 'oncall');
    assert.match(await host.run('cat', '/run/pages'), /test/i);

    await compose('stop', 'fettle');
    assert.strictEqual((await podman.inspect('chat-fettle-1')).State.ExitCode, 0);
    await compose('up', '--detach', '--force-recreate', '--no-deps', 'fettle');
    await eventually(async () => assert.match(JSON.stringify(await ask('runs')), /engine-a/, 'the history is kept'));
  }));
