// GatewayHost: fettled and fettle-gateway on one host, with three scripted engines behind them.
'use strict';

const assert = require('node:assert');
const fs = require('node:fs');
const net = require('node:net');
const path = require('node:path');
const readline = require('node:readline');
const { pipeline } = require('node:stream');
const { eventually } = require('./eventually.js');
const { GatewaySite } = require('./gateway_site.js');
const { memberFiles, startLightMember, untilLogged } = require('./light.js');
const { runToEnd } = require('./processes.js');
const { RecitingEngine } = require('./reciting_engine.js');
const { freePort } = require('./scene.js');
const { WAIT_MS } = require('./scripted_server.js');
const { FETTLE, ask } = require('./standalone.js');

class GatewayHost {
  /** @type {RecitingEngine[]} */
  engines = [];

  /**
   * Starts three engines, and writes a spec with two of them.
   * @param {import('./scene.js').Scene} scene
   * @param {Record<string, number>} ports fixed ones, for `listen` and the engines `a` to `c`
   */
  static async prepare(scene, ports = {}) {
    const host = new GatewayHost();
    const site = new GatewaySite(scene);
    for (const name of 'abc') host.engines.push(new RecitingEngine(await site.addServer(name, undefined, ports[name])));
    site.port = ports.listen ?? await freePort();
    Object.assign(host, { scene, site, files: await memberFiles(scene, '') });
    const keys = `allow: {gateway: ["127.0.0.1:*"]}\ngateway_socket: ${site.socket}`;
    host.editKeys((text) => text.replace(/^allow: .*/m, keys));
    host.write({});
    return host;
  }

  /** Changes the host configuration. @param {(text: string) => string} change */
  editKeys(change) {
    fs.writeFileSync(this.files.member, change(fs.readFileSync(this.files.member, 'utf8')));
  }

  /** @param {{name?: string, nodes?: string, standby?: string, more?: object}} service a letter for each node */
  write({ name = 'chat', nodes = 'ab', standby = '', more = {} }) {
    const nodeOf = (letter) => ({
      name: letter,
      address: `127.0.0.1:${this.site.servers[letter].port}`,
      role: standby === letter ? 'standby' : 'active',
    });
    const service = {
      name, engine: 'vllm', nodes: [...nodes].map(nodeOf), traffic: { kind: 'gateway', listen: this.site.port },
      probes: [{ name: 'canary', kind: 'inference', interval: '1s', timeout: '2m' }], ...more,
    };
    fs.writeFileSync(this.files.spec, JSON.stringify({ version: 1, services: [service] }));
  }

  /** @param {Parameters<GatewayHost['write']>[0]} service */
  change(service) {
    this.write(service);
    this.scene.processes.signal('fettled', 'SIGHUP');
  }

  /** Before the start. @returns {(kind: string) => any[]} fettled's orders of a kind, so far */
  tapOrders() {
    const tap = path.join(this.scene.folder, 'tap.sock');
    const orders = [];
    const server = net.createServer((client) => {
      readline.createInterface({ input: client }).on('error', () => {}).on('line', (line) => orders.push(JSON.parse(line)));
      pipeline(client, net.connect(this.site.socket), client, () => {});
    }).listen(tap);
    this.scene.atEnd(() => server.close());
    this.editKeys((text) => text.replace(this.site.socket, tap));
    return (kind) => orders.filter((order) => order[kind]).map((order) => order[kind]);
  }

  async start() {
    await this.site.start();
    await this.startFettled();
    await this.untilStates('a:ready b:ready');
  }

  async startFettled() {
    this.fettled = await startLightMember(this.scene, this.files);
  }

  untilProofEnds() {
    return untilLogged(this.fettled, /gateway\.proof .*streams continue for chat/, WAIT_MS);
  }

  async config() {
    return (await this.site.order({ survey: { service: 'chat', config: true } })).status.config;
  }

  /** @param {string} states */
  untilStates(states, service = 'chat') {
    return eventually(async () => {
      const { servers } = await this.site.status(service);
      assert.strictEqual(servers.map(({ name, admin }) => `${name}:${admin}`).sort().join(' '), states);
    });
  }

  /** @param {...string} args */
  fettle(...args) {
    return runToEnd(FETTLE, ['--socket', this.files.socket, ...args], WAIT_MS);
  }

  /** Whatever its exit code. @param {RegExp} pattern @param {...string} args */
  untilDoctorSays(pattern, ...args) {
    return eventually(async () => {
      const text = await this.fettle('doctor', ...args).catch((error) => error.message);
      assert.match(text.replace(/\s+/g, ' '), pattern);
    }, WAIT_MS);
  }

  untilHealthy() {
    return eventually(async () =>
      assert.ok((await ask(this.files, 'nodes')).nodes.every((node) => node.verdict === 'healthy' && !node.stale)));
  }
}

module.exports = { GatewayHost };
