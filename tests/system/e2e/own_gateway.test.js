// The kind `gateway`: the contract of all load balancers, and what fettled does beyond it.
'use strict';

const assert = require('node:assert');
const fs = require('node:fs');
const http = require('node:http');
const net = require('node:net');
const path = require('node:path');
const { pipeline } = require('node:stream');
const { describe } = require('node:test');
const { contract } = require('../../balancers/contract.js');
const { ownGateway } = require('../../balancers/kinds.js');
const { BALANCER } = require('../../support/js/balancers.js');
const { Engine } = require('../../support/js/engine/engine.js');
const { HELD_AT, HELD_TOKENS, MODEL } = require('../../support/js/engine/model.js');
const { eventually } = require('../../support/js/eventually.js');
const { change, configure, start, story } = require('../../support/js/gateway_story.js');
const { runToEnd, untilLogged } = require('../../support/js/processes.js');
const { FETTLED, freePort } = require('../../support/js/scene.js');
const { WAIT_MS } = require('../../support/js/scripted_server.js');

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

describe('the gateway as a load balancer', { concurrency: 4 }, () => {
  contract('gateway', ownGateway);

  story('its list follows the spec, and a service that has left is removed', async (site, gateway) => {
    await start(site);
    change(site, { nodes: ['b', 'c'] });
    await gateway.untilStates('b:ready c:ready');
    change(site, { service: { name: 'talk' }, nodes: ['a'] });
    await gateway.untilStates('a:ready', 'talk');
    await eventually(async () => assert.ok((await gateway.survey()).not_found));
  });

  story('a standby starts out of traffic, and takes the place of a dead node', async (site, gateway) => {
    await start(site, { nodes: ['a', 'b', 'c'], nodeKeys: ({ name }) => ({ role: name === 'c' ? 'standby' : 'active' }) });
    await gateway.untilStates('a:ready b:ready c:maint');
    await site.untilHealthy();
    site.node('a').stop();
    await gateway.untilStates('a:maint b:ready c:ready');
  });

  story('a gateway that has lost its file gets the list, the states and the proof again', async (site, gateway) => {
    await start(site);
    await gateway.untilProofEnds();
    await site.untilHealthy();
    await site.fettle('isolate', 'a');
    await site.kill(BALANCER);
    fs.rmSync(gateway.file);
    await gateway.start();
    await gateway.untilStates('a:maint b:ready');
    assert.notDeepStrictEqual((await gateway.service()).proven, {});
    await site.fettle('restore', 'a');
    await gateway.untilStates('a:ready b:ready');
  });

  story('a new fettled keeps the proof, and another model voids it', async (site, gateway) => {
    await start(site);
    await gateway.untilProofEnds();
    await site.untilDoctorSays(/continues cut streams\. It is proven for chat/);
    await site.kill('fettled');
    const { proven } = await gateway.service();
    for (const server of site.nodes) server.stop(); // so that no proof can be made
    await site.startFettle();
    await site.untilDoctorSays(/continues cut streams/);
    assert.deepStrictEqual((await gateway.service()).proven, proven);
    change(site, { service: { model: 'another' } });
    await eventually(async () => assert.deepStrictEqual((await gateway.service()).proven, {}));
  });

  story('at a server with one slot, the proof and the canary take turns', async (site, gateway) => {
    const [a] = site.nodes;
    const recite = a.script;
    const posts = { running: 0, most: 0 };
    a.script = async (call) => {
      if (call.request.url === '/props') return call.respond(200, { total_slots: 1 });
      if (call.request.url === '/v1/models') return call.respond(200, { data: [{ id: MODEL, owned_by: 'llamacpp' }] });
      if (call.request.method !== 'POST') return recite(call);
      if (!/chat|completions/.test(call.request.url)) return call.respond(404);
      posts.running += 1;
      posts.most = Math.max(posts.most, posts.running);
      await site.scene.bus.pass(SLOT_MS);
      posts.running -= 1;
      return recite(call);
    };
    await start(site, { nodes: ['a'], service: { probes: [{ name: 'canary', kind: 'inference', interval: '300ms', timeout: '2m' }] } });
    await gateway.untilProofEnds();
    assert.strictEqual(posts.most, 1);
  });

  story('the gateway and the proof reach nodes by TLS', async (site, gateway) => {
    const [key, cert] = ['node.key', 'node.pem'].map((name) => path.join(site.scene.folder, name));
    await runToEnd('openssl', ['req', '-x509', '-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256', '-nodes', '-days', '2',
      '-subj', '/CN=node', '-addext', 'subjectAltName=DNS:node.test', '-keyout', key, '-out', cert]);
    const node = new Engine({ name: 't', recites: true, tls: { key: fs.readFileSync(key), cert: fs.readFileSync(cert) } });
    await node.start(await freePort());
    site.scene.atEnd(() => node.stop());
    site.nodes.push({ name: 't', address: `127.0.0.1:${node.port}` });
    await start(site, { nodes: ['t'], service: { tls: { ca: cert, server_name: 'node.test' } } });
    await gateway.untilProofEnds();
    assert.strictEqual((await site.users({ tokens: HELD_TOKENS, text: HELD_AT, finish: 'length' }).send().done).said, '');
  });

  story('a rollout makes a node another version, which gets a proof of its own', async (site, gateway) => {
    const change = { action: 'exec.run', on: 'gpu1', input: { command: [TRUE] } };
    const rollout = { name: 'v2', service: 'chat', restart: false, change };
    site.scene.write('conf.d/rollout.yaml', JSON.stringify({ version: 1, rollouts: [{ ...rollout, verify: { for: '10m' } }] }));
    site.edit(site.files.member, (text) => `name: gpu1\n${text.replace('allow: {', `allow: {exec: [${TRUE}], `)}`);
    await start(site);
    await gateway.untilProofEnds();
    await site.untilHealthy();
    await site.fettle('rollout', 'start', 'v2', '--force', '--no-wait');
    await untilLogged(site.fettled, /(gateway\.proof .*streams continue[^]*){2}/, WAIT_MS);
    await eventually(async () => {
      const { servers, proven } = await gateway.service();
      assert.notStrictEqual(servers[0].version, servers[1].version);
      assert.notDeepStrictEqual(proven, {});
    });
  });

  story('a replica of Compose joins after its first good canary, and leaves with its container', async (site, gateway) => {
    const { scene } = site;
    const port = await freePort();
    const runtime = new Runtime(scene);
    const replicas = {};
    // Both replicas have the same port, each at an address of its own.
    for (const [name, ip] of [['a', '127.0.0.2'], ['b', '127.0.0.3']]) {
      replicas[name] = net.createServer((client) => {
        const engine = net.connect(site.node(name).port, '127.0.0.1');
        pipeline(client, engine, client, () => {});
      }).listen(port, ip);
      scene.atEnd(() => replicas[name].close());
    }
    const addresses = async () => (await gateway.service()).servers.map((one) => `${one.name.split(':')[0]}@${one.host}`).join(' ');
    site.edit(site.files.member, (text) => `name: gpu1\ncontainer_socket: ${runtime.socket}\n${text.replace('allow: {', 'allow: {containers: [llm/chat], ')}`);
    runtime.show({ 1: '127.0.0.2' });
    await start(site, { nodes: [], service: { nodes: undefined, discover: { compose: 'llm/chat', port, host: 'gpu1' } } });
    await gateway.untilProofEnds();

    const recite = site.node('b').script;
    const canaries = [];
    site.node('b').script = (call) => (call.request.method === 'POST' ? canaries.push(call) : recite(call));
    runtime.show({ 1: '127.0.0.2', 2: '127.0.0.3' });
    await eventually(async () => assert.strictEqual(await addresses(), 'llm-chat-1@127.0.0.2 llm-chat-2@'));
    await eventually(() => assert.ok(canaries.length > 0));
    assert.strictEqual(await addresses(), 'llm-chat-1@127.0.0.2 llm-chat-2@');
    site.node('b').script = recite;
    for (const call of canaries) recite(call);
    await eventually(async () => assert.strictEqual(await addresses(), 'llm-chat-1@127.0.0.2 llm-chat-2@127.0.0.3'));
    runtime.show({ 2: '127.0.0.3' });
    await eventually(async () => assert.match(await addresses(), /^(llm-chat-1@ )?llm-chat-2@127\.0\.0\.3$/));
  });

  story('suspicions are renewed, and none is sent in observe mode', async (site, gateway) => {
    const all = gateway.tapOrders();
    await start(site, { service: { mode: 'observe' } });
    await gateway.untilProofEnds();
    assert.deepStrictEqual(all('suspicions'), []);
    change(site, {});
    const calm = { service: 'chat', hanging: [], dead: [], dropped: [], slow: [], failing: [], full: [], batching: ['a', 'b'], recovering: true,
      repair_takes_us: 0, loaded: {}, avoided: [], spare: [], starting: [], asleep: [], preparing: [], stopped: false };
    await eventually(() => assert.deepStrictEqual(all('suspicions').slice(-2), [calm, calm]));
  });

  story('the gateway learns how long a repair may take, and that the operator wrote `wait`', async (site, gateway) => {
    const all = gateway.tapOrders();
    await start(site);
    await site.untilHealthy();
    for (const server of site.nodes) server.stop();
    await eventually(() => assert.strictEqual(all('suspicions').at(-1).repair_takes_us, 15 * 60e6));
    assert.strictEqual((await gateway.service()).wait_is_fixed, false);
    change(site, { traffic: { wait: '2m' } });
    await eventually(async () => assert.strictEqual((await gateway.service()).wait_is_fixed, true));
  });

  story('a fettled without a spec removes nothing', async (site, gateway) => {
    await gateway.start();
    await configure(site);
    site.edit(site.files.member, (text) => text.replace(/^spec: .*\n/m, ''));
    await site.startFettle();
    await site.scene.bus.pass(QUIET_MS);
    await gateway.untilStates('a:ready b:ready c:ready');
  });

  story('`fettled --check` passes, and changes nothing', async (site, gateway) => {
    await gateway.start();
    await configure(site, 'other');
    const before = fs.readFileSync(gateway.file, 'utf8');
    await runToEnd(FETTLED, ['--config', site.files.member, '--check'], WAIT_MS);
    assert.strictEqual(fs.readFileSync(gateway.file, 'utf8'), before);
    assert.ok((await gateway.survey()).not_found);
  });

  story('doctor names a gateway that does not run or cannot listen, and then sees its requests', async (site, gateway) => {
    const squatter = net.createServer().listen(site.port, '127.0.0.1');
    site.scene.atEnd(() => squatter.close());
    await site.startFettle();
    await site.untilDoctorSays(/the gateway is down: .* systemctl enable --now fettle-gateway/);
    await gateway.start();
    await site.untilDoctorSays(/the gateway cannot listen on 127\.0\.0\.1:\d+: .*Free that address/);
    squatter.close();
    await site.untilDoctorSays(/arrived in the request log/, '--through', `http://127.0.0.1:${site.port}`);
  });

  story('a listener that `allow` does not list is not opened', async (site, gateway) => {
    site.writeSpec({ traffic: { host: 'gpu1' } });
    site.edit(site.files.member, (text) => `name: gpu1\n${text.replace(`"127.0.0.1:${site.port}"`, '1')}`);
    await gateway.start();
    await site.startFettle();
    await site.untilDoctorSays(/allow\.gateway/);
    assert.ok((await gateway.survey()).not_found);
  });
});
