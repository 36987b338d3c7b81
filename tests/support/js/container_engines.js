// The model servers of a HealHost as containers of a real Podman or dockerd, which is then `host.runtime`:
//   HealHost.boot(scene, { engines: containersOf(Podman), restart: 'always' })
'use strict';

const { Docker } = require('./docker_host.js');
const { NODES } = require('./heal_host.js');
const { Podman } = require('./podman_host.js');

const RUNTIMES = { podman: Podman, docker: Docker };

const containerOf = (node) => `model-${node.port}`;

const containersOf = (Runtime) => ({
  key: (node) => `container: ${containerOf(node)}`,
  allow: 'containers: ["model-*"]',
  furnish: Runtime.furnish,
  shared: Runtime.shared,
  async start(host, restart) {
    host.runtime = await Runtime.start(host.systemd);
    for (const node of NODES) await host.runtime.startEngine(containerOf(node), node.port, ['--restart', restart]);
  },
  pidOf: (host, node) => host.runtime.pidOf(containerOf(node)),
});

/** The runtime of this name. */
function runtimeNamed(name) {
  if (!Object.hasOwn(RUNTIMES, name)) throw new Error(`the runtime is podman or docker, not '${name}'`);
  return RUNTIMES[name];
}

module.exports = { RUNTIMES, containerOf, containersOf, runtimeNamed };
