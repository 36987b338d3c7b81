// The example etc/keepalived/ with Debian's keepalived: two gateways serve one address, and either may die.
// Then three voters are rebooted in turn under `fettle maintain --host`.
// Each host is a network namespace with its own /etc, /run and /var/lib, so the files keep their paths and
// addresses. There is no systemd, and a killed gateway stays dead until the test starts it.
'use strict';

const assert = require('node:assert');
const { execFile } = require('node:child_process');
const fs = require('node:fs');
const path = require('node:path');
const { test } = require('node:test');
const { setTimeout: sleep } = require('node:timers/promises');
const { streamText } = require('../../support/js/client.js');
const { DONE, engineCommand } = require('../../support/js/engine/engine.js');
const { HELD_AT, HOLD, MODEL, TEXT } = require('../../support/js/engine/model.js');
const { eventually } = require('../../support/js/eventually.js');
const { runToEnd } = require('../../support/js/processes.js');
const { BIN, FETTLE, FETTLED, ROOT, Scene } = require('../../support/js/scene.js');

const EXAMPLE = path.join(ROOT, 'etc/keepalived');
const KEEPALIVED = path.join(ROOT, 'build/unpacked/keepalived/usr/sbin/keepalived');
const NETNS = path.join(ROOT, 'tests/support/netns.sh');

const VIRTUAL = '10.0.0.100';
const HOSTS = { gpu1: '10.0.0.11', gpu2: '10.0.0.12', gpu3: '10.0.0.13', client: '10.0.0.50' };
const NODE_ON = { gpu1: 'chat-a', gpu2: 'chat-b', gpu3: 'chat-c' };
const WARN_AFTER_S = 5;
const COMMAND_WITHIN_MS = 150000;
const RECEIVER = `require('node:http').createServer((request, response) => {
  request.on('data', (bytes) => process.stdout.write(bytes)).on('end', () => response.end());
}).listen(9099)`;
const REQUESTS = 20;
/** More than a check needs to fail, and a backup to take over. */
const ADVERTISEMENTS = 6;
const ENTER = `mount -t overlay -o "lowerdir=$0/etc:/etc" overlay /etc
  mount --bind "$0/run" /run
  mount --bind "$0/lib" /var/lib
  TMPDIR=/run exec "$@"`;

const skip = (process.getuid() !== 0 && 'needs root: it makes network namespaces') ||
  (!fs.existsSync(KEEPALIVED) && 'keepalived is not unpacked: run ./dev deps');

const example = (name) => fs.readFileSync(path.join(EXAMPLE, name), 'utf8');
const numberOf = (host) => String(Object.keys(HOSTS).indexOf(host) + 1);

class Network {
  /**
   * @param {Scene} scene
   * @param {string[]} doors the hosts with a node and a gateway: two as in the example, or three voters
   */
  constructor(scene, doors) {
    this.scene = scene;
    this.doors = doors;
    this.network = `fettle${process.pid}`;
    this.questions = 0;
  }

  /** Returns when gpu1 holds the address, and the others stand by. */
  async start() {
    await this.#connectHosts();
    await (this.doors.length === 2 ? this.#installExample() : this.#installVoters());
    for (const host of this.doors) this.scene.write(`${host}/etc/keepalived/keepalived.conf`, example('keepalived.conf'));
    for (const host of this.doors) this.startNode(host);
    for (const host of this.doors) {
      await eventually(() => this.run(host, 'curl', '--silent', '--fail', '--noproxy', '*', `http://${HOSTS[host]}:8000/health`));
    }
    for (const host of this.doors) this.startGateway(host);
    for (const host of this.doors) this.startFettled(host);
    await eventually(async () => assert.strictEqual((await this.status()).services[0].verdict, 'healthy'));
    for (const host of this.doors) {
      await this.run(host, KEEPALIVED, '--config-test');
      this.startKeepalived(host);
      await this.untilHolder('gpu1');
    }
    for (const host of this.doors.slice(1)) await this.untilState(host, 'BACKUP');
  }

  async #connectHosts() {
    this.scene.atEnd(() => runToEnd(NETNS, ['down', this.network]));
    await runToEnd(NETNS, ['up', this.network, String(Object.keys(HOSTS).length)]);
    for (const [host, address] of Object.entries(HOSTS)) {
      for (const folder of ['etc', 'run/fettle', 'run/fettle-gateway', 'lib/fettle', 'lib/fettle-gateway']) {
        fs.mkdirSync(path.join(this.scene.folder, host, folder), { recursive: true });
      }
      await this.run(host, 'sh', '-ec', `ip address flush dev eth0; ip address add ${address}/24 dev eth0`);
    }
  }

