// Site: two real engines, each behind a cutting proxy, with fettled and fettle-gateway as a user configures them.
'use strict';

const assert = require('node:assert');
const fs = require('node:fs');
const path = require('node:path');
const { eventually } = require('../../support/js/eventually.js');
const { request } = require('../../support/js/http.js');
const { BIN, freePort } = require('../../support/js/scene.js');
const { startMember } = require('../../support/js/standalone.js');
const { CuttingProxy } = require('./cutting_proxy.js');
const { trainedServer } = require('./engines.js');
const { nodeSdk, pythonSdk } = require('./sdks.js');

const WITHIN_MS = 600000;

class Site {
  /** @type {Map<string, import('./cutting_proxy.js').Cut>} */
  cuts = new Map();
  /** @type {CuttingProxy[]} */
  nodes = [];

  /**
   * @param {import('../../support/js/scene.js').Scene} scene
   * @param {string} engine
   */
  constructor(scene, engine) {
    this.scene = scene;
    this.engine = engine;
    this.stateFile = path.join(scene.folder, 'services.json');
  }

  async startEngines() {
    for (const name of ['a', 'b']) {
      const engine = await trainedServer(this.scene, this.engine, name, await freePort());
      const node = new CuttingProxy(await freePort(), engine, this.cuts);
      this.scene.atEnd(() => node.close());
      this.nodes.push(node);
    }
    await Promise.all(this.nodes.map((node) => node.start()));
  }

  writeSpec() {
    const nodes = this.nodes.map(({ engine, port }) => `      - {name: ${engine.name}, address: "127.0.0.1:${port}"}\n`);
    return this.scene.write('spec.yaml', `version: 1
services:
  - name: chat
    engine: ${this.engine}
    agreement: "off" # its long prompts take a third of the processor's time
    traffic: {kind: gateway, listen: "127.0.0.1:${this.port}", wait: 4m} # a busy machine starts vLLM slowly
    nodes:
${nodes.join('')}`);
  }

  /** Returns when the gateway serves. */
  async startFettle() {
    const { scene } = this;
    const [socket, control] = ['fettle.sock', 'gateway.sock'].map((name) => path.join(scene.folder, name));
    const api = await freePort();
    this.port = await freePort();
    const member = scene.write('fettled.yaml', `spec: [${this.writeSpec()}]
allow: {gateway: ["127.0.0.1:${this.port}"]}
gateway_socket: ${control}
data_dir: ${path.join(scene.folder, 'data')}
listen: {api: "127.0.0.1:${api}", socket: ${socket}}
`);
    this.files = { api, socket, member };
    scene.processes.start('gateway', path.join(BIN, 'fettle-gateway'), ['--socket', control, '--state', this.stateFile]);
    await startMember(scene, this.files);
    await this.untilServing();
    this.sdks = [nodeSdk, pythonSdk].map((make) => make(`http://127.0.0.1:${this.port}/v1`));
    scene.atEnd(() => this.sdks.forEach((sdk) => sdk.close()));
  }

  /** @returns {any} the service in the gateway's state file */
  get service() {
    return JSON.parse(fs.readFileSync(this.stateFile, 'utf8').split('\n')[0]).configure;
  }

  /** Until the gateway has exactly the site's nodes, and one of them takes requests. */
  untilServing() {
    return eventually(async () => {
      assert.strictEqual(this.service.servers.length, this.nodes.length);
      assert.strictEqual((await request({ port: this.port, path: '/health' })).status, 200);
    }, WITHIN_MS);
  }

  /** @returns {Promise<{said: string, apis: Record<string, string[]>}>} by `fettle doctor`, and as the gateway has it */
  untilProofEnds() {
    return eventually(async () => {
      const { checks } = JSON.parse((await request({ socketPath: this.files.socket, path: '/v1/doctor' })).body);
      const said = checks.map(({ text }) => text).filter((text) => text.includes('continue')).join('\n');
      const log = fs.readFileSync(this.scene.processes.started.get('fettled').log, 'utf8');
      const [ended, words = ''] = /gateway\.proof .*?: (?:streams continue for (.*)|no stream)/.exec(log) ?? [];
      assert.ok(ended && said.includes(words), said);
      return { said, apis: Object.values(this.service.proven)[0] ?? {} };
    }, WITHIN_MS);
  }

  /** @param {number} count At least so many requests wait at the gateway for a server. */
  untilWaiting(count) {
    return eventually(async () => {
      const { body } = await request({ port: this.files.api, path: '/metrics' });
      const [line, waiting] = /^fettle_gateway_waiting\{.*\} (\d+)/m.exec(body) ?? [];
      assert.ok(Number(waiting) >= count, `fewer than ${count} requests wait: ${line}`);
    });
  }

  /** The operator removes the second node from the spec. */
  async shrink() {
    const removed = this.nodes.pop();
    this.writeSpec();
    this.scene.processes.signal('fettled', 'SIGHUP');
    await this.untilServing();
    await removed.kill();
  }
}

module.exports = { Site, WITHIN_MS };
