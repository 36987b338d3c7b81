// docs/tutorial-containers.md, command by command, on a booted systemd with Docker's client and
// Compose, Podman in the place of dockerd, and Debian's nginx. Then what docs/guide/containers.md
// says of Compose.
'use strict';

const assert = require('node:assert');
const fs = require('node:fs');
const path = require('node:path');
const { test } = require('node:test');
const { eventually } = require('../../support/js/eventually.js');
const { NGINX } = require('../../support/js/nginx.js');
const { Podman, addPodman, skipWithoutPodman, ENGINE, IMAGE, SOCKET } = require('../../support/js/podman_host.js');
const { ROOT, Scene } = require('../../support/js/scene.js');
const { SystemdHost, packQuickly } = require('../../support/js/systemd_host.js');
const { blocksOf, commandsIn, follow } = require('../../support/js/tutorial_page.js');

const PAGE = blocksOf('docs/tutorial-containers.md');
const DOCKER = path.join(ROOT, 'build/compose/bin');
const NGINX_FILES = path.join(ROOT, 'build/unpacked/nginx-common');
const COMPOSE = 'docker compose -f /srv/llm/compose.yaml';
const REPAIR_MS = 180000;

function skip() {
  const missing = [`${DOCKER}/docker`, `${DOCKER}/docker-compose`, NGINX_FILES].find((one) => !fs.existsSync(one));
  return missing ? `needs ${missing}: put micromamba into PATH and run ./dev test --long --only slow` : skipWithoutPodman(__filename);
}

/** Gives the trial's model server the name of the page's image. It ignores vLLM's arguments. */
async function addImage(podman) {
  const [, name] = /image: (\S+)/.exec(PAGE[0].text);
  const start = ['/bin/sh', '-c', `exec ${ENGINE.join(' ')} --host 0.0.0.0 --port 8000 --name "$HOSTNAME"`];
  await podman.run('create', '--name', 'template', IMAGE);
  await podman.run('commit', '--change', `ENTRYPOINT ${JSON.stringify(start)}`, 'template', `docker.io/${name}`);
  await podman.run('rm', 'template');
}

/** The host as the page's reader has it. Of Fettle it has only the package's file. */
async function boot(scene) {
  const deb = await packQuickly(path.join(scene.folder, 'package'), '1.0');
  const host = await SystemdHost.boot(scene, async (tree) => {
    await addPodman(tree);
    for (const [from, to] of [
      [deb, `srv/${path.basename(deb)}`],
      [`${DOCKER}/docker`, 'usr/local/bin/docker'],
      [`${DOCKER}/docker-compose`, 'usr/local/lib/docker/cli-plugins/docker-compose'],
      [NGINX, 'usr/sbin/nginx'],
      [`${NGINX_FILES}/etc/nginx`, 'etc/nginx'],
      [`${NGINX_FILES}/lib/systemd/system/nginx.service`, 'etc/systemd/system/nginx.service'],
      [path.join(ROOT, 'tests/support/js/inside/pager.js'), 'opt/pager.js'],
    ]) fs.cpSync(from, path.join(tree, to), { recursive: true, dereference: true });
  });
  const podman = await Podman.start(host);
  await addImage(podman);
  // Without lists and sources apt cannot try the network for recommended packages.
  await host.run('sh', '-ec', `hostname gpu1; ln -s ${SOCKET} /run/docker.sock
    mkdir -p /srv/llm /var/lib/nginx /var/log/nginx; rm -rf /etc/haproxy /etc/apt/sources.list* /var/lib/apt/lists/*`);
  await host.run('systemd-run', process.execPath, '/opt/pager.js', '9099', '/run/pages');
  return { host, podman, sh: (line) => host.run('sh', '-c', line) };
}

/** The container of a Compose service, as the runtime describes it. */
const containerOf = async ({ podman, sh }, service) => podman.inspect((await sh(`${COMPOSE} ps -aq ${service}`)).trim());

/** Requests through nginx all succeed, and reach exactly these services. */
async function assertReaches(site, services) {
  const heads = await site.sh('curl -sSf --fail-early --max-time 5 -D - "127.0.0.1:8080/health?[1-12]"');
  const wanted = await Promise.all(services.map(async (one) => (await containerOf(site, one)).Config.Hostname));
  assert.deepStrictEqual(new Set(heads.match(/(?<=^x-served-by: ).*/gim)), new Set(wanted));
}

const untilReaches = (site, services) => eventually(() => assertReaches(site, services), REPAIR_MS);

/** While the container still hangs, nginx sends it nothing. Then it is restarted and serves. */
async function watchRepair(site, service, peer) {
  const { Id, State } = await containerOf(site, service);
  const starts = await site.podman.starts(Id);
  const hangs = () => site.sh(`grep -q '^State:.T' /proc/${State.Pid}/status`);
  await eventually(hangs);
  await untilReaches(site, [peer]);
  await hangs();
  await untilReaches(site, [service, peer]);
  assert.strictEqual(await site.podman.starts(Id), starts + 1);
}

async function followPage(site) {
  const { host, sh } = site;
  let drills = 0;
  for (const { language, text } of PAGE) {
    if (language !== 'console') {
      const file = /^# (\/\S+)\n/.exec(text);
      assert.ok(file, `a block is a console, or begins with its file's name:\n${text}`);
      await host.put(file[1], text);
      continue;
    }
    for (const step of commandsIn(text)) {
      const isDrill = step.command.startsWith('fettle drill start');
      if (isDrill) drills += 1;
      await Promise.all([follow(host, step), isDrill && watchRepair(site, 'chat-a', 'chat-b')]);
    }
  }
  assert.strictEqual(drills, 1);
  assert.match(await sh('cat /run/pages'), /test/);
  const { balancers } = JSON.parse(await sh('fettle setup --dry-run --output json'));
  assert.deepStrictEqual(balancers[0].changes, [], 'the page makes every change that setup names');
}

const untilQuiet = ({ sh }) => eventually(() => sh('fettle status --check'), REPAIR_MS);

async function followsNewContainer(site) {
  const old = await containerOf(site, 'chat-b');
  await site.sh(`${COMPOSE} up -d --force-recreate chat-b`);
  const { Id } = await containerOf(site, 'chat-b');
  assert.notStrictEqual(Id, old.Id);
  await untilReaches(site, ['chat-a', 'chat-b']);
  await untilQuiet(site);
  assert.strictEqual(await site.podman.starts(Id), 1, 'Fettle leaves the start to Compose');
  await site.sh('fettle restart chat-8102');
  assert.strictEqual(await site.podman.starts(Id), 2);
  await untilReaches(site, ['chat-a', 'chat-b']);
  await untilQuiet(site);
}

async function leavesStopped(site) {
  const before = await containerOf(site, 'chat-a');
  await site.sh(`${COMPOSE} stop chat-a`);
  await eventually(async () => assert.match(await site.sh('fettle events'),
    /stopped by an operator/), REPAIR_MS);
  const { State } = await containerOf(site, 'chat-a');
  assert.deepStrictEqual([State.Running, State.StartedAt], [false, before.State.StartedAt]);
  await site.sh(`${COMPOSE} start chat-a`);
  await untilReaches(site, ['chat-a', 'chat-b']);
}

test('the tutorial with containers', { timeout: 900000, skip: skip() }, (t) =>
  Scene.play(async (scene) => {
    const site = await boot(scene);
    await followPage(site);
    await t.test('Fettle follows `up --force-recreate` to the new container', () => followsNewContainer(site));
    await t.test('what `compose stop` stopped stays stopped', () => leavesStopped(site));
  }));
