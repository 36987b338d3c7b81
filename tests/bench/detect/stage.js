// The stage of the bench 'detect': three real model servers, a real HAProxy as in etc/haproxy/, shut
// into its folder as Debian does, and a group of three members whose spec says `engine: vllm` and
// nothing more of what is to be watched.
'use strict';

const { execFileSync } = require('node:child_process');
const fs = require('node:fs');
const path = require('node:path');
const { Events } = require('../../support/js/events.js');
const { HaproxyWatch } = require('../../support/js/haproxy_watch.js');
const { request, untilAnswers } = require('../../support/js/http.js');
const { writeGroup, fettle } = require('../../support/js/members.js');
const { runToEnd } = require('../../support/js/processes.js');
const { BIN, READY_MS, freePort } = require('../../support/js/scene.js');
const { FETTLE, FETTLED } = require('../../support/js/standalone.js');
const { BACKEND, haproxyConfig } = require('../beside/configs.js');
const { Clients } = require('./clients.js');

const HEALTHY_MS = 90000;
const FAULT_MS = 120000;
const MEMBERS = ['m1', 'm2', 'm3'];
const NAMES = ['chat-a', 'chat-b', 'chat-c'];
// This member runs as a user of its own and by a clock of its own, if the machine is ours alone for the
// network (`./dev bench detect` sees to that).
const APART = 'm3';
const APART_USER = 65534;
const CLOCK_SHIM = path.join(BIN, '../lib/libfettle-clock-shim.so');
const IS_ALONE = process.env.FETTLE_OWN_NETWORK === '1';

const specText = (stage) => `version: 1
services:
  - name: chat
    engine: vllm
    model: {id: guesslang}
    nodes:
${stage.servers.map(({ name, port }) => `      - {name: ${name}, address: "127.0.0.1:${port}"}\n`).join('')}\
    traffic: {kind: haproxy, hosts: [m1], socket: ${stage.haproxySocket}, backend: ${BACKEND}, requests: ${stage.requests}}
`;

class Stage {
  constructor(scene) {
    this.scene = scene;
    this.folder = scene.folder;
    this.binaries = { fettle: FETTLE, fettled: FETTLED };
    this.secret = 'nobody is told';
    this.names = NAMES;
    this.events = new Events(scene.bus);
  }

  async start() {
    const ports = [];
    while (ports.length < NAMES.length + 2 + 2 * MEMBERS.length) ports.push(await freePort());
    this.servers = NAMES.map((name) => ({ name, port: ports.pop() }));
    this.port = ports.pop();
    this.receiverPort = ports.pop();
    this.members = MEMBERS.map((name) => ({
      name,
      clusterPort: ports.pop(),
      apiPort: ports.pop(),
      socket: path.join(this.folder, `${name}.sock`),
      dataDir: path.join(this.folder, 'data', name),
    }));
    await Promise.all(NAMES.map((name) => this.startServer(name)));
    await this.#startHaproxy();
    await this.#startMembers();
    this.clients = new Clients(this.scene.bus, this.port);
    this.scene.atEnd(() => this.clients.stop());
    this.clients.start();
    await this.scene.bus.until('every node is healthy', HEALTHY_MS, () =>
      NAMES.every((node) => this.verdict(node) === 'healthy'),
    );
  }

  verdict(node) {
    return this.events.last('verdict.changed', { node })?.value;
  }