  async #installExample() {
    const { scene } = this;
    const tls = path.join(scene.folder, 'tls');
    await runToEnd(FETTLE, ['init', 'tls', '--cluster', 'llm-prod', '--member', 'gpu1', '--agent', 'gpu2', '--out', tls]);
    scene.write('gpu1/etc/fettle/fettled.yaml', example('fettled.yaml'));
    scene.write('gpu1/etc/fettle/conf.d/chat.yaml', example('chat.yaml'));
    scene.write('gpu2/etc/fettle/fettled.yaml', example('fettled.yaml')
      .replace(/^(name|tls):.*/gm, (line) => line.replaceAll('gpu1', 'gpu2'))
      .replace('role: voter', 'role: agent').replace(/^(listen|spec):.*/gm, ''));
    for (const host of this.doors) fs.cpSync(tls, path.join(scene.folder, host, 'etc/fettle/tls'), { recursive: true });
  }

  /** The example with a third host, and a receiver on the client's. */
  async #installVoters() {
    const { scene, doors } = this;
    const tls = path.join(scene.folder, 'tls');
    await runToEnd(FETTLE, ['init', 'tls', '--cluster', 'llm-prod', ...doors.flatMap((host) => ['--member', host]), '--out', tls]);
    const members = doors.map((host) => `    - {name: ${host}, address: ${HOSTS[host]}:7701}`).join('\n');
    const spec = example('chat.yaml')
      .replace('    traffic:', `      - {name: chat-c, address: ${HOSTS.gpu3}:8000, host: gpu3}\n$&\n      drain_timeout: 40s`)
      .replace('[gpu1, gpu2]', `[${doors}]`) +
      `receivers: [{name: oncall, kind: webhook, url: "http://${HOSTS.client}:9099/"}]
route: {receiver: oncall, warn_after: ${WARN_AFTER_S}s, group_wait: 1s}\n`;
    for (const host of doors) {
      scene.write(`${host}/etc/fettle/fettled.yaml`, example('fettled.yaml')
        .replace(/^(name|tls|listen):.*/gm, (line) => line.replaceAll('gpu1', host).replace(HOSTS.gpu1, HOSTS[host]))
        .replace(/^ +- \{name.*/m, members));
      scene.write(`${host}/etc/fettle/conf.d/chat.yaml`, spec);
      fs.cpSync(tls, path.join(scene.folder, host, 'etc/fettle/tls'), { recursive: true });
    }
    this.launch('client', 'receiver', process.execPath, '--eval', RECEIVER);
  }

  /** The arguments of `ip` that run a command on a host. */
  #on(host, command) {
    const folder = path.join(this.scene.folder, host);
    return ['netns', 'exec', `${this.network}-${numberOf(host)}`, 'unshare', '--mount', 'sh', '-ec', ENTER, folder, ...command];
  }

  run(host, ...command) {
    return runToEnd('ip', this.#on(host, command), COMMAND_WITHIN_MS);
  }

  launch(host, name, ...command) {
    this.scene.processes.start(name, 'ip', this.#on(host, command));
  }

  startNode(host) {
    const tokenMs = this.doors.length === 2 ? 0 : 20; // so that the load has running requests
    this.launch(host, NODE_ON[host], ...engineCommand({ name: NODE_ON[host], host: HOSTS[host], port: 8000, recites: true, tokenMs }));
  }

  startKeepalived(host) {
    this.launch(host, `keepalived-${host}`, KEEPALIVED, '--dont-fork', '--log-console', '--no-syslog');
  }

  /** Its link goes first, so no peer and no client is told. */
  async powerOff(host) {
    await this.link('cut', host);
    await this.scene.processes.kill(`keepalived-${host}`, 'SIGTERM').exit; // it takes its address and its child along
    for (const name of [`fettled-${host}`, `gateway-${host}`, NODE_ON[host]]) await this.kill(name);
  }

  async boot(host) {
    await this.link('heal', host);
    this.startGateway(host);
    this.startFettled(host);
    this.startKeepalived(host);
  }

  /** All that the receiver has got. */
  alerts() {
    return fs.readFileSync(this.scene.processes.started.get('receiver').log, 'utf8');
  }

  async status(host = 'gpu1') {
    return JSON.parse(await this.run(host, FETTLE, 'status', '--output', 'json'));
  }

  startGateway(host) {
    this.launch(host, `gateway-${host}`, path.join(BIN, 'fettle-gateway'));
  }

  startFettled(host) {
    this.launch(host, `fettled-${host}`, FETTLED);
  }

  kill(name) {
    return this.scene.processes.kill(name).exit;
  }

  /** @param {'cut' | 'heal'} verb */
  link(verb, host) {
    return runToEnd(NETNS, [verb, this.network, numberOf(host)]);
  }

  fettle(...args) {
    return this.run('gpu1', FETTLE, ...args);
  }

  async holders() {
    const shown = await Promise.all(this.doors.map((host) => this.run(host, 'ip', 'address', 'show', 'to', VIRTUAL)));
    return this.doors.filter((_, i) => shown[i] !== '');
  }

  untilHolder(...hosts) {
    return eventually(async () => assert.deepStrictEqual(await this.holders(), hosts));
  }

  /** What the pattern's group matches in the log of a host's keepalived, the oldest first. */
  logged(host, pattern) {
    const log = fs.readFileSync(this.scene.processes.started.get(`keepalived-${host}`).log, 'utf8');
    return [...log.matchAll(pattern)].map(([, found]) => found);
  }

  states(host) {
    return this.logged(host, /Entering (\w+) STATE/g);
  }

  untilState(host, state) {
    return eventually(() => assert.strictEqual(this.states(host).at(-1), state));
  }

  untilPriority(host, priority) {
    const last = () => this.logged(host, /effective priority from \d+ to (\d+)/g).at(-1) ?? '100';
    return eventually(() => assert.strictEqual(Number(last()), priority));
  }

  /** Returns when the backup has received several more advertisements from the holder of the address. */
  async untilAdvertised(backup) {
    const file = path.join(this.scene.folder, backup, 'run/keepalived.stats');
    const received = () => {
      this.scene.processes.signal(`keepalived-${backup}`, 'SIGUSR2'); // it writes the file anew
      return Number(/Advertisements:\s+Received: (\d+)/.exec(fs.readFileSync(file, 'utf8'))[1]);
    };
    fs.rmSync(file, { force: true });
    const before = await eventually(received);
    await eventually(() => assert.ok(received() >= before + ADVERTISEMENTS));
  }

  /** `cause` makes neither keepalived change its state. */
  async assertNoMove(backup, cause) {
    const before = this.doors.map((host) => this.states(host));
    await cause();
    await this.untilAdvertised(backup);
    assert.deepStrictEqual(this.doors.map((host) => this.states(host)), before);
  }

  /** A streamed chat from the client's host. `exit` is curl's exit code, once it has ended. */
  chat(content, address = VIRTUAL, probing = ['--keepalive-time', '1']) {
    const json = JSON.stringify({ model: MODEL, messages: [{ role: 'user', content }], stream: true });
    // Only a packet from the client shows it that another host has the address now, hence the keep-alive.
    const options = ['--silent', '--fail', '--no-buffer', '--noproxy', '*', '--connect-timeout', '20', ...probing];
    const curl = execFile('ip', this.#on('client', ['curl', ...options, '--json', json, `http://${address}:8080/v1/chat/completions`]));
    this.scene.atEnd(() => curl.kill());
    const stream = { body: '', exit: undefined };
    curl.stdout.on('data', (text) => (stream.body += text));
    stream.ended = new Promise((resolve) => curl.on('close', (code) => resolve((stream.exit = code))));
    return stream;
  }

  /** A stream that waits in the middle of its answer. */
  async heldStream(probing = undefined) {
    const stream = this.chat(HOLD, VIRTUAL, probing);
    await eventually(() => assert.strictEqual(streamText(stream.body), HELD_AT));
    return stream;
  }

  /** The nodes that answer a number of new conversations, each of which must succeed. */
  async servingNodes(address = VIRTUAL) {
    const nodes = new Set();
    for (let i = 0; i < REQUESTS; i += 1) {
      const stream = this.chat(`Question ${(this.questions += 1)}`, address);
      await stream.ended;
      assertWhole(stream);
      nodes.add(/"id":"chatcmpl-(chat-\w)-/.exec(stream.body)[1]);
    }
    return [...nodes].sort();
  }

  untilServing(nodes, address = VIRTUAL) {
    return eventually(async () => assert.deepStrictEqual(await this.servingNodes(address), nodes));
  }

  /** The status of a gateway's health path. */
  async health(url = `http://${VIRTUAL}:8080/health`) {
    const options = ['--silent', '--noproxy', '*', '--max-time', '5', '--output', '/dev/null', '--write-out', '%{http_code}'];
    return Number(await this.run('client', 'curl', ...options, url));
  }

  untilHealth(status) {
    return eventually(async () => assert.strictEqual(await this.health(), status));
  }
}

function assertWhole({ exit, body }) {
  assert.deepStrictEqual([exit, streamText(body), body.endsWith(DONE)], [0, TEXT, true]);
}

/** The client gets an error, and no end that would make the answer look complete. */
async function assertLost(stream) {
  await eventually(() => assert.notStrictEqual(stream.exit, undefined));
  assert.notStrictEqual(stream.exit, 0);
  assert.deepStrictEqual([streamText(stream.body), stream.body.includes(DONE)], [HELD_AT, false]);
}

/** Each begins where the one before has ended. @type {Record<string, (site: Network) => Promise<void>>} */
const STEPS = {
  async 'both gateways serve both nodes, and one holds the address'(site) {
    for (const address of [VIRTUAL, HOSTS.gpu2]) await site.untilServing(['chat-a', 'chat-b'], address);
  },

  async 'the gateway is killed: its stream is lost, the other host serves, and the isolated node stays out'(site) {
    await site.fettle('isolate', 'chat-a');
    const stream = await site.heldStream();
    await site.kill('gateway-gpu1');
    await assertLost(stream);
    await site.untilHolder('gpu2');
    await site.untilHealth(200);
    assert.deepStrictEqual(await site.servingNodes(), ['chat-b']);
  },

  async 'the gateway returns with the node still out, and the address stays'(site) {
    site.startGateway('gpu1');
    await site.untilState('gpu1', 'BACKUP');
    await site.untilAdvertised('gpu1');
    assert.deepStrictEqual(await site.holders(), ['gpu2']);
    assert.deepStrictEqual(await site.servingNodes(HOSTS.gpu1), ['chat-b']);
  },

  async 'the loss of fettled moves no address'(site) {
    await site.assertNoMove('gpu1', async () => {
      await site.kill('fettled-gpu2');
      await site.untilPriority('gpu2', 50);
    });
    assert.deepStrictEqual(await site.servingNodes(), ['chat-b']);
    site.startFettled('gpu2');
    await site.untilPriority('gpu2', 100);
    await site.fettle('restore', 'chat-a');
    for (const host of site.doors) await site.untilServing(['chat-a', 'chat-b'], HOSTS[host]);
  },

  async "the agent's host is cut off: its stream is lost, and the voter's serves"(site) {
    const stream = await site.heldStream();
    await site.link('cut', 'gpu2');
    await site.untilHolder('gpu1', 'gpu2'); // gpu2 cannot know
    await site.untilHealth(200);
    assert.deepStrictEqual(await site.servingNodes(), ['chat-a']);
    await assertLost(stream);
  },

  // At equal priorities gpu2 would win, because it has the higher address.
  async 'that host returns, and yields the address without harm to a stream'(site) {
    await site.untilPriority('gpu2', 50);
    const stream = await site.heldStream();
    await site.link('heal', 'gpu2');
    await site.untilHolder('gpu1');
    await site.run('gpu1', 'curl', '--silent', '--fail', '--noproxy', '*', `${HOSTS.gpu1}:8000/release`);
    await stream.ended;
    assertWhole(stream);
    for (const host of site.doors) await site.untilServing(['chat-a', 'chat-b'], HOSTS[host]);
  },

  async "the voter's host is cut off: the agent's serves without a leader, until the voter takes the address back"(site) {
    await site.untilPriority('gpu2', 100);
    await site.link('cut', 'gpu1');
    await site.untilHolder('gpu1', 'gpu2');
    await site.untilPriority('gpu2', 50);
    await site.untilHealth(200);
    assert.deepStrictEqual(await site.servingNodes(), ['chat-b']);
    await site.link('heal', 'gpu1');
    await site.untilHolder('gpu1');
    await site.untilHealth(200);
  },

  async 'the address stays while no node is left'(site) {
    await site.assertNoMove('gpu2', async () => {
      for (const node of ['chat-a', 'chat-b']) await site.kill(node);
      site.chat('Anybody there?');
      await site.untilHealth(503);
    });
    assert.deepStrictEqual(await site.holders(), ['gpu1']);
  },
};

/** Such a client does not notice that its address has moved, and gives up only after a minute. */
const PATIENT = ['--no-keepalive', '--max-time', '60'];

/** Users who pause between their requests, and try none again. Returns the function that ends them. */
function startUsers(site) {
  const streams = [];
  let goesOn = true;
  const users = [700, 1100].map(async (pauseMs) => {
    for (let i = 0; goesOn && i < 1000; i += 1) {
      const stream = site.chat(`Question ${(site.questions += 1)}`, VIRTUAL, PATIENT);
      streams.push(stream);
      await stream.ended;
      await sleep(pauseMs);
    }
  });
  const finish = async () => {
    goesOn = false;
    await Promise.all(users);
    return streams;
  };
  site.scene.atEnd(() => (goesOn = false));
  return finish;
}

/** Returns when the cluster has missed the host for longer than a warning waits. */
async function untilLongLost(site, host) {
  const peer = site.doors.find((one) => one !== host);
  await eventually(async () => assert.match((await site.status(peer)).problems.join(), new RegExp(`member ${host} is lost`)));
  await sleep(2 * WARN_AFTER_S * 1000);
}

/** @type {Record<string, (site: Network) => Promise<void>>} */
const PLANNED_STEPS = {
  async 'each host is rebooted under load: no request is lost, and nobody is alerted'(site) {
    const finishUsers = startUsers(site);
    const waiting = new Set(site.doors);
    while (waiting.size > 0) {
      const host = (await site.holders()).find((one) => waiting.has(one)) ?? [...waiting][0];
      const peer = site.doors.find((one) => one !== host);
      waiting.delete(host);
      if ((await site.status()).cluster.leader !== host) await site.fettle('member', 'transfer', host);
      await eventually(async () => assert.strictEqual((await site.status(host)).cluster.leader, host));
      assert.match(await site.run(host, FETTLE, 'maintain', '--host', host), /the work can begin/);
      assert.notStrictEqual((await site.status(host)).cluster.leader, host);
      assert.ok(!(await site.holders()).includes(host));
      const paths = ['fettle/ready', 'health'].map((one) => site.health(`http://${HOSTS[host]}:8080/${one}`));
      assert.deepStrictEqual(await Promise.all(paths), [503, 200]);
      await assert.rejects(site.run(peer, FETTLE, 'maintain', '--host', peer), /would lose its quorum/);

      await site.powerOff(host);
      await untilLongLost(site, host);
      assert.match(await site.run(peer, FETTLE, 'status'), new RegExp(`MAINTENANCE: host ${host} until .*: drained`));
      await site.boot(host);
      await eventually(() => site.run(host, FETTLE, 'restore', '--host', host, '--no-wait'));
      site.startNode(host); // as after a long load
      await site.run(host, FETTLE, 'restore', '--host', host);
      assert.strictEqual((await site.status(host)).services[0].serving, 3);
      await site.untilState(host, 'BACKUP');
    }
    const streams = await finishUsers();
    assert.ok(streams.length >= 30, `only ${streams.length} requests`);
    streams.forEach(assertWhole);
    assert.strictEqual(site.alerts(), '');
    console.log(`${streams.length} requests were served`);
  },

  async 'without an idle moment, a running stream gets an error, and its repeat is served'(site) {
    const [host] = await site.holders();
    const stream = await site.heldStream(PATIENT.slice(0, 1));
    await site.fettle('maintain', '--host', host);
    await assertLost(stream);
    assert.match(stream.body, /"code":"maintenance"/);
    assert.ok(!(await site.holders()).includes(host));
    assert.ok(!(await site.servingNodes()).includes(NODE_ON[host]));
    assert.strictEqual(site.alerts(), '');
  },

  async 'a maintenance that expires while its host is off is alerted'(site) {
    const [{ host }] = (await site.status()).maintained_hosts;
    await site.powerOff(host);
    await untilLongLost(site, host);
    assert.strictEqual(site.alerts(), '');
    await site.run(site.doors.find((one) => one !== host), FETTLE, 'maintain', '--host', host, '--for', '2s', '--no-wait');
    await eventually(() => assert.match(site.alerts(), new RegExp(`member ${host} is lost`)));
  },
};

function story(name, doors, steps) {
  test(name, { timeout: 900000, skip }, (t) =>
    Scene.play(async (scene) => {
      const site = new Network(scene, doors);
      await site.start();
      for (const [title, step] of Object.entries(steps)) {
        let done;
        await t.test(title, () => (done = step(site)));
        await done; // a failure ends the story, and shows the logs
      }
    }));
}

story('two gateways with keepalived', ['gpu1', 'gpu2'], STEPS);
story('three hosts are maintained in turn', ['gpu1', 'gpu2', 'gpu3'], PLANNED_STEPS);
