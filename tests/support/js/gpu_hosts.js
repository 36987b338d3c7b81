// Test hosts as a new user has them: model servers, and of Fettle only the package's file in /srv.
'use strict';

const fs = require('node:fs');
const path = require('node:path');
const { put } = require('./container_runtime.js');
const { ROOT } = require('./scene.js');
const { SystemdHost, packQuickly } = require('./systemd_host.js');

const PORTS = [8101, 8102];
const CHEAP_MODEL = '/opt/cheap_model.js';
/** For `docker run`: the container's server writes the same texts as the units' servers. */
const SAME_MODEL = ['--volume', `${CHEAP_MODEL}:${CHEAP_MODEL}:ro`, '--env', `NODE_OPTIONS=--require=${CHEAP_MODEL}`];
// The name tells setup that this command is an engine's, as `vllm serve` does.
const UNIT = `[Service]
Environment=HOST=0.0.0.0
EnvironmentFile=-/etc/default/vllm-%i
ExecStart=${process.execPath} --require ${CHEAP_MODEL} /engine/model_server.js --name vllm --port %i --host \${HOST} OPTIONS
[Install]
WantedBy=multi-user.target
`;

/**
 * Boots a host for each of `wanted`, on one network. Each has `sh(line)` and the unit `vllm@PORT`.
 * @param {{name: string, runtime?: object}[]} wanted `runtime`: such as Docker of docker_host.js
 * @param {string[]} engineOptions for the model server
 */
async function bootGpuHosts(scene, wanted, engineOptions = []) {
  const deb = await packQuickly(path.join(scene.folder, 'packed'), '9.0.0');
  const hosts = [];
  for (const { name, runtime } of wanted) {
    const host = await SystemdHost.boot(scene, (tree) => {
      const copy = (from, to) => fs.cpSync(from, path.join(tree, to), { recursive: true, dereference: true });
      copy(deb, `srv/${path.basename(deb)}`);
      copy(path.join(ROOT, 'tests/system/trial'), 'engine');
      copy(path.join(__dirname, 'inside/cheap_model.js'), CHEAP_MODEL);
      copy(path.join(__dirname, 'inside/pager.js'), 'opt/pager.js');
      put(tree, 'etc/systemd/system/vllm@.service',
        UNIT.replace('OPTIONS', engineOptions.map((one) => `'${one}'`).join(' ')));
      runtime?.furnish(tree);
    }, runtime?.shared);
    host.sh = (line) => host.run('sh', '-c', line);
    // Without lists and sources apt cannot try the network for recommended packages.
    await host.sh(`hostname ${name} && rm -rf /etc/apt/sources.list* /var/lib/apt/lists/* /etc/haproxy`);
    hosts.push(host);
  }
  await SystemdHost.connect(hosts);
  return hosts;
}

const untilServing = (host, port) => host.run('curl', '-sf', '-o', '/dev/null', '--noproxy', '*', '--max-time', '2',
  '--retry', '50', '--retry-delay', '1', '--retry-all-errors', `http://127.0.0.1:${port}/health`);

/** Starts `vllm@PORT`, or restarts it, so that it listens on `address`. */
async function startUnit(host, port, address = '0.0.0.0') {
  await host.put(`/etc/default/vllm-${port}`, `HOST=${address}\n`);
  await host.run('systemctl', 'restart', `vllm@${port}`);
  await untilServing(host, port);
}

module.exports = { PORTS, SAME_MODEL, bootGpuHosts, startUnit, untilServing };
