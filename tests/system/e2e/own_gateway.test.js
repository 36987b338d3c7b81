// The kind `gateway`: the contract of all load balancers, and what fettled does beyond it.
'use strict';

const assert = require('node:assert');
const fs = require('node:fs');
const http = require('node:http');
const net = require('node:net');
const path = require('node:path');
const { pipeline } = require('node:stream');
const { describe, it } = require('node:test');
const { contract } = require('../../balancers/contract.js');
const { ownGateway } = require('../../balancers/kinds.js');
const { MODEL } = require('../../support/js/api.js');
const { eventually } = require('../../support/js/eventually.js');
const { GatewayHost } = require('../../support/js/gateway_host.js');
const { sendLine } = require('../../support/js/gateway_site.js');
const { untilLogged } = require('../../support/js/light.js');
const { runToEnd } = require('../../support/js/processes.js');
const { RecitingEngine } = require('../../support/js/reciting_engine.js');
const { Scene, freePort } = require('../../support/js/scene.js');
const { WAIT_MS } = require('../../support/js/scripted_server.js');
const { FETTLED } = require('../../support/js/standalone.js');

/** How long something that must not happen is given to happen. */
const QUIET_MS = 1500;
/** How long a request holds a server's only slot. */
const SLOT_MS = 40;
const TRUE = fs.realpathSync('/bin/true');

/** As much of Docker's API as discovery needs. */
class Runtime {
  /** @param {Scene} scene */
  constructor(scene) {
    this.socket = path.join(scene.folder, 'docker.sock');
    this.containers = [];
    this.listeners = [];
    const server = http.createServer(({ url }, response) => {
      if (url.includes('/containers/json')) {
        response.end(JSON.stringify(this.containers));
      } else if (url.includes('/events?filters')) {
        response.flushHeaders();
        this.listeners.push(response);
      } else {
        response.writeHead(404).end('{"message": "no such container"}');
      }
    }).listen(this.socket);
    scene.atEnd(() => server.close().closeAllConnections());
  }

  /** The replicas of llm/chat from now on. @param {Record<number, string>} addresses by their number */
  show(addresses) {
    this.containers = Object.entries(addresses).map(([number, IPAddress]) => ({
      Id: number.repeat(64), State: 'running', Created: 1, Names: [`/llm-chat-${number}`],
      Labels: { 'com.docker.compose.project': 'llm', 'com.docker.compose.service': 'chat', 'com.docker.compose.container-number': number },
      NetworkSettings: { Networks: { llm: { IPAddress, IPPrefixLen: 8 } } },
    }));
    const event = { Type: 'container', Action: 'start', Actor: { ID: this.containers.at(-1).Id }, time: Math.floor(Date.now() / 1000) };
    for (const response of this.listeners) response.write(`${JSON.stringify(event)}\n`);
  }
}

