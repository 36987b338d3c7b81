// `fettle setup` at a real Podman: engines behind an nginx in a container, and the other ways in
// which a host runs a container.
'use strict';

const assert = require('node:assert');
const fs = require('node:fs');
const { test } = require('node:test');
const { composeLabels, IMAGE } = require('../../support/js/container_runtime.js');
const { eventually } = require('../../support/js/eventually.js');
const { NGINX } = require('../../support/js/nginx.js');
const { Podman } = require('../../support/js/podman_host.js');
const { Scene } = require('../../support/js/scene.js');
const { SystemdHost, install } = require('../../support/js/systemd_host.js');

const OPTIONS = { timeout: 280000, skip: Podman.skip(__filename) };
const CONFIG = '/srv/nginx.conf';
const NGINX_CONF = `daemon off;
user root root;
pid /tmp/nginx.pid;
error_log /tmp/error.log;
events {}
http {
  ${['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map((name) => `${name}_temp_path /tmp/${name};`).join(' ')}
  access_log /tmp/access.log;
  upstream chat {
    server a:8000;
    server 10.89.7.3:8000;
  }
  server {
    listen 80;
    location / {
      proxy_pass http://chat;
      proxy_read_timeout 10m;
      proxy_http_version 1.1;
    }
  }
}
`;
const serve = (port) => `${IMAGE} --host 0.0.0.0 --port ${port}`;
const labels = (service) => composeLabels('llm', service).join(' ');
const untilUp = (address) => `curl -sf --noproxy '*' -m 2 --retry 50 --retry-delay 1 --retry-all-errors ${address}/health`;
const runNginx = (options, hosts = '--add-host a:10.89.7.2') => `podman run -d --replace --name lb --network llm \
  -p 127.0.0.1:8080:80 ${hosts} \
  -v ${CONFIG}:/etc/nginx/nginx.conf:ro -v /srv/group:/etc/group:ro --tmpfs /var/log/nginx ${options.join(' ')} \
  --entrypoint /usr/sbin/nginx ${IMAGE} && ${untilUp('127.0.0.1:8080')}`;

/** nginx's file after the changes that name a line of it. */
function edited(changes, text = NGINX_CONF) {
  const lines = text.split('\n');
  const lineOf = (change) => Number(change.text.split(':')[1]);
  for (const change of changes.filter(({ text }) => text.startsWith(CONFIG)).sort((a, b) => lineOf(b) - lineOf(a))) {
    const last = Number(/ends in line (\d+)/.exec(change.text)?.[1]);
    if (last) lines.splice(lineOf(change) - 1, last - lineOf(change) + 1, ...change.lines);
    else lines.splice(lineOf(change), 0, ...change.lines);
  }
  return lines.join('\n');
}

/** A host with Podman, nginx's program and Fettle. */
async function boot(scene) {
  const host = await SystemdHost.boot(scene, async (tree) => {
    Podman.furnish(tree);
    fs.copyFileSync(NGINX, `${tree}/usr/sbin/nginx`); // the image gets the host's /usr
    await install(tree, '/usr');
  });
  const podman = await Podman.start(host);
  const sh = (script) => host.run('sh', '-ec', script);
  return { host, podman, sh, setup: async (words) => JSON.parse(await sh(`fettle --output json setup ${words}`)) };
}

const optionsIn = (changes) => changes.flatMap(({ lines }) => lines.filter((line) => line.startsWith('--')));

