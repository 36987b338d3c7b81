// The model servers of a HealHost as containers of a real Podman, which is then `host.podman`:
//   HealHost.boot(scene, { engines: CONTAINERS, restart: 'always' })
'use strict';

const { NODES } = require('./heal_host.js');
const { Podman, addPodman } = require('./podman_host.js');

const containerOf = (node) => `model-${node.port}`;

const CONTAINERS = {
  key: (node) => `container: ${containerOf(node)}`,
  allow: 'containers: ["model-*"]',
  furnish: addPodman,
  async start(host, restart) {
    host.podman = await Podman.start(host.systemd);
    for (const node of NODES) await host.podman.startEngine(containerOf(node), node.port, ['--restart', restart]);
  },
  pidOf: (host, node) => host.podman.pidOf(containerOf(node)),
};

module.exports = { CONTAINERS, containerOf };