/** @param {string} title @param {(host: GatewayHost) => Promise<void>} body */
const story = (title, body) =>
  it(title, { timeout: 5 * WAIT_MS }, () => Scene.play(async (scene) => body(await GatewayHost.prepare(scene))));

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

  story('the gateway and the proof reach nodes by TLS', async (host) => {
    const [key, cert] = ['node.key', 'node.pem'].map((name) => path.join(host.scene.folder, name));
    await runToEnd('openssl', ['req', '-x509', '-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256', '-nodes', '-days', '2',
      '-subj', '/CN=node', '-addext', 'subjectAltName=DNS:node.test', '-keyout', key, '-out', cert]);
    new RecitingEngine(await host.site.addServer('t', { key: fs.readFileSync(key), cert: fs.readFileSync(cert) }));
    host.write({ nodes: 't', more: { tls: { ca: cert, server_name: 'node.test' } } });
    await host.site.start();
    await host.startFettled();
    await host.untilProofEnds();
    await host.site.chat({ max_tokens: 3 }).sees('"finish_reason":"length"');
  });

  story('a rollout makes a node another version, which gets a proof of its own', async (host) => {
    const change = { action: 'exec.run', on: 'gpu1', input: { command: [TRUE] } };
    const rollout = { name: 'v2', service: 'chat', restart: false, change };
    host.scene.write('conf.d/rollout.yaml', JSON.stringify({ version: 1, rollouts: [{ ...rollout, verify: { for: '10m' } }] }));
    host.editKeys((text) => `name: gpu1\n${text.replace('allow: {', `allow: {exec: [${TRUE}], `)}`);
    await host.start();
    await host.untilProofEnds();
    await host.untilHealthy();
    await host.fettle('rollout', 'start', 'v2', '--force', '--no-wait');
    await untilLogged(host.fettled, /(gateway\.proof .*streams continue[^]*){2}/, WAIT_MS);
    await eventually(async () => {
      const { servers, proven } = await host.config();
      assert.notStrictEqual(servers[0].version, servers[1].version);
      assert.notDeepStrictEqual(proven, {});
    });
  });

  story('a replica of Compose joins after its first good canary, and leaves with its container', async (host) => {
    const { scene, site } = host;
    const port = await freePort();
    const runtime = new Runtime(scene);
    const replicas = {};
    // Both replicas have the same port, each at an address of its own.
    for (const [name, ip] of [['a', '127.0.0.2'], ['b', '127.0.0.3']]) {
      replicas[name] = net.createServer((client) => {
        const engine = net.connect(site.servers[name].port, '127.0.0.1');
        pipeline(client, engine, client, () => {});
      }).listen(port, ip);
      scene.atEnd(() => replicas[name].close());
    }
    const addresses = async () => (await host.config()).servers.map((one) => `${one.name.split(':')[0]}@${one.host}`).join(' ');
    host.editKeys((text) => `name: gpu1\ncontainer_socket: ${runtime.socket}\n${text.replace('allow: {', 'allow: {containers: [llm/chat], ')}`);
    host.write({ more: { nodes: undefined, discover: { compose: 'llm/chat', port, host: 'gpu1' } } });
    runtime.show({ 1: '127.0.0.2' });
    await site.start();
    await host.startFettled();
    await host.untilProofEnds();

    const recite = site.servers.b.script;
    const canaries = [];
    site.servers.b.script = (call) => (call.request.method === 'POST' ? canaries.push(call) : recite(call));
    runtime.show({ 1: '127.0.0.2', 2: '127.0.0.3' });
    await eventually(async () => assert.strictEqual(await addresses(), 'llm-chat-1@127.0.0.2 llm-chat-2@'));
    await eventually(() => assert.ok(canaries.length > 0));
    assert.strictEqual(await addresses(), 'llm-chat-1@127.0.0.2 llm-chat-2@');
    site.servers.b.script = recite;
    for (const call of canaries) recite(call);
    await eventually(async () => assert.strictEqual(await addresses(), 'llm-chat-1@127.0.0.2 llm-chat-2@127.0.0.3'));
    runtime.show({ 2: '127.0.0.3' });
    await eventually(async () => assert.match(await addresses(), /^(llm-chat-1@ )?llm-chat-2@127\.0\.0\.3$/));
  });

  story('suspicions are renewed, and none is sent in observe mode', async (host) => {
    const all = host.tapOrders();
    host.write({ more: { mode: 'observe' } });
    await host.start();
    await host.untilProofEnds();
    assert.deepStrictEqual(all('suspicions'), []);
    host.change({});
    const calm = { service: 'chat', hanging: [], dead: [], slow: [], failing: [], full: [], batching: ['a', 'b'], recovering: true,
      repair_takes_us: 0, loaded: {}, avoided: [], spare: [] };
    await eventually(() => assert.deepStrictEqual(all('suspicions').slice(-2), [calm, calm]));
  });

  story('the gateway learns how long a repair may take, and that the operator wrote `wait`', async (host) => {
    const all = host.tapOrders();
    await host.start();
    await host.untilHealthy();
    for (const server of Object.values(host.site.servers)) server.die();
    await eventually(() => assert.strictEqual(all('suspicions').at(-1).repair_takes_us, 15 * 60e6));
    assert.strictEqual((await host.config()).wait_is_fixed, false);
    host.change({ more: { traffic: { kind: 'gateway', listen: host.site.port, wait: '2m' } } });
    await eventually(async () => assert.strictEqual((await host.config()).wait_is_fixed, true));
  });

  story('a fettled without a spec removes nothing', async (host) => {
    await host.site.start();
    await host.site.configure();
    host.editKeys((text) => text.replace(/^spec: .*\n/m, ''));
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
    host.editKeys((text) => `name: gpu1\n${text.replace('"127.0.0.1:*"', '1')}`);
    await host.site.start();
    await host.startFettled();
    await host.untilDoctorSays(/allow\.gateway/);
    assert.ok((await host.site.identity()).not_found);
  });
});
