// Site: the usual set-up of a system test. It has the service `chat` with its nodes, and at will a load balancer, a
// receiver of alerts, and users. Fettle is one standalone member or a cluster. All of it runs on loopback and ends with
// the scene; booted_site.js runs the same under a real systemd.
'use strict';

const assert = require('node:assert');
const fs = require('node:fs');
const path = require('node:path');
const { TRIAL_MODEL } = require('./client.js');
const { Engine } = require('./engine/engine.js');
const { TEXT } = require('./engine/model.js');
const { request, untilAnswers } = require('./http.js');
const { runToEnd } = require('./processes.js');
const { startReceiver } = require('./receiver.js');
const { FETTLE, FETTLED, READY_MS, freePort, modelServer } = require('./scene.js');
const { SmallGroup } = require('./small_group.js');
const { Users } = require('./users.js');
const { serviceYaml, yamlLines } = require('./yaml.js');

const WITHIN_MS = 60000;
const COMMAND_MS = 180000;
const POLL_MS = 100;

/**
 * @typedef {object} Node
 * @property {string} name
 * @property {string} host
 * @property {number} port
 * @property {string} address
 * @property {() => Promise<void>} start
 * @property {() => unknown} stop as by kill -9
 * @property {(fault: unknown) => unknown} setFault
 *
 * @typedef {object} Options Keys are written by yamlLines()
 * @property {(string | Partial<Node>)[]} [nodes] names. An object with `start` is a server of the test's own
 * @property {import('./engine/engine.js').Options} [engine] for the nodes, which are emulated engines in this process
 * @property {(node: {name: string, host: string, port: number}) => string[]} [command] runs each node as a program instead
 * @property {(node: Node) => object} [nodeKeys] more keys of a node in the spec
 * @property {(site: Site) => import('./balancers.js').Balancer} [balancer]
 * @property {number} [port] where users send their requests
 * @property {object | null} [service] keys of the service. With null, `spec` has all services
 * @property {object} [traffic] more keys of its `traffic`. In a cluster, `hosts` may steer; by default the first voter
 * @property {object} [route] keys of `route`. With it, alerts go to the receiver `oncall`
 * @property {string} [secret] with which alerts are signed
 * @property {string | ((site: Site) => string)} [spec] YAML that follows the service
 * @property {object} [config] more keys of the host configuration
 * @property {object} [allow] more keys of its `allow`
 * @property {object} [cluster] options of SmallGroup.make(); `{}` gives the voters m1 to m3
 */

class Site {
  static defaults = { nodes: ['chat-a', 'chat-b', 'chat-c'] };
  /** @type {Node[]} */
  nodes = [];
  /** Goes before a path of the site, for use in this process. */
  root = '';

  /** @param {import('./scene.js').Scene} scene @param {Options} options */
  constructor(scene, options) {
    Object.assign(this, { scene, bus: scene.bus, folder: scene.folder, options: { ...new.target.defaults, ...options } });
  }

  /** Writes the files. Nodes, load balancer and Fettle do not run yet. */
  static async prepare(scene, options = {}) {
    const site = new this(scene, options);
    await site.setUp();
    return site;
  }

  /** Returns when all nodes are healthy. */
  static async start(scene, options) {
    return (await this.prepare(scene, options)).start();
  }

  async setUp() {
    const { nodes, balancer, port, route, secret } = this.options;
    this.port = port ?? await this.freePort();
    for (const node of nodes) this.nodes.push(await this.#makeNode(typeof node === 'string' ? { name: node } : node));
    this.balancer = await balancer?.(this);
    if (route) this.receiver = await this.makeReceiver();
    if (secret) this.write('secrets/oncall_key', secret);
    /** Of the member that fettle() asks: {spec, member, socket, api, data}. */
    this.files = await this.writeMembers();
  }

  async #makeNode(given) {
    const { name, host = '127.0.0.1', port = await this.freePort() } = given;
    const place = { name, host, port };
    const make = () => (this.options.command ? this.programNode(place) : this.#engineNode(place));
    return Object.assign(given.start ? given : make(), place, { address: `${host}:${port}` });
  }

  #engineNode(place) {
    const engine = new Engine({ ...this.options.engine, ...place });
    this.scene.atEnd(() => engine.stop());
    return engine;
  }

