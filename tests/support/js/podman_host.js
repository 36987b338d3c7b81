// Debian's Podman in a test host (systemd_host.js), with Docker's API on its socket.
// container_runtime.js shows the use.
'use strict';

const path = require('node:path');
const { ContainerRuntime, addRuntime, put, skipWithout, PROGRAMS } = require('./container_runtime.js');
const { ROOT } = require('./scene.js');

/** Unpacked by `./dev deps`; installed, it would open a runtime's socket on the machine itself. */
const PODMAN = process.env.FETTLE_PODMAN_DIR || path.join(ROOT, 'build/unpacked/podman');
const SOCKET = '/run/podman/podman.sock';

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

class Podman extends ContainerRuntime {
  /** Why the tests of this file are skipped, which is said aloud; false if they can run. */
  static skip(file) {
    return skipWithout(file, [path.join(PODMAN, 'usr/bin/podman')], 'needs Podman: ./dev deps');
  }

  /** For `SystemdHost.boot`: puts Podman, its settings and the image's files into `tree`. */
  static furnish(tree) {
    addRuntime(tree, PODMAN);
    put(tree, 'etc/containers/storage.conf', STORAGE_CONF);
    put(tree, 'etc/containers/containers.conf', CONTAINERS_CONF);
  }

  /** Makes the image and opens the API's socket. */
  static async start(host) {
    const podman = new Podman(host, 'podman', SOCKET);
    await podman.importEngine();
    await host.run('systemctl', 'start', 'podman.socket');
    return podman;
  }

  /**
   * Also fixes the bridge's MAC address, as newer versions of netavark do. Otherwise it changes when a container starts or
   * stops, and the other containers lose the packets that are under way.
   */
  async startEngine(name, port, options) {
    await super.startEngine(name, port, options);
    await this.host.run('sh', '-ec', 'ip -brief link show type bridge | while read name _ mac _; do ip link set "$name" address "$mac"; done');
  }

  /** How often the container was started, by Podman's own events. */
  async starts(name) {
    const events = await this.run('events', '--stream=false', '--filter', `container=${name}`,
      '--format', '{{.Status}}');
    return events.split('\n').filter((status) => status === 'start').length;
  }

  /** Was the container told to stop, and does it still run? */
  async isStopping(name) {
    return (await this.inspect(name)).State.Status === 'stopping';
  }

  /** Kills and removes the container. */
  async remove(name) {
    await this.run('rm', '--force', '--time', '0', name);
  }
}

module.exports = { Podman, SOCKET };
