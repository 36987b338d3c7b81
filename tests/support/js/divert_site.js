// DivertSite: stand-in engines behind a real HAProxy with a request log, users, and Fettle as a
// standalone member or as a group. Everything ends with the scene.
'use strict';

const assert = require('node:assert');
const path = require('node:path');
const { DONE, MODEL } = require('./api.js');
const { Engine } = require('./engine.js');
const { eventually } = require('./eventually.js');
const { haproxyAnswers, haproxyConfig, startHaproxy } = require('./haproxy.js');
const { request, untilAnswers } = require('./http.js');
const { memberFiles, startLightMember } = require('./light.js');
const { runToEnd } = require('./processes.js');
const { READY_MS, freePort } = require('./scene.js');
const { NAMES, SmallGroup } = require('./small_group.js');
const { FETTLE, allHealthy } = require('./standalone.js');

const WEIGHT = 100;
const TOKEN_MS = 10;
const USERS_EVERY_MS = 80;
const REQUEST_MS_MAX = 120000;
const WARM_UP_RESPONSES = 15;

/**
 * @typedef {object} Options
 * @property {string[]} [nodes]
 * @property {'vllm' | 'generic'} [engine] `generic` has no canary
 * @property {string} [keys] more lines of the service
 * @property {'standalone' | 'voter' | 'agent'} [role] of the member at HAProxy
 *
 * @typedef {{node: string, status: number, whole: boolean}} Outcome status 0: no whole response
 */

class DivertSite {
  /** @param {import('./scene.js').Scene} scene @param {Options} options */
  constructor(scene, { nodes = ['a', 'b', 'c'], engine = 'vllm', keys = '', role = 'standalone' }) {
    this.scene = scene;
    this.options = { nodes, engine, keys, role };
    this.engines = Object.fromEntries(nodes.map((name) => [name, new Engine({ tokenMs: TOKEN_MS })]));
    /** @type {{name: string, port: number}[]} */
    this.servers = [];
    /** @type {Outcome[]} of the users' requests that have ended */
    this.outcomes = [];
    this.requestLog = path.join(scene.folder, 'requests.sock');
    this.host = { standalone: '', voter: 'm3', agent: 'lb' }[role];
    /** @type {any} from haproxyConfig */
    this.haproxy = null;
    /** @type {any} from memberFiles, with a standalone member */
    this.files = null;
    /** @type {any} a SmallGroup, otherwise */
    this.group = null;
    this.socket = '';
  }

  /**
   * Returns when all nodes are healthy.
   * @param {import('./scene.js').Scene} scene
   * @param {Options} [options]
   */
  static async start(scene, options = {}) {
    const site = new DivertSite(scene, options);
    for (const [name, engine] of Object.entries(site.engines)) {
      const port = await freePort();
      await engine.listen(port);
      scene.atEnd(() => engine.close());
      site.servers.push({ name, port });
    }
    const more = { requestLog: site.requestLog, timeoutServer: '10m' };
    site.haproxy = haproxyConfig(scene.folder, await freePort(), site.servers, more);
    site.haproxy.text = site.haproxy.text.replace('roundrobin\n', `$&  default-server weight ${WEIGHT}\n`);
    await site.startHaproxy();
    await site.#startFettle();
    await eventually(async () => assert.ok(allHealthy(await site.view('status'))));
    return site;
  }

  async startHaproxy() {
    await startHaproxy(this.scene.processes, this.haproxy);
    const where = { port: this.haproxy.port, path: '/health' };
    await untilAnswers(this.scene.bus, 'HAProxy responds', READY_MS, where);
  }