  async start() {
    await this.startNodes();
    await this.balancer?.start();
    await this.startFettle();
    await this.untilHealthy();
    return this;
  }

  async startNodes() {
    await Promise.all(this.nodes.map((node) => node.start()));
  }

  node(name) {
    return this.nodes.find((node) => node.name === name);
  }

  /** The spec's text. @param {Options} [changes] to the site's options: some of its `nodes` by name, or more keys of `service` */
  spec(changes = {}) {
    const { nodeKeys, service, traffic, route, secret, spec = '' } = { ...this.options, ...changes };
    const { name = 'chat', ...keys } = { ...this.options.service, ...service };
    const nodes = (changes.nodes?.map((one) => this.node(one)) ?? this.nodes).map((node) => ({ ...node, keys: { ...node.keys, ...nodeKeys?.(node) } }));
    const own = service === null ? '' : serviceYaml(name, nodes, { traffic: this.balancer && { ...this.balancer.traffic, ...traffic }, ...keys });
    const oncall = { name: 'oncall', kind: 'webhook', url: this.receiver?.url, sign_secret: secret && 'oncall_key' };
    return [
      this.balancer?.spec ? this.balancer.spec + yamlLines(keys, '    ') : `version: 1\nservices:\n${own}`,
      typeof spec === 'string' ? spec : spec(this),
      route ? yamlLines({ receivers: [oncall], route: { receiver: 'oncall', ...route } }) : '',
    ].join('');
  }

  /** Replaces the spec's file, and gives its path. Fettle reads it at a start or a reload. */
  writeSpec(changes) {
    return this.write(this.files.spec, this.spec(changes));
  }

  /** The keys of a host configuration that the options and the load balancer ask for. */
  configKeys(steers = true) {
    const { allow, config } = (steers && this.balancer) || {};
    const secrets = this.options.secret && path.join(this.folder, 'secrets');
    return { allow: { ...allow, ...this.options.allow }, secrets, ...config, ...this.options.config };
  }

  /** @param {string} file absolute, or in the site's folder @returns {string} its path */
  write(file, text) {
    const place = path.resolve(this.folder, file);
    fs.mkdirSync(path.dirname(this.root + place), { recursive: true });
    fs.writeFileSync(this.root + place, text);
    return place;
  }

  /** @param {(text: string) => string} change */
  edit(file, change) {
    const before = fs.readFileSync(this.root + file, 'utf8');
    const after = change(before);
    assert.notStrictEqual(after, before, `the edit changes nothing in ${file}`);
    this.write(file, after);
  }

  /** The JSON of a `fettle` command. */
  async view(...args) {
    return JSON.parse(await this.fettle('--output', 'json', ...args));
  }

  /** The body of a GET at the member's local socket. */
  async get(where) {
    return (await request({ socketPath: this.root + this.files.socket, path: where, timeoutMs: WITHIN_MS })).body;
  }

  /** The value of a series as it is written, `name{label="value"}`; NaN if there is none. */
  async metric(series) {
    return Number((await this.get('/metrics')).split('\n').find((line) => line.startsWith(`${series} `))?.slice(series.length));
  }

  /** The first listed incident of a node, in full. It must have one. */
  async incidentOf(name) {
    const found = (await this.view('incidents')).incidents.find((one) => one.node === name && one.service !== 'fettle');
    assert.ok(found, `${name} has no incident`);
    return this.view('incidents', String(found.id));
  }

  /**
   * Polls until `wanted` accepts a value, and gives that value.
   * @param {string | (() => unknown)} source a command for view(), such as 'nodes chat-a', or a function
   */
  async until(source, wanted, timeoutMs = WITHIN_MS) {
    for (const end = performance.now() + timeoutMs; ; await this.bus.pass(POLL_MS)) {
      const seen = await this.poll(source);
      if (!(seen instanceof Error) && wanted(seen)) return seen;
      if (performance.now() > end) assert.fail(`not within ${timeoutMs} ms: ${source}: ${wanted}\n${seen?.stack ?? JSON.stringify(seen)}`);
    }
  }