test('fettle setup at a real Podman', OPTIONS, (t) =>
  Scene.play(async (scene) => {
    const { host, sh, setup } = await boot(scene);
    const found = ({ nodes }) => nodes.map((node) => `${node.address} ${node.unit}|${node.container}`).sort();

    await t.test('after the changes that setup names, Fettle steers nginx in its container', async () => {
      await host.put(CONFIG, NGINX_CONF);
      await sh(`echo root:x:0: >/srv/group; podman network create --disable-dns --subnet 10.89.7.0/24 llm
        podman run -d --name llm-a-1 ${labels('a')} --network llm --ip 10.89.7.2 -p 127.0.0.1:8101:8000 ${serve(8000)}
        podman run -d --name b --network llm --ip 10.89.7.3 ${serve(8000)}
        ${untilUp('127.0.0.1:8101')}; ${untilUp('10.89.7.3:8000')}; ${runNginx([])}`);
      const first = await setup('--yes');
      assert.deepStrictEqual(found(first), ['10.89.7.2:8000 |llm/a', '10.89.7.3:8000 |b']);
      const { changes } = first.balancers[0];
      await host.put(CONFIG, edited(changes));
      await sh(runNginx(optionsIn(changes)));
      await eventually(() => sh('fettle isolate a --force'), 30000);
      await eventually(() => sh("grep 'server .* down' /etc/nginx/fettle/chat.conf && fettle status | grep -w isolated"), 30000);
      const again = await setup('--dry-run');
      assert.deepStrictEqual([again.balancers[0].changes, again.obstacle], [[], '']);
    });

    await t.test('containers in the host network and in units', async () => {
      await sh(`systemctl stop fettled; podman rm -f -t 0 --all; cd /etc/systemd/system
        podman run -d --name shared --network host --label PODMAN_SYSTEMD_UNIT=podman-compose@llm.service ${serve(8000)}
        podman create --name generated -p 127.0.0.1:8102:8000 ${serve(8000)}
        podman generate systemd --new --name --files generated; systemctl daemon-reload; systemctl start container-generated
        systemd-run -u attached podman run --rm -p 127.0.0.1:8103:8000 ${serve(8000)}
        systemd-run -u vllm-both -p Type=oneshot -p RemainAfterExit=yes sh -c \
          'for n in 4 5; do podman run -d --name of-two-$n -p 127.0.0.1:810$n:8000 ${serve(8000)}; done'
        for port in 8000 8102 8103 8104 8105; do ${untilUp('127.0.0.1:$port')}; done`);
      assert.deepStrictEqual(found(await setup('--dry-run')), ['127.0.0.1:8000 |shared',
        '127.0.0.1:8102 container-generated.service|', '127.0.0.1:8103 attached.service|',
        '127.0.0.1:8104 |of-two-4', '127.0.0.1:8105 |of-two-5']);
    });
  }),
);

test('engines that publish no port, and that nginx knows by name', OPTIONS, (t) =>
  Scene.play(async (scene) => {
    const { host, podman, sh, setup } = await boot(scene);
    const until = (script) => eventually(() => sh(script), 90000);
    const config = NGINX_CONF.replace('10.89.7.3', 'b');
    await host.put(CONFIG, config);
    // Only a has a fixed address.
    await sh(`echo root:x:0: >/srv/group; podman network create --subnet 10.89.7.0/24 llm
      podman run -d --name a --network llm --ip 10.89.7.50 ${serve(8000)}
      podman run -d --name b --network llm ${serve(8000)}
      ${untilUp('10.89.7.50:8000')}; ${untilUp('10.89.7.2:8000')}; ${runNginx([], '')}`);
    const plan = await setup('--yes');
    assert.deepStrictEqual(plan.container_changes, []);
    const { changes } = plan.balancers[0];
    await host.put(CONFIG, edited(changes, config));
    await sh(runNginx(optionsIn(changes), ''));
    await until("fettle status | grep 'is healthy: 2 of 2'; fettle doctor --verbose | grep 'could be taken out'");

    await t.test('doctor matches the request log to the names', () =>
      sh("fettle doctor --through http://127.0.0.1:8080/v1/models | grep 'arrived in the request log'"));

    await t.test('a stopped one leaves traffic, and returns', async () => {
      await podman.run('stop', '--time', '0', 'a');
      await until("fettle nodes a | grep -w isolated; grep 'server .* down' /etc/nginx/fettle/chat.conf");
      await podman.run('start', 'a');
      await until("fettle status | grep 'is healthy: 2 of 2'; fettle status --check");
    });

    await t.test('a killed one is restarted, and followed to its new address', async () => {
      await podman.crash('b');
      await until("podman inspect -f '{{.NetworkSettings.Networks.llm.IPAddress}}' b | grep . | grep -vx 10.89.7.2");
      await until("fettle status | grep 'is healthy: 2 of 2'; fettle status --check");
    });
  }),
);
