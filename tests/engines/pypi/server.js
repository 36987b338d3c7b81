// What the servers of the engines from PyPI have in common. install.sh has installed them.
'use strict';

const fs = require('node:fs');
const path = require('node:path');
const { EngineServer } = require('../servers.js');
const { childrenOf } = require('../../support/js/threads.js');

const FOLDER = path.resolve(process.env.FETTLE_ENGINES_DIR || path.join(__dirname, '../../../build/engines'));
const MODEL_FOLDER = path.join(FOLDER, 'SmolLM2-135M-Instruct');
const START_MS = 900000;
const POLL_MS = 500;

class PypiServer extends EngineServer {
  /** Its folder in tests/engines and in build/engines. */
  engine = '';
  /** Fettle's profile for it. */
  profile = '';
  /** Matches the command line of the child process that computes. */
  workerName = /$^/;

  /**
   * @param {import('../servers.js').Place} place
   * @param {import('../servers.js').Options} options
   */
  constructor(place, options) {
    super(place, { model: MODEL_FOLDER, ...options });
  }

  /** @returns {string} */
  get venv() {
    const folder = path.join(FOLDER, this.engine);
    if (!fs.existsSync(folder)) throw new Error(`run tests/engines/pypi/install.sh ${this.engine} first`);
    return folder;
  }

  /** @returns {string[]} the arguments of env(1) for one thread, offline, and without telemetry */
  environment() {
    return [`--chdir=${this.home}`, `HOME=${this.home}`, `PATH=${this.venv}/bin:${process.env.PATH}`,
      `PYTHONPYCACHEPREFIX=${this.venv}/pycache`, `PYTHONPATH=${path.join(__dirname, '..', this.engine, 'plugin')}`,
      'OMP_NUM_THREADS=1', 'MKL_NUM_THREADS=1', 'TOKENIZERS_PARALLELISM=false', 'TORCHDYNAMO_DISABLE=1',
      'HF_HUB_OFFLINE=1', 'DO_NOT_TRACK=1', 'GLOO_SOCKET_IFNAME=lo', ...this.env];
  }

  /**
   * Waits until the health path responds with `status`. SGLang's takes a second at least.
   * @param {number} status
   */
  async untilHealth(status) {
    const end = performance.now() + START_MS;
    while ((await this.ask(this.healthPath).catch(() => null))?.status !== status) {
      if (performance.now() > end) throw new Error(`${this.engine} never responds with ${status}`);
      await this.place.bus.pass(POLL_MS);
    }
  }

  async start() {
    this.spawn();
    await this.untilHealth(200);
  }

  /** @returns {number} the process that computes */
  worker() {
    const found = childrenOf(this.pid).find((pid) => this.workerName.test(fs.readFileSync(`/proc/${pid}/cmdline`, 'utf8')));
    if (!found) throw new Error(`${this.engine} has no process ${this.workerName}`);
    return found;
  }

  /** @returns {object[]} what a spec must override in the profile's probes */
  probes() {
    return [];
  }
}

/** @type {(engine: string) => {Server: any, RUN: import('./record.js').Run, CAPTURES: string}} */
function engineNamed(engine) {
  if (!['triton', 'sglang', 'newest_vllm'].includes(engine)) throw new Error('name triton, sglang or newest_vllm');
  return { ...require(`../${engine}/server.js`), ...require(`../${engine}/states.js`) };
}

module.exports = { MODEL_FOLDER, PypiServer, engineNamed };