  async #startFettle() {
    const { scene, host } = this;
    if (!host) {
      this.files = await memberFiles(scene, this.spec(), [this.haproxy.socket]);
      this.socket = this.files.socket;
      await startLightMember(scene, this.files);
      return;
    }
    const agents = this.options.role === 'agent' ? [host] : [];
    const allow = { [host]: [this.haproxy.socket] };
    this.group = await SmallGroup.make(scene, { spec: this.spec(), agents, allow });
    this.socket = this.group.member(NAMES[0]).socket;
    await this.group.start(...NAMES, ...agents);
  }

  /** @param {string} [keys] more lines of the service */
  spec(keys = this.options.keys) {
    const nodes = this.servers.map(({ name, port }) => `{name: ${name}, address: "127.0.0.1:${port}"}`);
    return `version: 1
services:
  - name: chat
    engine: ${this.options.engine}
    nodes: [${nodes.join(', ')}]
    traffic:
      kind: haproxy
      socket: ${this.haproxy.socket}
      backend: ${this.haproxy.backend}
      requests: ${this.requestLog}
${this.host ? `      hosts: [${this.host}]\n` : ''}${keys}`;
  }

  /** One streamed completion through HAProxy. @returns {Promise<Outcome>} */
  async complete(tokens = 3) {
    const body = JSON.stringify({ model: MODEL, prompt: 'Say something', max_tokens: tokens, stream: true });
    const where = { port: this.haproxy.port, method: 'POST', path: '/v1/completions' };
    try {
      const got = await request({ ...where, body, timeoutMs: REQUEST_MS_MAX });
      return { node: got.headers['x-server'], status: got.status, whole: got.body.endsWith(DONE) };
    } catch {
      return { node: '', status: 0, whole: false };
    }
  }

  /** Users send requests until the scene ends. Returns when Fettle can know their usual time. */
  async startUsers() {
    const { bus } = this.scene;
    const timer = setInterval(async () => {
      this.outcomes.push(await this.complete());
      bus.changed();
    }, USERS_EVERY_MS);
    this.scene.atEnd(() => clearInterval(timer));
    await this.responses(WARM_UP_RESPONSES);
  }

  /** The next requests that end. @param {number} count @returns {Promise<Outcome[]>} */
  async responses(count) {
    const from = this.outcomes.length;
    await this.scene.bus.until(`${count} responses`, READY_MS, () => this.outcomes.length >= from + count);
    return this.outcomes.slice(from);
  }

  /** @param {string} node @returns {Promise<number>} */
  async weight(node) {
    const command = `get weight ${this.haproxy.backend}/${node}`;
    return parseInt(await haproxyAnswers(this.haproxy.socket, command), 10);
  }

  /** As an operator would. @param {string} node @param {number} weight */
  async setWeight(node, weight) {
    const command = `set weight ${this.haproxy.backend}/${node} ${weight}`;
    assert.strictEqual(await haproxyAnswers(this.haproxy.socket, command), '');
  }

  /** @param {string} node @param {number} weight @param {number} [timeoutMs] */
  untilWeight(node, weight, timeoutMs = READY_MS) {
    return eventually(async () => {
      const now = await this.weight(node);
      assert.strictEqual(now, weight, `${node} has weight ${now}, not ${weight}`);
    }, timeoutMs);
  }

  /** Makes the node hang, and waits for its diversion. @param {string} node */
  async hang(node) {
    this.engines[node].setFault('hang');
    await this.untilWeight(node, 0);
  }

  /** @param {...string} args @returns {Promise<string>} */
  fettle(...args) {
    return runToEnd(FETTLE, ['--socket', this.socket, ...args]);
  }

  /** @param {...string} args @returns {Promise<any>} */
  async view(...args) {
    return JSON.parse(await this.fettle('--output', 'json', ...args));
  }

  /** The node's events about diversions. @param {string} node @returns {Promise<any[]>} */
  async diversionEvents(node) {
    const lines = (await this.fettle('--output', 'json', 'events')).trim().split('\n');
    const events = lines.map((line) => JSON.parse(line));
    return events.filter((one) => one.node === node && one.kind.startsWith('node.diver'));
  }
}

module.exports = { DivertSite, WEIGHT };
