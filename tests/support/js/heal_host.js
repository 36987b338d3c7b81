// HealHost: a real systemd that runs a whole small site: three real model servers as units, a real
// HAProxy in front, a stand-alone fettled that may restart the units, and somebody who is paged.
'use strict';

const assert = require('node:assert');
const fs = require('node:fs');
const path = require('node:path');
const { haproxyConfig } = require('./haproxy.js');
const { SystemdHost, install } = require('./systemd_host.js');
const { ROOT } = require('./scene.js');

const FRONT = 8100;
const PAGER = 8099;
const PAGES = '/run/pages';
const SITE = '/opt/chat';
const NODES = [
  { name: 'chat-a', port: 8101 },
  { name: 'chat-b', port: 8102 },
  { name: 'chat-c', port: 8103 },
];
const READY_MS = 60000;
const LOOK_EVERY_MS = 100;

const unitOf = (node) => `model@${node.port}.service`;

const service = (command, more = '') => `[Service]
ExecStart=${command}
${more}`;

/** How the model servers run: as units. container_engines.js has the other way. */
const UNITS = {
  key: (node) => `unit: ${unitOf(node)}`,
  allow: 'units: ["model@*.service"]',
  furnish: () => {},
  start: (host) => host.run('systemctl', 'start', ...NODES.map(unitOf)),
  pidOf: async (host, node) =>
    Number(await host.run('systemctl', 'show', unitOf(node), '--property=MainPID', '--value')),
};

const specOf = (engines) => `version: 1
services:
  - name: chat
    engine: generic
    nodes:
${NODES.map(
  (node) =>
    `      - {name: ${node.name}, address: "127.0.0.1:${node.port}", host: gpu1, ${engines.key(node)}}`,
).join('\n')}
    traffic: {kind: haproxy, socket: /run/chat/haproxy.sock, backend: be_chat}
receivers:
  - {name: oncall, kind: webhook, url: "http://127.0.0.1:${PAGER}/hook"}
route: {receiver: oncall}
`;

const memberOf = (engines) => `name: gpu1
spec: [/etc/fettle/conf.d/*.yaml]
allow: {haproxy: [/run/chat/haproxy.sock], ${engines.allow}}
`;

function furnish(tree, restart, engines) {
  const put = (file, text) => {
    fs.mkdirSync(path.join(tree, path.dirname(file)), { recursive: true });
    fs.writeFileSync(path.join(tree, file), text);
  };
  fs.cpSync(path.join(ROOT, 'tests/system/trial'), path.join(tree, SITE, 'trial'), { recursive: true });
  fs.cpSync(__dirname, path.join(tree, SITE, 'support/js'), { recursive: true });
  const node = process.execPath;
  const units = 'etc/systemd/system';
  const haproxy = haproxyConfig('/run/chat', FRONT, NODES);
  put(`${SITE}/haproxy.cfg`, haproxy.text);
  put(`${units}/model@.service`,
    service(`${node} ${SITE}/trial/model_server.js --port %i --name %i --faults`,
      `Restart=${restart}\nRestartSec=1s\nTimeoutStopSec=90s\n`));
  put(`${units}/front.service`,
    service(`/usr/sbin/haproxy -db -f ${SITE}/haproxy.cfg`, 'RuntimeDirectory=chat\n'));
  put(`${units}/pager.service`, service(`${node} ${SITE}/support/js/inside/pager.js ${PAGER} ${PAGES}`));
  put('etc/fettle/fettled.yaml', memberOf(engines));
  put('etc/fettle/conf.d/chat.yaml', specOf(engines));
}

class HealHost {
  /**
   * `restart`: what systemd itself does with a model server that ended. `fettle`: does fettled run?
   * `prepare(tree)` puts more into the host, or another file in the place of one. `engines`: see UNITS.
   */
  static async boot(scene, { restart = 'no', fettle = true, prepare = () => {}, engines = UNITS } = {}) {
    const host = new HealHost();
    host.engines = engines;
    host.systemd = await SystemdHost.boot(scene, async (tree) => {
      await install(tree, '/usr');
      furnish(tree, restart, engines);
      await engines.furnish(tree);
      await prepare(tree);
    }, engines.shared);
    await host.run('systemd-sysusers');
    await host.run('systemctl', 'start', 'pager');
    await engines.start(host, restart);
    for (const { port } of NODES) {
      const health = `http://127.0.0.1:${port}/health`;
      const patient = ['--retry', '100', '--retry-delay', '1', '--retry-connrefused'];
      await host.run('curl', '-sf', '-o', '/dev/null', ...patient, health);
    }
    await host.run('systemctl', 'start', 'front'); // now, or its checks would find nobody at first
    if (!fettle) return host;
    await host.run('systemctl', 'start', 'fettled');
    await host.untilStatus('all are healthy', READY_MS, (status) => status.services[0]?.healthy === 3);
    return host;
  }

  run(...command) {
    return this.systemd.run(...command);
  }

  async ask(...words) {
    return JSON.parse(await this.run('fettle', '--output', 'json', ...words));
  }

  /** Looks until `wanted(what)` is true of what `look()` gives. */
  async until(what, timeoutMs, look, wanted) {
    const end = performance.now() + timeoutMs;
    for (;;) {
      const seen = await look().catch((error) => error.message);
      if (typeof seen !== 'string' && wanted(seen)) return seen;
      if (performance.now() > end) {
        const log = await this.systemd.journal();
        assert.fail(`not within ${timeoutMs} ms: ${what}: ${JSON.stringify(seen)}\n${log}`);
      }
      await new Promise((resolve) => setTimeout(resolve, LOOK_EVERY_MS));
    }
  }
  untilStatus(what, timeoutMs, wanted) {
    return this.until(what, timeoutMs, () => this.ask('status'), wanted);
  }
  untilNode(name, what, timeoutMs, wanted) {
    return this.until(`${name} ${what}`, timeoutMs, () => this.ask('nodes', name), wanted);
  }

  /** What people were told, the oldest first. */
  async pages() {
    const text = await this.run('sh', '-c', `cat ${PAGES} 2>/dev/null || true`);
    return text.split('\n').filter(Boolean).map((one) => JSON.parse(one));
  }

  pidOf(node) {
    return this.engines.pidOf(this, node);
  }

  async setFault(node, fault) {
    await this.run('curl', '-sf', '-m', '5', '-d', JSON.stringify(fault),
      `http://127.0.0.1:${node.port}/fault`);
  }

  /** Clients until `stop()`, which gives what became of their requests. */
  startClients() {
    const child = this.systemd.spawn(process.execPath, `${SITE}/support/js/inside/clients.js`,
      String(FRONT));
    let said = '';
    child.stdout.on('data', (text) => (said += text));
    const over = new Promise((resolve) => child.once('close', resolve));
    return {
      stop: async () => {
        await this.run('pkill', '-TERM', '-f', 'inside/clients.js');
        await over;
        return JSON.parse(said);
      },
    };
  }
}

module.exports = { HealHost, NODES, FRONT, PAGER, SITE, UNITS, unitOf };
