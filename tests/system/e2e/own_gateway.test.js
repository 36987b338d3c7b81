// The kind `gateway`: the contract of all load balancers, and what fettled does beyond it.
'use strict';

const assert = require('node:assert');
const fs = require('node:fs');
const net = require('node:net');
const { describe, it } = require('node:test');
const { contract } = require('../../balancers/contract.js');
const { ownGateway } = require('../../balancers/kinds.js');
const { MODEL } = require('../../support/js/api.js');
const { eventually } = require('../../support/js/eventually.js');
const { GatewaySite, sendLine } = require('../../support/js/gateway_site.js');
const { memberFiles, startLightMember, untilLogged } = require('../../support/js/light.js');
const { runToEnd } = require('../../support/js/processes.js');
const { RecitingEngine } = require('../../support/js/reciting_engine.js');
const { Scene, freePort } = require('../../support/js/scene.js');
const { WAIT_MS } = require('../../support/js/scripted_server.js');
const { FETTLE, FETTLED, ask } = require('../../support/js/standalone.js');

/** How long something that must not happen is given to happen. */
const QUIET_MS = 1500;
/** How long a request holds a server's only slot. */
const SLOT_MS = 40;

class Host {
  /** Starts three engines, and writes a spec with two of them. @param {Scene} scene */
  static async prepare(scene) {
    const host = new Host();
    const site = new GatewaySite(scene);
    for (const name of 'abc') new RecitingEngine(await site.addServer(name));
    site.port = await freePort();
    Object.assign(host, { scene, site, files: await memberFiles(scene, '') });
    const keys = `allow: {gateway: ["127.0.0.1:*"]}\ngateway_socket: ${site.socket}`;
    scene.write('fettled.yaml', fs.readFileSync(host.files.member, 'utf8').replace(/^allow: .*/m, keys));
    host.write({});
    return host;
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

  /** @param {Parameters<Host['write']>[0]} service */
  change(service) {
    this.write(service);
    this.scene.processes.signal('fettled', 'SIGHUP');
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

/** @param {string} title @param {(host: Host) => Promise<void>} body */
const story = (title, body) =>
  it(title, { timeout: 5 * WAIT_MS }, () => Scene.play(async (scene) => body(await Host.prepare(scene))));

describe('the gateway as a load balancer', { concurrency: 4 }, () => {
  contract('gateway', ownGateway);

  story('its list follows the spec, and a service that has left is removed', async (host) => {
    await host.start();
    host.change({ nodes: 'bc' });
    await host.untilStates('b:ready c:ready');
    host.change({ name: 'talk', nodes: 'a' });
    await host.untilStates('a:ready', 'talk');
    await eventually(async () => assert.ok((await host.site.identity()).not_found));
  });

  story('a standby starts out of traffic, and takes the place of a dead node', async (host) => {
    host.write({ nodes: 'abc', standby: 'c' });
    await host.site.start();
    await host.startFettled();
    await host.untilStates('a:ready b:ready c:maint');
    await host.untilHealthy();
    host.site.servers.a.die();
    await host.untilStates('a:maint b:ready c:ready');
  });

  story('a gateway that has lost its file gets the list, the states and the proof again', async (host) => {
    await host.start();
    await host.untilProofEnds();
    await host.untilHealthy();
    await host.fettle('isolate', 'a');
    await host.scene.processes.kill('gateway').exit;
    fs.rmSync(host.site.stateFile);
    await host.site.start();
    await host.untilStates('a:maint b:ready');
    assert.notDeepStrictEqual((await host.config()).proven, {});
    await host.fettle('restore', 'a');
    await host.untilStates('a:ready b:ready');
  });

  story('a new fettled keeps the proof, and another model voids it', async (host) => {
    await host.start();
    await host.untilProofEnds();
    await host.untilDoctorSays(/continues cut streams\. It is proven for chat/);
    await host.scene.processes.kill('fettled').exit;
    const { proven } = await host.config();
    for (const server of Object.values(host.site.servers)) server.die(); // so that no proof can be made
    await host.startFettled();
    await host.untilDoctorSays(/continues cut streams/);
    assert.deepStrictEqual((await host.config()).proven, proven);
    host.change({ more: { model: 'another' } });
    await eventually(async () => assert.deepStrictEqual((await host.config()).proven, {}));
  });

  story('at a server with one slot, the proof and the canary take turns', async (host) => {
    const { a } = host.site.servers;
    const recite = a.script;
    const posts = { running: 0, most: 0 };
    a.script = async (call) => {
      if (call.request.url === '/props') return call.respond(200, { total_slots: 1 });
      if (call.request.url === '/v1/models') return call.respond(200, { data: [{ id: MODEL, owned_by: 'llamacpp' }] });
      if (call.request.method !== 'POST') return recite(call);
      if (!/chat|completions/.test(call.request.url)) return call.respond(404);
      posts.running += 1;
      posts.most = Math.max(posts.most, posts.running);
      await host.scene.bus.pass(SLOT_MS);
      posts.running -= 1;
      return recite(call);
    };
    host.write({ nodes: 'a', more: { probes: [{ name: 'canary', kind: 'inference', interval: '300ms', timeout: '2m' }] } });
    await host.site.start();
    await host.startFettled();
    await host.untilProofEnds();
    assert.strictEqual(posts.most, 1);
  });

  story('a fettled without a spec removes nothing', async (host) => {
    await host.site.start();
    await host.site.configure();
    fs.writeFileSync(host.files.member, fs.readFileSync(host.files.member, 'utf8').replace(/^spec: .*\n/m, ''));
    await host.startFettled();
    await host.scene.bus.pass(QUIET_MS);
    await host.untilStates('a:ready b:ready c:ready');
  });

  story('`fettled --check` passes, and changes nothing', async (host) => {
    await host.site.start();
    await host.site.configure({ name: 'other' });
    const before = fs.readFileSync(host.site.stateFile, 'utf8');
    await runToEnd(FETTLED, ['--config', host.files.member, '--check'], WAIT_MS);
    assert.strictEqual(fs.readFileSync(host.site.stateFile, 'utf8'), before);
    assert.ok((await sendLine(host.site.socket, '{"survey":{"service":"chat"}}')).not_found);
  });

  story('doctor names a gateway that does not run or cannot listen, and then sees its requests', async (host) => {
    const squatter = net.createServer().listen(host.site.port, '127.0.0.1');
    host.scene.atEnd(() => squatter.close());
    await host.startFettled();
    await host.untilDoctorSays(/the gateway is down: .* systemctl enable --now fettle-gateway/);
    await host.site.start();
    await host.untilDoctorSays(/the gateway cannot listen on 127\.0\.0\.1:\d+: .*Free that address/);
    squatter.close();
    await host.untilDoctorSays(/arrived in the request log/, '--through', `http://127.0.0.1:${host.site.port}`);
  });

  story('a listener that `allow` does not list is not opened', async (host) => {
    host.write({ more: { traffic: { kind: 'gateway', listen: host.site.port, host: 'gpu1' } } });
    const text = fs.readFileSync(host.files.member, 'utf8');
    fs.writeFileSync(host.files.member, `name: gpu1\n${text.replace('"127.0.0.1:*"', '1')}`);
    await host.site.start();
    await host.startFettled();
    await host.untilDoctorSays(/allow\.gateway/);
    assert.ok((await host.site.identity()).not_found);
  });
});
