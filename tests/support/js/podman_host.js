// Debian's Podman in a test host (systemd_host.js), with Docker's API on its socket and an image of
// the trial's model server. No registry is asked, and the machine's own runtime is never reached.
//
//   const host = await SystemdHost.boot(scene, addPodman);
//   const podman = await Podman.start(host);
//   await podman.startEngine('chat-a', 8101, ['--restart', 'always']);
'use strict';

const fs = require('node:fs');
const path = require('node:path');
const { request } = require('./http.js');
const { runToEnd } = require('./processes.js');
const { ROOT } = require('./scene.js');
const { skipWithoutRoot } = require('./systemd_host.js');

/** Unpacked by `./dev deps`; installed, it would open a runtime's socket on the machine itself. */
const PODMAN = process.env.FETTLE_PODMAN_DIR || path.join(ROOT, 'build/unpacked/podman');
const SOCKET = '/run/podman/podman.sock';
const IMAGE = 'localhost/engine';
const IMAGE_ROOT = '/opt/engine-image';
/** The model server in the image. It is the image's entry point. */
const ENGINE = [process.execPath, '/engine/model_server.js'];
const ENGINE_PORT = 8000;
const API_MS = 60000;

// vfs copies the image for each container, so the programs come from the host by a bind mount.
const PROGRAMS = [...new Set(['/usr', process.execPath.startsWith('/usr/') ? '/usr' : process.execPath])];

const STORAGE_CONF = `[storage]
driver = "vfs"
runroot = "/run/containers/state"
graphroot = "/run/containers/storage"
`;

// A test host may have no cgroup controllers, and may not raise its resource limits.
const CONTAINERS_CONF = `[containers]
pids_limit = 0
default_ulimits = ["nofile=4096:4096", "nproc=4096:4096"]
volumes = ${JSON.stringify(PROGRAMS.map((one) => `${one}:${one}:ro`))}

[engine]
runtime = "runc"

[network]
network_backend = "netavark"
`;

function put(tree, file, text) {
  fs.mkdirSync(path.join(tree, path.dirname(file)), { recursive: true });
  fs.writeFileSync(path.join(tree, file), text);
}

function addImageFiles(root) {
  put(root, 'etc/passwd', 'root:x:0:0::/:/bin/sh\n');
  for (const name of ['usr', 'tmp']) fs.mkdirSync(path.join(root, name));
  for (const name of ['bin', 'sbin', 'lib', 'lib64']) fs.symlinkSync(`usr/${name}`, path.join(root, name));
  for (const name of ['model_server.js', 'lib/model.js', 'node_modules/@vscode']) {
    fs.cpSync(path.join(ROOT, 'tests/system/trial', name), path.join(root, 'engine', name),
      { recursive: true, dereference: true });
  }
}

/** For `SystemdHost.boot`: puts Podman, its settings and the image's files into `tree`. */
async function addPodman(tree) {
  fs.mkdirSync(path.join(tree, 'usr'), { recursive: true });
  await runToEnd('cp', ['-a', `${PODMAN}/etc`, `${PODMAN}/usr`, tree]);
  await runToEnd('cp', ['-a', `${PODMAN}/lib`, `${tree}/usr`]); // the host's /lib is a link
  for (const name of ['iptables', 'ip6tables']) {
    fs.symlinkSync('xtables-nft-multi', path.join(tree, 'usr/sbin', name));
  }
  put(tree, 'etc/containers/storage.conf', STORAGE_CONF);
  put(tree, 'etc/containers/containers.conf', CONTAINERS_CONF);
  addImageFiles(path.join(tree, IMAGE_ROOT));
}

/** The options of `podman run` for the labels that Compose gives the container of a service. */
const composeLabels = (project, service) =>
  Object.entries({ project, service, 'container-number': 1, oneoff: 'False' })
    .flatMap(([key, value]) => ['--label', `com.docker.compose.${key}=${value}`]);

class Podman {
  /** `host`: a SystemdHost that was prepared with `addPodman`. */
  constructor(host) {
    this.host = host;
  }

  /** Makes the image and opens the API's socket. */
  static async start(host) {
    await host.run('sh', '-c', `tar -C ${IMAGE_ROOT} -c . | podman import --quiet --change "$1" - ${IMAGE}`,
      'import', `ENTRYPOINT ${JSON.stringify(ENGINE)}`);
    await host.run('systemctl', 'start', 'podman.socket');
    return new Podman(host);
  }

  /** The output of `podman WORDS…` in the host. */
  run(...words) {
    return this.host.run('podman', ...words);
  }

  /**
   * Runs a model server that is published at 127.0.0.1:`port` of the host, and waits until it
   * answers. `options`: more for `podman run`.
   */
  async startEngine(name, port, options = []) {
    await this.run('run', '--detach', '--name', name, '--publish', `127.0.0.1:${port}:${ENGINE_PORT}`,
      ...options, IMAGE, '--host', '0.0.0.0', '--port', String(ENGINE_PORT), '--name', String(port), '--faults');
    await this.host.run('curl', '-sf', '-o', '/dev/null', '--noproxy', '*', '--max-time', '2', '--retry', '50',
      '--retry-delay', '1', '--retry-all-errors', `http://127.0.0.1:${port}/health`);
  }

  /** {status, headers, body} of a request to the API of this host's Podman. */
  api(method, where) {
    const socketPath = `/proc/${this.host.pid}/root${SOCKET}`;
    return request({ socketPath, method, path: where, timeoutMs: API_MS });
  }

  async inspect(name) {
    const { status, body } = await this.api('GET', `/containers/${name}/json`);
    if (status !== 200) throw new Error(`inspect of ${name}: ${status} ${body}`);
    return JSON.parse(body);
  }

  /** The container's first process, as the host numbers it; 0 if it does not run. */
  async pidOf(name) {
    return (await this.inspect(name)).State.Pid;
  }

  /** A crash: kill -9 from the host. `podman kill` would count as an operator's stop. */
  async crash(name) {
    const pid = await this.pidOf(name);
    if (pid === 0) throw new Error(`container ${name} does not run`);
    await this.host.run('kill', '-KILL', String(pid));
  }

  /** How often the container was started, by Podman's own events. */
  async starts(name) {
    const events = await this.run('events', '--stream=false', '--filter', `container=${name}`,
      '--format', '{{.Status}}');
    return events.split('\n').filter((status) => status === 'start').length;
  }
}

/** Why the tests of this file are skipped, which is said aloud; false if they can run. */
function skipWithoutPodman(file) {
  if (fs.existsSync(path.join(PODMAN, 'usr/bin/podman'))) return skipWithoutRoot(file);
  const why = 'needs Podman: ./dev deps';
  console.error(`${path.basename(file)}: SKIPPED: ${why}`);
  return why;
}

module.exports = { Podman, addPodman, composeLabels, skipWithoutPodman, ENGINE, ENGINE_PORT, IMAGE, SOCKET };
