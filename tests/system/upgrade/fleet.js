// Fleet: three voters and at will an agent, each on a host with a real systemd, dpkg and HAProxy, and four
// model servers. The HAProxies have no checks and no retries, so users lose requests as soon as
// Fettle lets a stopped server into traffic. If the earlier release has a gateway, each host also runs that.
'use strict';

const assert = require('node:assert');
const fs = require('node:fs');
const path = require('node:path');
const { engineCommand } = require('../../support/js/engine/engine.js');
const { eventually } = require('../../support/js/eventually.js');
const { haproxyAnswers, haproxyConfig } = require('../../support/js/haproxy.js');
const { request } = require('../../support/js/http.js');
const { runToEnd } = require('../../support/js/processes.js');
const { FETTLE } = require('../../support/js/scene.js');
const { SystemdHost, inHost, packQuickly } = require('../../support/js/systemd_host.js');
const { Users } = require('../../support/js/users.js');
const { serviceYaml } = require('../../support/js/yaml.js');
const { LISTEN, Streams, streamsSpec } = require('./streams.js');

const VOTERS = ['m1', 'm2', 'm3'];
const AGENT = 'edge';
const HAPROXY = haproxyConfig('/run', 8100, []);
const WRITERS = 16;

/** @typedef {SystemdHost & {name: string, address: string}} Host */

/**
 * @typedef {object} Options
 * @property {string[]} nodes their names; one that begins with `spare` is a standby
 * @property {object} [service] keys of the service
 * @property {boolean} [hasAgent]
 * @property {boolean} [hasGateway]
 * @property {string} [oldBuild] the build folder of the earlier release; by default both packages are of this build
 */

/** @param {string[]} names */
const nodesOf = (names) => names.map((name, i) => ({ name, address: '10.77.0.1', port: 8101 + i }));

/** @param {Options} options @param {object} [more] further keys of the service */
function specOf({ nodes, service, hasAgent, hasGateway }, more) {
  const hosts = hasAgent ? [...VOTERS, AGENT] : undefined;
  const traffic = { kind: 'haproxy', socket: HAPROXY.socket, backend: HAPROXY.backend, hosts };
  const entries = nodesOf(nodes).map(({ name, address, port }) =>
    ({ name, address: `${address}:${port}`, keys: name.startsWith('spare') && { role: 'standby' } }));
  return `version: 1\nservices:\n${serviceYaml('chat', entries, { ...service, traffic, ...more })}${hasGateway ? streamsSpec(hosts) : ''}`;
}

/** @type {(host: Host, voters: Host[], hasGateway: boolean) => string} */
const memberFile = ({ name, address }, voters, hasGateway) => `name: ${name}
${name === AGENT ? '' : `listen: {cluster: "${address}:7701"}\nspec: [/srv/chat.yaml]`}
cluster:
  name: test
  role: ${name === AGENT ? 'agent' : 'voter'}
  members: [${voters.map((one) => `{name: ${one.name}, address: "${one.address}:7701"}`)}]
tls: {ca: /srv/tls/ca.pem, cert: /srv/tls/${name}.pem, key: /srv/tls/${name}.key}
allow: {haproxy: [${HAPROXY.socket}]${hasGateway ? `, gateway: ["${LISTEN}"]` : ''}}
`;

/**
 * Fills the folder that is each host's /srv.
 * @param {import('../../support/js/scene.js').Scene} scene
 * @param {Options} options
 * @returns {Promise<string>} the folder
 */
async function writeFiles(scene, options) {
  const srv = path.dirname(scene.write('srv/chat.yaml', specOf(options)));
  scene.write('srv/changed.yaml', specOf(options, { hang_after: '2m' }));
  scene.write('srv/haproxy.cfg', haproxyConfig('/run', HAPROXY.port, nodesOf(options.nodes)).text.replace('bind 127.0.0.1', 'bind '));
  fs.renameSync(await packQuickly(path.join(scene.folder, 'old'), '1.0', options.oldBuild), `${srv}/old.deb`);
  fs.renameSync(await packQuickly(path.join(scene.folder, 'new'), '2.0'), `${srv}/new.deb`);
  await runToEnd(FETTLE,
    ['init', 'tls', '--cluster', 'test', '--member', VOTERS.join(), '--agent', AGENT, '--out', `${srv}/tls`]);
  return srv;
}

class Fleet {
  /** @param {Host[]} hosts the voters, then the agent */
  constructor(hosts, nodes) {
    this.nodes = nodesOf(nodes);
    this.hosts = hosts;
    this.voters = hosts.slice(0, VOTERS.length);
    this.agent = hosts[VOTERS.length];
  }