  async #startHaproxy() {
    const { folder, scene } = this;
    const chroot = path.join(folder, 'chroot');
    fs.mkdirSync(chroot, { mode: 0o755 });
    fs.chmodSync(folder, 0o755);
    this.requests = path.join(chroot, 'fettle.sock');
    this.haproxySocket = path.join(folder, 'haproxy.sock');
    const watchSocket = path.join(folder, 'watch.sock');
    const text = haproxyConfig('both', {
      socket: this.haproxySocket,
      port: this.port,
      servers: this.servers,
      log: path.join(folder, 'log.sock'), // nobody reads it
      chroot,
      asRoot: true,
      roundrobin: true,
    }).replace(
      /^global$/m,
      `global\n    stats socket ${watchSocket} mode 600 level operator\n    stats timeout 1h`,
    );
    const file = scene.write('haproxy.cfg', text);
    await runToEnd('haproxy', ['-c', '-f', file]);
    scene.processes.start('haproxy', 'haproxy', ['-W', '-f', file]);
    await untilAnswers(scene.bus, 'HAProxy answers', READY_MS, { port: this.port, path: '/health' });
    this.watch = new HaproxyWatch(scene.bus, watchSocket, BACKEND);
    scene.atEnd(() => this.watch.close());
    await this.watch.open();
  }

  async #startMembers() {
    const { scene } = this;
    this.haproxy = { socket: this.haproxySocket, backend: BACKEND };
    await writeGroup(this);
    scene.write('conf.d/chat.yaml', specText(this));
    for (const member of this.members) this.#startMember(member);
    for (const { name, apiPort } of this.members) {
      await untilAnswers(scene.bus, `${name} is ready`, READY_MS, { port: apiPort, path: '/readyz' });
      this.events.follow(name, apiPort);
    }
    scene.atEnd(() => this.events.close());
  }

  #startMember({ name, file, dataDir }) {
    const { processes } = this.scene;
    if (name !== APART || !IS_ALONE) return processes.start(name, FETTLED, ['--config', file]);
    this.clock = this.scene.write('clock', Buffer.alloc(8));
    const key = path.join(this.folder, 'tls', `${name}.key`);
    for (const own of [dataDir, key, this.clock]) fs.chownSync(own, APART_USER, APART_USER);
    fs.chmodSync(this.folder, 0o1777);
    const user = ['--reuid', String(APART_USER), '--clear-groups'];
    const env = [`LD_PRELOAD=${CLOCK_SHIM}`, `FETTLE_CLOCK_FILE=${this.clock}`];
    return processes.start(name, 'setpriv', [...user, 'env', ...env, FETTLED, '--config', file]);
  }

  /** What the member sends to the server is dropped from now on. */
  cut(member, server) {
    this.#needsOwnNetwork(member);
    const nft = (...words) => execFileSync('nft', words);
    nft('add table inet detect');
    nft('add chain inet detect out { type filter hook output priority 0; }');
    nft(`add rule inet detect out meta skuid ${APART_USER} tcp dport ${this.portOf(server)} drop`);
    this.scene.atEnd(() => nft('delete table inet detect'));
  }

  /** The member's wall clock is so many seconds ahead. */
  setClock(member, seconds) {
    this.#needsOwnNetwork(member);
    const ahead = Buffer.alloc(8);
    ahead.writeBigInt64LE(BigInt(seconds) * 1_000_000_000n);
    const file = fs.openSync(this.clock, 'r+'); // the same file: it is mapped
    fs.writeSync(file, ahead, 0, 8, 0);
    fs.closeSync(file);
  }

  #needsOwnNetwork(member) {
    if (IS_ALONE && member === APART) return;
    throw new Error('this fault needs a network of its own: ./dev bench detect');
  }

  portOf(name) {
    return this.servers.find((one) => one.name === name).port;
  }

  startServer(name) {
    return this.scene.startModelServer(name, this.portOf(name));
  }

  process(name) {
    return NAMES.includes(name) ? `server-${name}` : name;
  }

  signal(name, signal) {
    this.scene.processes.signal(this.process(name), signal);
  }

  async setFault(name, fault) {
    const where = { port: this.portOf(name), path: '/fault', method: 'POST', timeoutMs: FAULT_MS };
    const { status } = await request({ ...where, body: JSON.stringify(fault) });
    if (status !== 200) throw new Error(`${name} refuses the fault: ${status}`);
  }

  fettle(...args) {
    return fettle(this, this.members[0], ...args);
  }

  pass(seconds) {
    return this.scene.bus.pass(seconds * 1000);
  }
}

module.exports = { Stage };
