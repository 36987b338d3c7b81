// The package on a host with a real systemd, beside nginx on port 80 as Debian runs it, with the
// examples of etc/nginx. fettled steers nginx from within its sandbox.
'use strict';

const assert = require('node:assert');
const fs = require('node:fs');
const path = require('node:path');
const { test } = require('node:test');
const { examples, withAllow } = require('../../balancers/examples.js');
const { DONE, ENGINE_PROGRAM } = require('../../support/js/engine/engine.js');
const { eventually } = require('../../support/js/eventually.js');
const { NGINX } = require('../../support/js/nginx.js');
const { Scene } = require('../../support/js/scene.js');
const { SystemdHost, addFiles, inHost, packQuickly, skipWithoutRoot } = require('../../support/js/systemd_host.js');

const NODES = ['a', 'b', 'c'].map((id, index) =>
  ({ name: `chat-${id}`, address: `127.0.0.1:${8101 + index}`, unit: `model@${8101 + index}.service` }));
const UPSTREAM_FILE = '/etc/nginx/fettle/chat.conf';
const TOKEN_MS = 100;
const STREAM_TOKENS = 40;
const STREAM_EVERY_MS = 400;
const RESTARTED_MS = 300000;

function files() {
  const example = examples('nginx', '', NODES, { 'listen 8080': 'listen 80' });
  const { spec, allow } = withAllow(example('chat.yaml'));
  return {
    // The engine has no gauges and ends at once at SIGTERM: only nginx's count protects its streams.
    'etc/fettle/conf.d/chat.yaml': spec.replace('engine: vllm', 'engine: generic')
      .replace(/address: [\d.]+:(\d+)/g, '$&, host: gpu1, unit: model@$1.service'),
    'etc/fettle/fettled.yaml': `name: gpu1
spec: [/etc/fettle/conf.d/*.yaml]
allow: ${allow.replace('{', '{units: ["model@*.service"], ')}
`,
    'etc/systemd/system/model@.service': `[Service]
User=nobody
ExecStart=${process.execPath} ${inHost(ENGINE_PROGRAM)} %i tokenMs=${TOKEN_MS}
`,
    'etc/systemd/system/nginx.service': `[Service]
Type=forking
PIDFile=/run/nginx.pid
StateDirectory=nginx
LogsDirectory=nginx
ExecStart=/usr/sbin/nginx -g 'daemon on; master_process on;'
`,
    'etc/nginx/nginx.conf': `user www-data;
worker_processes 2;
pid /run/nginx.pid;
error_log /var/log/nginx/error.log;
events { worker_connections 768; }
http {
  access_log /var/log/nginx/access.log;
  add_header X-Server $upstream_addr always;
  include /etc/nginx/conf.d/*.conf;
}
`,
    'etc/nginx/conf.d/chat.conf': example('site.conf'),
    [UPSTREAM_FILE]: example('upstream.conf'),
  };
}

async function boot(scene) {
  const deb = await packQuickly(path.join(scene.folder, 'package'), '1.0');
  const host = await SystemdHost.boot(scene, (tree) => {
    addFiles(tree, files());
    fs.cpSync(deb, path.join(tree, 'srv/fettle.deb'));
    fs.cpSync(NGINX, path.join(tree, 'usr/sbin/nginx'));
  });
  await host.run('systemctl', 'start', 'nginx', ...NODES.map((node) => node.unit));
  for (const { address } of NODES) await eventually(() => host.run('curl', '-sf', `${address}/health`));
  await host.run('dpkg', '-i', '/srv/fettle.deb');
  await host.run('systemctl', 'start', 'fettled');
  await eventually(() => host.run('fettle', 'status', '--check'));
  return host;
}

async function restartUnderLoad(host) {
  const pids = () => Promise.all(NODES.map(({ unit }) => host.run('systemctl', 'show', unit, '-p', 'MainPID')));
  const before = await pids();
  const body = JSON.stringify({ prompt: 'Say much', max_tokens: STREAM_TOKENS, stream: true });
  const streams = [];
  const timer = setInterval(() => streams.push(
    host.run('curl', '-sS', '-d', body, '127.0.0.1/v1/completions').catch((error) => error.message)), STREAM_EVERY_MS);
  try {
    await eventually(() => assert.ok(streams.length > 2 * NODES.length));
    await host.run('fettle', 'restart', 'chat', '--no-wait');
    const run = await eventually(async () => {
      const { runs } = JSON.parse(await host.run('fettle', '--output', 'json', 'runs'));
      const one = runs.find(({ playbook }) => playbook === 'operator-restart');
      assert.doesNotMatch(one.state, /running|waiting/, JSON.stringify(one));
      return one;
    }, RESTARTED_MS);
    assert.strictEqual(run.state, 'succeeded', run.reason);
  } finally {
    clearInterval(timer);
  }
  assert.deepStrictEqual((await Promise.all(streams)).filter((text) => !text.endsWith(DONE)), []);
  (await pids()).forEach((pid, index) => assert.notStrictEqual(pid, before[index]));
}

test('nginx on a host with systemd', { timeout: 900000, skip: skipWithoutRoot(__filename) }, (t) =>
  Scene.play(async (scene) => {
    const host = await boot(scene);
    const reaches = async (nodes) => {
      const heads = await host.run('curl', '-sSf', '-D', '-', '127.0.0.1/health?[1-12]');
      const servers = new Set(heads.match(/(?<=^X-Server: ).*/gim));
      assert.deepStrictEqual([...servers].sort(), nodes.map((node) => node.address));
    };
    // The example has no receiver, so the exit code is 1 in any case.
    const heard = () => eventually(async () => assert.match(
      await host.run('sh', '-c', 'fettle doctor --through http://127.0.0.1/v1/models || true'),
      /ok +a request to \S+ arrived in the request log/));

    await t.test('a node goes out and back', async () => {
      await host.run('fettle', 'isolate', 'chat-a');
      await reaches(NODES.slice(1));
      await host.run('fettle', 'restore', 'chat-a');
      // A new member raises the engine level and then probes anew. Meanwhile a restore is deferred.
      await eventually(async () => assert.strictEqual(
        JSON.parse(await host.run('fettle', '--output', 'json', 'nodes', 'chat-a')).admin, 'in_service'));
      await reaches(NODES);
    });

    await t.test("the request log of nginx's workers arrives, also after a restart of fettled", async () => {
      await heard();
      await host.run('systemctl', 'restart', 'fettled');
      await heard();
    });

    await t.test('`fettle restart` of the service cuts no stream', () => restartUnderLoad(host));

    await t.test("the package's removal gives traffic back", async () => {
      await host.run('fettle', 'isolate', 'chat-b');
      await reaches([NODES[0], NODES[2]]);
      await host.run('dpkg', '-r', 'fettle');
      await reaches(NODES);
      await host.run('systemctl', 'restart', 'nginx');
      await reaches(NODES);
    });
  }));