  /**
   * Every host runs the old package, and every node is healthy.
   * @param {import('../../support/js/scene.js').Scene} scene
   * @param {Options} options
   * @returns {Promise<Fleet>}
   */
  static async boot(scene, options) {
    const { nodes, hasAgent, hasGateway } = options;
    const srv = await writeFiles(scene, options);
    const hosts = await Promise.all([...VOTERS, ...(hasAgent ? [AGENT] : [])].map(async (name) => {
      const host = await SystemdHost.boot(scene, (tree) => {
        fs.cpSync(srv, path.join(tree, 'srv'), { recursive: true });
        fs.mkdirSync(path.join(tree, 'etc/fettle'), { recursive: true });
      });
      return Object.assign(host, { name, address: '' });
    }));
    await SystemdHost.connect(hosts);
    const fleet = new Fleet(hosts, nodes);
    for (const name of nodes) await fleet.startNode(name);
    fleet.streams = hasGateway ? new Streams(hosts) : null;
    await fleet.streams?.startNodes();
    await Promise.all(hosts.map(async (host) => {
      await host.run('systemd-run', '/usr/sbin/haproxy', '-db', '-f', '/srv/haproxy.cfg');
      await host.put('/etc/fettle/fettled.yaml', memberFile(host, fleet.voters, hasGateway));
      await host.run('dpkg', '-i', '/srv/old.deb');
    }));
    await eventually(async () => {
      const { services, cluster } = await fleet.status();
      assert.deepStrictEqual([services[0].healthy, cluster.members.length], [nodes.length, hosts.length]);
    });
    await fleet.streams?.start(scene);
    return fleet;
  }

  /** @param {string} name */
  async startNode(name) {
    const { address, port } = this.nodes.find((one) => one.name === name);
    const [host] = this.hosts;
    await host.run('systemd-run', `--unit=${name}`, ...engineCommand({ host: address, port, recites: true }).map(inHost));
    await eventually(() => host.run('curl', '-sf', '--noproxy', '*', `${address}:${port}/health`));
  }

  /** Its probes fail. Users' requests still succeed, so they lose one only if Fettle leaves a stopped server in traffic. */
  makeUnhealthy(name) {
    const { address, port } = this.nodes.find((one) => one.name === name);
    return this.hosts[0].run('curl', '-sf', '--noproxy', '*', '-d', '"unhealthy"', `${address}:${port}/fault`);
  }

  /**
   * @param {import('../../support/js/scene.js').Scene} scene
   * @returns {() => Promise<{answered: number, lost: string[]}>} the fate of all requests so far
   */
  startUsers(scene) {
    const mix = this.hosts.map(({ address }) => ({ host: address }));
    const users = new Users(scene.bus, { get: '/v1/models', port: HAPROXY.port, mix, everyMs: 8, runningMax: mix.length }, this.hosts[0]).start();
    scene.atEnd(() => users.stop());
    return async () => {
      await users.next(10 * mix.length);
      const lost = users.failed().map(({ server, said }) => `${server} ${said}`);
      return { answered: users.requests.length - lost.length, lost };
    };
  }

  /**
   * One request to a member's local socket, which must succeed.
   * @param {Host} host
   * @param {string} where
   * @param {object} [options]
   * @returns {Promise<any>} the response's JSON
   */
  async ask(host, where, options = {}) {
    const socketPath = `/proc/${host.pid}/root/run/fettle/fettle.sock`;
    const { status, body } = await request({ socketPath, path: where, timeoutMs: 20000, ...options });
    assert.strictEqual(status, 200, `${host.name} ${where}: ${body}`);
    return JSON.parse(body);
  }

  /** @returns {Promise<any>} */
  status() {
    return eventually(() => this.ask(this.hosts[0], '/v1/status'));
  }

  /** @param {Host} host */
  async makeLeader(host) {
    await eventually(async () => {
      if ((await this.status()).cluster.leader === host.name) return;
      await host.run('fettle', 'member', 'transfer', host.name);
      assert.strictEqual((await this.status()).cluster.leader, host.name);
    });
  }

  /**
   * Installs a package as an operator does. It must restart the member, and warn of nothing.
   * @param {Host} host
   * @param {'old' | 'new'} which
   */
  async install(host, which) {
    const before = await host.show('MainPID');
    const said = await host.run('sh', '-c', `dpkg -i /srv/${which}.deb 2>&1`);
    assert.ok(said.includes(`Setting up fettle (${which === 'old' ? '1.0' : '2.0'})`), said);
    assert.doesNotMatch(said, /^fettle: /m);
    assert.notDeepStrictEqual(await host.show('MainPID'), before);
  }

  /**
   * Waits until every HAProxy keeps exactly these servers out of traffic.
   * @param {string[]} names
   */
  untilOut(...names) {
    return eventually(async () => assert.deepStrictEqual(await this.out(), this.hosts.map(() => names.join())));
  }

  /** For each host, the servers that its HAProxy keeps out. */
  out() {
    return Promise.all(this.hosts.map(async (host) => {
      const state = await haproxyAnswers(`/proc/${host.pid}/root${HAPROXY.socket}`, 'show servers state');
      const servers = state.split('\n').slice(2).map((line) => line.split(' '));
      assert.strictEqual(servers.length, this.nodes.length);
      return servers.filter((one) => one[6] !== '0').map((one) => one[3]).join();
    }));
  }

  /**
   * Adds entries to the log, through every voter.
   * @param {number} count
   */
  async writeKeys(count) {
    let left = count;
    await Promise.all(Array.from({ length: WRITERS }, async (_, writer) => {
      while (left > 0) {
        left -= 1;
        const put = { method: 'PUT', body: JSON.stringify({ value: left }) };
        await eventually(() => this.ask(this.voters[writer % VOTERS.length], `/v1/kv/load/${writer}`, put));
      }
    }));
  }
}

module.exports = { Fleet };