  /** Whatever its exit code, and however it breaks its lines. */
  untilDoctorSays(pattern, ...args) {
    const doctor = () => this.fettle('doctor', '--verbose', ...args).catch((error) => error.message);
    return this.until(doctor, (text) => pattern.test(text.replace(/\s+/g, ' ')));
  }

  /** Gives the status. */
  untilHealthy(timeoutMs) {
    const isHealthy = ({ verdict, healthy, total, nodes }) => verdict === 'healthy' && healthy === total && !nodes.some((node) => node.stale);
    const status = async () => JSON.parse(await this.get('/v1/status'));
    return this.until(status, ({ services }) => services?.length > 0 && services.every(isHealthy), timeoutMs);
  }

  /** Users at the load balancer, who have not started yet. They check the text of engines in this process. */
  users(options) {
    const [node] = this.nodes;
    const ofEngine = node instanceof Engine && { model: node.model, ...(node.recites ? { text: TEXT, tokens: undefined } : { emulated: true }) };
    const model = this.options.command === modelServer ? TRIAL_MODEL : ofEngine;
    const users = new Users(this.bus, { port: this.port, tokens: 5, ...model, ...options }, this.systemd);
    this.scene.atEnd(() => users.leave());
    return users;
  }

  // BootedSite overrides the methods from here on.

  freePort() {
    return freePort();
  }

  makeReceiver() {
    return startReceiver(this.scene, this.options.secret);
  }

  /** What the receiver has got, the oldest first. */
  alerts() {
    return this.receiver.deliveries;
  }

  /** Its process has the node's name. */
  programNode(place) {
    const { name, host, port } = place;
    return {
      start: () => {
        this.launch(name, this.options.command(place));
        return untilAnswers(this.bus, `${name} responds`, READY_MS, { host, port, path: '/health' });
      },
      stop: () => this.kill(name),
      setFault: async (fault) => {
        const { status, body } = await request({ host, port, method: 'POST', path: '/fault', body: JSON.stringify(fault), timeoutMs: COMMAND_MS });
        assert.strictEqual(status, 200, body);
      },
    };
  }

  async writeMembers() {
    const { cluster, traffic } = this.options;
    const [specs, data, socket] = ['conf.d/*.yaml', 'data', 'fettle.sock'].map((name) => path.join(this.folder, name));
    const spec = this.write('conf.d/spec.yaml', this.spec());
    if (cluster) {
      const hosts = traffic?.hosts ?? [cluster.names?.[0] ?? 'm1'];
      this.group = await SmallGroup.make(this.scene, { spec: this.spec(), configOf: (name) => this.configKeys(hosts.includes(name)), ...cluster });
      const [first] = this.group.members;
      return { spec, member: first.file, socket: first.socket, api: first.apiPort, data: path.join(data, first.name) };
    }
    const api = await freePort();
    const keys = { spec: [specs], ...this.configKeys(), data_dir: data, listen: { api: `127.0.0.1:${api}`, socket } };
    return { spec, member: this.write('fettled.yaml', yamlLines(keys)), socket, api, data };
  }

  /**
   * Returns when every member is ready. A standalone member is the process `fettled`, which this gives.
   * @param {string[]} [wrapper] goes before a standalone member's command
   */
  async startFettle(wrapper = []) {
    if (this.group) return this.group.start(...this.group.members.map(({ name }) => name));
    this.fettled = this.launch('fettled', [...wrapper, FETTLED, '--config', this.files.member]);
    await untilAnswers(this.bus, 'fettled is ready', READY_MS, { port: this.files.api, path: '/readyz' });
    return this.fettled;
  }

  /** A standalone member reads its files again. */
  reload() {
    this.scene.processes.signal('fettled', 'SIGHUP');
  }

  launch(name, [program, ...args]) {
    return this.scene.processes.start(name, program, args);
  }

  /** Returns when the process has ended. */
  kill(name, signal) {
    return this.scene.processes.kill(name, signal).exit;
  }

  /** The command's output. Rejects unless its exit code is 0. */
  fettle(...args) {
    return runToEnd(FETTLE, ['--socket', this.files.socket, ...args], COMMAND_MS);
  }

  async poll(source) {
    return typeof source === 'string' ? this.view(...source.split(' ')) : source();
  }
}

module.exports = { Site };
