// Three servers of a real engine behind HAProxy, three members with the engine's profile, and users.
'use strict';

const path = require('node:path');
const { overwriteWeights, quantise, writeLayeredModel } = require('../../engines/layered_model.js');
const { startMapped } = require('../../engines/mapped_server.js');
const { MODEL, chat } = require('../../engines/servers.js');
const { EngineUsers } = require('../../support/js/engine_users.js');
const { haproxyConfig, startHaproxy } = require('../../support/js/haproxy.js');
const { HaproxyWatch } = require('../../support/js/haproxy_watch.js');
const { freePort } = require('../../support/js/scene.js');
const { SmallGroup, NAMES } = require('../../support/js/small_group.js');
const { Relay } = require('./relay.js');

/** @typedef {import('./cases.js').Case} Case */
/** @typedef {import('../../engines/mapped_server.js').Mapped & {name: string, port: number}} Node */
/** @typedef {{node?: string, reason: string, resolved_at: string | null}} Incident */

const FAULTY = 'b';
const DEPTH_INTERVAL_S = 900;
const HEALTHY_MS = 120000;
const EVERY_MS = 2000;
const BURST = 9; // requests at once, so that each server batches three
const BURST_EVERY_MS = 6000;

class Fleet {
  /** @type {Node[]} */
  nodes = [];

  /**
   * @param {import('../../support/js/scene.js').Scene} scene
   * @param {Case} setting
   */
  constructor(scene, setting) {
    this.scene = scene;
    this.setting = setting;
    this.embeds = setting.damage?.embeds ?? false;
  }

  /** @param {string} name */
  async #startNode(name) {
    const { scene, setting, embeds } = this;
    const plain = writeLayeredModel(path.join(scene.folder, `${name}.gguf`), { embeds });
    const model = setting.batched && name === FAULTY ? quantise(plain, 'Q4_0') : plain;
    let port = await freePort();
    // Two threads that wait for each other on shared cores are ten times as slow, which is a real fault.
    const threads = name === 'c' ? setting.threads ?? 1 : 1;
    const mapped = await startMapped(scene, setting.engine, { name, port, model, embeds, threads, nice: threads === 1 });
    if (setting.relay && name === FAULTY) {
      const relay = new Relay(port);
      port = await freePort();
      await relay.listen(port);
      scene.atEnd(() => relay.close());
      this.relay = relay;
    }
    this.nodes.push({ ...mapped, name, port });
  }

  /**
   * Only the depth check is not at its defaults. Long prompts are costly on a CPU, so fleets with
   * damaged weights get none.
   * @param {{socket: string, backend: string}} haproxy
   * @returns {string}
   */
  #spec({ socket, backend }) {
    const { engine, enforce, relay, damage } = this.setting;
    const depth = `{interval: ${DEPTH_INTERVAL_S}s, tokens_per_hour: ${relay ? 2000000 : 0}}`;
    return `version: 1
services:
  - name: chat
    engine: ${engine}
    model: {id: ${MODEL}}
${enforce ? '    agreement: enforce\n' : ''}\
${relay || damage ? `    probes: [{name: canary, depth: ${depth}}]\n` : ''}\
    traffic: {kind: haproxy, hosts: [${NAMES[0]}], socket: ${socket}, backend: ${backend}}
    nodes:
${this.nodes.map(({ name, port }) => `      - {name: ${name}, address: "127.0.0.1:${port}"}\n`).join('')}`;
  }

  async start() {
    const { scene } = this;
    for (const name of ['a', FAULTY, 'c']) await this.#startNode(name);
    const haproxy = haproxyConfig(scene.folder, await freePort(), this.nodes, { timeoutServer: '10m' });
    await startHaproxy(scene.processes, haproxy);
    const watch = new HaproxyWatch(scene.bus, haproxy.watchSocket, haproxy.backend);
    await watch.open();
    scene.atEnd(() => watch.close());
    this.watch = watch;
    const question = this.embeds
      ? { path: '/v1/embeddings', body: { model: MODEL, input: 'hi' }, expected: /"embedding"/ }
      : { path: '/v1/chat/completions', body: chat(16), expected: /"finish_reason"/ };
    const users = new EngineUsers(scene.bus, haproxy.port, question, EVERY_MS);
    users.start();
    const burst = () => {
      if (!this.setting.batched || users.waiting().length >= BURST) return;
      for (let i = 0; i < BURST; i += 1) users.send(question);
    };
    const timer = setInterval(burst, BURST_EVERY_MS);
    scene.atEnd(() => {
      clearInterval(timer);
      users.stop();
    });
    this.users = users;
    this.group = await SmallGroup.make(scene, { spec: this.#spec(haproxy), allow: { [NAMES[0]]: [haproxy.socket] } });
    await this.group.start(...NAMES);
    await this.group.untilHealthy(HEALTHY_MS);
  }

  /** @returns {Node} */
  get faulty() {
    return this.nodes[1];
  }

  /** Brings the case's fault. After a restart it returns once the server responds. */
  async damage() {
    const { damage, restart, relay } = this.setting;
    if (this.relay && relay) this.relay.fault = relay;
    if (!damage) return;
    if (restart) await this.faulty.server.kill();
    overwriteWeights(this.faulty.weights, damage);
    if (restart) await this.faulty.server.start();
  }

  /** @returns {Promise<Incident[]>} */
  async incidents() {
    return (await this.group?.get(NAMES[0], '/v1/incidents'))?.incidents ?? [];
  }

  /** @returns {Promise<(number | null)[]>} how far each node's results are from its peers' */
  distances() {
    return Promise.all(this.nodes.map(async ({ name }) =>
      (await this.group?.get(NAMES[0], `/v1/nodes/${name}`))?.agreement?.models[0]?.from_peers ?? null));
  }

  /** @type {(name: string) => boolean} As HAProxy says. */
  isInTraffic = (name) => this.watch?.states.get(name) === 'ready';
}

module.exports = { DEPTH_INTERVAL_S, FAULTY, Fleet };
