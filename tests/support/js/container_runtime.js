// What Podman (podman_host.js) and dockerd (docker_host.js) have in common in a test host: Docker's
// commands and API, and an image of the trial's model server. No registry is asked, and the machine's
// own runtime is never reached.
//
//   const host = await SystemdHost.boot(scene, Runtime.furnish, Runtime.shared);
//   const runtime = await Runtime.start(host);
//   await runtime.startEngine('chat-a', 8101, ['--restart', 'always']);
'use strict';

const fs = require('node:fs');
const path = require('node:path');
const { request } = require('./http.js');
const { ROOT } = require('./scene.js');
const { skipWithoutRoot } = require('./systemd_host.js');

const IMAGE = 'localhost/engine';
const IMAGE_ROOT = '/opt/engine-image';
/** The model server in the image. It is the image's entry point. */
const ENGINE = [process.execPath, '/engine/model_server.js'];
const ENGINE_PORT = 8000;
const API_MS = 60000;
const LARGE_BYTES = 1 << 20;

/** vfs copies the image for each container, so its programs come from the host by these bind mounts. */
const PROGRAMS = [...new Set(['/usr', process.execPath.startsWith('/usr/') ? '/usr' : process.execPath])];

function put(tree, file, text, mode = 0o644) {
  fs.mkdirSync(path.join(tree, path.dirname(file)), { recursive: true });
  fs.writeFileSync(path.join(tree, file), text, { mode });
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

/**
 * Puts Debian's unpacked packages and the image's files into `tree`. If the host has `unpacked` as its
 * shared folder, `isShared` saves copying the large programs: they become links into it.
 */
function addRuntime(tree, unpacked, isShared = false) {
  const filter = (from, to) => {
    if (!isShared || fs.lstatSync(from).size < LARGE_BYTES) return true;
    fs.symlinkSync(path.join('/opt/shared', path.relative(unpacked, from)), to);
    return false;
  };
  for (const [from, to] of [['etc', 'etc'], ['usr', 'usr'], ['lib', 'usr/lib']]) { // the host's /lib is a link
    fs.cpSync(path.join(unpacked, from), path.join(tree, to), { recursive: true, verbatimSymlinks: true, filter });
  }
  for (const name of ['iptables', 'ip6tables']) {
    fs.symlinkSync('xtables-nft-multi', path.join(tree, 'usr/sbin', name));
  }
  addImageFiles(path.join(tree, IMAGE_ROOT));
}

/** The options of `run` for the labels that Compose gives the container of a service. */
const composeLabels = (project, service) =>
  Object.entries({ project, service, 'container-number': 1, oneoff: 'False' })
    .flatMap(([key, value]) => ['--label', `com.docker.compose.${key}=${value}`]);

/** Why the tests of `file` are skipped, which is said aloud; false if all `needed` files are there. */
function skipWithout(file, needed, why) {
  if (needed.every((one) => fs.existsSync(one))) return skipWithoutRoot(file);
  console.error(`${path.basename(file)}: SKIPPED: ${why}`);
  return why;
}

/**
 * A subclass adds the static `furnish(tree)`, `start(host)` and `skip(file)`, and the methods
 * `starts(name)`, `isStopping(name)` and `remove(name)`.
 */
class ContainerRuntime {
  /** `host`: a SystemdHost. `program`: the client in it. `socket`: the API's path in it. */
  constructor(host, program, socket) {
    this.host = host;
    this.program = program;
    this.socket = socket;
  }

  /** The output of the client with these arguments. */
  run(...words) {
    return this.host.run(this.program, ...words);
  }

  /** Makes an image that holds the model server. */
  async importEngine(name = IMAGE, entryPoint = ENGINE) {
    await this.host.run('sh', '-c', `tar -C ${IMAGE_ROOT} -c . | ${this.program} import --change "$1" - ${name}`,
      'import', `ENTRYPOINT ${JSON.stringify(entryPoint)}`);
  }

  /**
   * Runs a model server that is published at 127.0.0.1:`port` of the host, and waits until it
   * answers. `options`: more for `run`.
   */
  async startEngine(name, port, options = []) {
    await this.run('run', '--detach', '--name', name, '--publish', `127.0.0.1:${port}:${ENGINE_PORT}`,
      ...options, IMAGE, '--host', '0.0.0.0', '--port', String(ENGINE_PORT), '--name', String(port), '--faults');
    await this.host.run('curl', '-sf', '-o', '/dev/null', '--noproxy', '*', '--max-time', '2', '--retry', '50',
      '--retry-delay', '1', '--retry-all-errors', `http://127.0.0.1:${port}/health`);
  }

  /** The API's socket, as the test's own process reaches it. */
  get socketPath() {
    return `/proc/${this.host.pid}/root${this.socket}`;
  }

  /** The JSON of the API's response to a GET. */
  async get(where) {
    const { status, body } = await request({ socketPath: this.socketPath, path: where, timeoutMs: API_MS });
    if (status !== 200) throw new Error(`GET ${where}: ${status} ${body}`);
    return JSON.parse(body);
  }

  inspect(name) {
    return this.get(`/containers/${name}/json`);
  }

  /** The container's first process, as the host numbers it; 0 if it does not run. */
  async pidOf(name) {
    return (await this.inspect(name)).State.Pid;
  }

  /** A crash: kill -9 from the host. The runtime's `kill` would count as an operator's stop. */
  async crash(name) {
    const pid = await this.pidOf(name);
    if (pid === 0) throw new Error(`container ${name} does not run`);
    await this.host.run('kill', '-KILL', String(pid));
  }
}

module.exports = {
  ContainerRuntime, addRuntime, composeLabels, put, skipWithout, ENGINE, ENGINE_PORT, IMAGE, PROGRAMS,
};
