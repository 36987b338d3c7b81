// Debian's dockerd and containerd in a test host (systemd_host.js), with Compose. The host has only
// loopback and Docker's bridges. container_runtime.js shows the use.
'use strict';

const fs = require('node:fs');
const path = require('node:path');
const { ContainerRuntime, addRuntime, put, skipWithout, PROGRAMS } = require('./container_runtime.js');
const { ROOT } = require('./scene.js');

/** Unpacked by `./dev test --long`; installed, dockerd would start on the machine itself. */
const DOCKER = path.join(ROOT, 'build/unpacked/docker.io');
const COMPOSE = path.join(ROOT, 'build/compose/bin/docker-compose');
const SOCKET = '/run/docker.sock';
const BRIDGE = '172.17.0.1';
const EVENTS = '/run/docker-events';
const RUNC = '/usr/local/bin/runc-with-programs';
const UNITS = 'etc/systemd/system';

// A test host may not raise its resource limits.
const limit = (Name) => ({ Name, Soft: 4096, Hard: 4096 });
const UNIT_LIMITS = '[Service]\nLimitNOFILE=8192\nLimitNPROC=8192\nLimitCORE=0\nOOMScoreAdjust=0\n';

const DAEMON = {
  'storage-driver': 'vfs',
  bip: `${BRIDGE}/16`,
  'default-ulimits': { nofile: limit('nofile'), nproc: limit('nproc') },
  'default-runtime': 'with-programs',
  runtimes: { 'with-programs': { path: RUNC } },
};

// dockerd has no default mounts, and a Compose file shall need none for the test's sake. So runc gets
// them, for the images that hold the model server. containerd runs `create` in the bundle's folder.
const MOUNTS = PROGRAMS.map((one) =>
  JSON.stringify({ destination: one, type: 'bind', source: one, options: ['rbind', 'ro'] }));
const RUNC_SCRIPT = `#!/bin/sh
case " $* " in *" create "*)
  root=$(sed 's|.*"root":{"path":"\\([^"]*\\)".*|\\1|' config.json)
  [ ! -d "$root/engine" ] || sed -i 's|"mounts":\\[|&${MOUNTS.join()},|' config.json ;;
esac
exec runc "$@"
`;

// dockerd itself remembers only 256 events, and none after a restart.
const EVENTS_UNIT = `[Unit]
After=docker.service
PartOf=docker.service
[Service]
ExecStart=/usr/bin/docker events --since 1 --filter type=container --format "{{json .}}"
StandardOutput=append:${EVENTS}
`;

class Docker extends ContainerRuntime {
  /** For `SystemdHost.boot`. */
  static shared = DOCKER;

  /** Why the tests of this file are skipped, which is said aloud; false if they can run. */
  static skip(file, more = []) {
    return skipWithout(file, [path.join(DOCKER, 'usr/sbin/dockerd'), COMPOSE, ...more],
      'needs dockerd and Compose: put micromamba into PATH and run ./dev test --long --only slow');
  }

  /** For `SystemdHost.boot`: puts dockerd, Compose, their settings and the image's files into `tree`. */
  static furnish(tree) {
    addRuntime(tree, DOCKER, true);
    fs.cpSync(COMPOSE, path.join(tree, 'usr/local/lib/docker/cli-plugins/docker-compose'), { dereference: true });
    fs.cpSync(path.join(__dirname, 'inside/name_server.js'), path.join(tree, 'opt/name_server.js'));
    put(tree, 'etc/docker/daemon.json', JSON.stringify(DAEMON));
    put(tree, RUNC, RUNC_SCRIPT, 0o755);
    // With this program in PATH, dockerd accepts a request for GPUs.
    put(tree, 'usr/local/bin/nvidia-container-runtime-hook', '#!/bin/sh\n', 0o755);
    put(tree, `${UNITS}/docker-events.service`, EVENTS_UNIT);
    put(tree, `${UNITS}/docker.service.d/events.conf`, '[Unit]\nWants=docker-events.service\n');
    for (const unit of ['docker', 'containerd']) put(tree, `${UNITS}/${unit}.service.d/limits.conf`, UNIT_LIMITS);
  }

  /** Starts dockerd and makes the image. */
  static async start(host) {
    // The host's root is an overlay of the machine's, whose client, settings and name server are not wanted.
    await host.run('sh', '-ec', `rm -rf /usr/local/bin/docker /root/.docker /var/lib/docker /var/lib/containerd
      rm -f /etc/resolv.conf; echo nameserver ${BRIDGE} >/etc/resolv.conf
      groupadd --force --system docker; mount --make-rshared /; systemctl enable --now docker
      systemd-run --quiet --unit name-server ${process.execPath} /opt/name_server.js ${BRIDGE}`);
    const docker = new Docker(host, 'docker', SOCKET);
    await docker.importEngine();
    return docker;
  }

  /** What dockerd's events say of the container with this name or ID, the oldest first. */
  async #actions(name) {
    const events = (await this.host.run('cat', EVENTS)).split('\n').slice(0, -1).map((line) => JSON.parse(line));
    return events.filter(({ Actor }) => [Actor.ID, Actor.Attributes.name].includes(name)).map((one) => one.Action);
  }

  /** How often the container was started, by dockerd's own events. */
  async starts(name) {
    return (await this.#actions(name)).filter((action) => action === 'start').length;
  }

  /** Was the container told to stop, and does it still run? Its state does not show that. */
  async isStopping(name) {
    return (await this.#actions(name)).findLast((action) => ['kill', 'die'].includes(action)) === 'kill';
  }

  /** Kills and removes the container. */
  async remove(name) {
    await this.run('rm', '--force', name);
  }
}

module.exports = { BRIDGE, Docker, EVENTS };
