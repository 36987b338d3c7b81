// `./dev bench history`: do `fettle report`, `fettle incidents` and the daemon's start get slower as faults and requests
// add up? tests/bench/README.md has the method.
'use strict';

const assert = require('node:assert');
const http = require('node:http');
const path = require('node:path');
const { gateway } = require('../support/js/balancers.js');
const { untilAnswers } = require('../support/js/http.js');
const { freeBlock } = require('../support/js/ports.js');
const { FETTLE, Scene } = require('../support/js/scene.js');
const { Site } = require('../support/js/site.js');
const { serviceYaml } = require('../support/js/yaml.js');
const { median, round } = require('./lib/figures.js');
const { readOptions } = require('./lib/options.js');
const { table } = require('./lib/tables.js');

/** @typedef {Record<string, number[]>} Times the milliseconds of each try, by what was timed */

const USAGE = `usage: ./dev bench history [--faults N] [--requests N] [--output text|json]
  --faults N      faults in all, a multiple of 2000 (10000)
  --requests N    requests in all (1000000)
  --output json   the last line of stdout is one JSON object with all figures`;
const TARGET = path.join(path.dirname(FETTLE), 'fettle-soak-target');
const NODES = 200; // that fail together
const CLIENTS = 32;
const TRIES = 5;
const WAIT_MS = 120000;
const RATIO_MAX = 3;
const PROBES = [{ name: 'port', kind: 'tcp', interval: '250ms', timeout: '5s', fall: 1, rise: 1 }];

class History {
  faults = 0;
  requests = 0;
  firstPort = freeBlock(NODES);
  /** @type {Site} */
  site;

  /** @param {Scene} scene */
  constructor(scene) {
    this.scene = scene;
  }

  /** Users are served by `chat`, and the nodes of `pool` fail. */
  async start() {
    const command = (/** @type {{port: number}} */ { port }) => [TARGET, '--first-port', String(port), '--count', '1'];
    await this.#startPool();
    this.site = await Site.start(this.scene, { nodes: ['a'], command, balancer: gateway(), service: { engine: 'generic' }, spec: () => this.#pool() });
  }

  /** A node that fails again continues its incident, so each round has new names. */
  #pool() {
    const nodes = Array.from({ length: NODES }, (_, i) => ({ name: `n${this.faults + i}`, address: `127.0.0.1:${this.firstPort + i}` }));
    return serviceYaml('pool', nodes, { probes: PROBES });
  }

  #startPool() {
    this.scene.processes.start('pool', TARGET, ['--first-port', String(this.firstPort), '--count', String(NODES)]);
    return untilAnswers(this.scene.bus, 'the pool', WAIT_MS, { port: this.firstPort + NODES - 1, path: '/health' });
  }

  /** @param {string} wanted the verdict of all nodes of this round */
  #untilPoolIs(wanted) {
    const nodes = async () => JSON.parse(await this.site.get('/v1/status')).services.find((one) => one.name === 'pool').nodes;
    const isSo = (/** @type {{name: string, verdict: string}} */ node) => node.verdict === wanted && Number(node.name.slice(1)) >= this.faults;
    return this.site.until(nodes, (all) => all.every(isSo), WAIT_MS);
  }

  /** @param {number} all */
  async failUntil(all) {
    while (this.faults < all) {
      await this.site.kill('pool');
      await this.#untilPoolIs('down');
      await this.#startPool();
      await this.#untilPoolIs('healthy');
      this.faults += NODES;
      this.site.writeSpec();
      this.site.reload();
      await this.#untilPoolIs('healthy');
    }
  }

  /** @param {number} all */
  async requestUntil(all) {
    const agent = new http.Agent({ keepAlive: true });
    const send = () => new Promise((resolve, reject) => {
      http.request({ agent, port: this.site.port, host: '127.0.0.1', method: 'POST', path: '/v1/embeddings' }, (response) => {
        response.resume().on('end', () => resolve(response.statusCode));
      }).on('error', reject).end('{}');
    });
    await Promise.all(Array.from({ length: CLIENTS }, async () => {
      while (this.requests < all) {
        this.requests++;
        assert.strictEqual(await send(), 200);
      }
    }));
    agent.destroy();
  }

  /** A start follows a kill, so it finds no more than a crash leaves. @returns {Promise<Times>} */
  async time() {
    const { site } = this;
    const isCounted = ({ services: [chat, pool] }) => chat.requests.count === this.requests && pool.faults === this.faults;
    await site.until('report', isCounted, WAIT_MS);
    /** @type {Times} */
    const times = { report: [], incidents: [], start: [] };
    const timed = async (/** @type {string} */ what, /** @type {() => Promise<unknown>} */ act) => {
      const began = performance.now();
      await act();
      times[what].push(performance.now() - began);
    };
    for (let i = 0; i < TRIES; i++) {
      await timed('report', () => site.fettle('report'));
      await timed('incidents', () => site.fettle('incidents'));
    }
    for (let i = 0; i < TRIES; i++) {
      await site.kill('fettled');
      await timed('start', () => site.startFettle());
    }
    await site.until('report', isCounted, WAIT_MS);
    return times;
  }
}

async function main() {
  const { faults, requests, json } = readOptions({
    usage: USAGE,
    own: { faults: { type: 'string', default: '10000' }, requests: { type: 'string', default: '1000000' } },
    take: (_, whole) => ({ faults: whole('faults', 10 * NODES, 10_000), requests: whole('requests', 10, 100_000_000) }),
  });
  /** @type {Times[]} */
  const sizes = [];
  await Scene.play(async (scene) => {
    const history = new History(scene);
    await history.start();
    for (const share of [0.1, 1]) {
      await history.failUntil(share * faults);
      await history.requestUntil(share * requests);
      sizes.push(await history.time());
      process.stderr.write(`  ${history.faults} faults: ${JSON.stringify(sizes.at(-1))}\n`);
    }
  });
  const [tenth, all] = sizes;
  const ratio = (/** @type {string} */ what) => median(all[what]) / median(tenth[what]);
  const cell = (/** @type {number[]} */ ms) => `${round(median(ms), 0)} (${round(Math.max(...ms), 0)})`;
  const rows = Object.keys(all).map((what) => [what, cell(tenth[what]), cell(all[what]), round(ratio(what))]);
  console.log(table([`ms: median (worst) of ${TRIES}`, 'a tenth', `${faults} faults, ${requests} requests`, 'ratio'], rows));
  if (json) console.log(JSON.stringify({ bench: 'history', faults, requests, tenth, all }));
  process.exitCode = Object.keys(all).every((what) => ratio(what) <= RATIO_MAX) ? 0 : 1;
}

main().catch((error) => {
  console.error(error.stack);
  process.exitCode = 1;
});
