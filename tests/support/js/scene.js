// A scene: a temporary folder, a bus and processes of one test; all of it gone when the test is over,
// however it ends. A test that fails shows the ends of the logs.
'use strict';

const fs = require('fs');
const os = require('os');
const path = require('path');
const { Bus } = require('./wait.js');
const { Processes } = require('./processes.js');
const { freePort } = require('./ports.js');
const { untilAnswers } = require('./http.js');

const ROOT = path.join(__dirname, '../../..');
const BIN = process.env.FETTLE_BIN_DIR || path.join(ROOT, 'build/dev/bin');
const FETTLE = path.join(BIN, 'fettle');
const FETTLED = path.join(BIN, 'fettled');
const CLOCK_SHIM = process.env.FETTLE_CLOCK_SHIM || path.join(BIN, '../lib/libfettle-clock-shim.so');
const MODEL_SERVER = path.join(ROOT, 'tests/system/trial/model_server.js');
const READY_MS = 30000;
const LOG_LINES = 20;

/** The command that runs the trial's model server. */
const modelServer = ({ name, port, host = '127.0.0.1' }) =>
  [process.execPath, MODEL_SERVER, '--name', name, '--host', host, '--port', String(port), '--faults'];

class Scene {
  constructor(parent = os.tmpdir()) {
    this.bus = new Bus();
    this.folder = fs.mkdtempSync(path.join(parent, 'fettle-test-'));
    this.processes = new Processes(path.join(this.folder, 'logs'), this.bus);
    this.closers = [];
  }

  /** Runs `body(scene)` and clears up. What failed first is what is thrown. */
  static async play(body, parent = os.tmpdir()) {
    const scene = new Scene(parent);
    try {
      await body(scene);
    } catch (error) {
      for (const tail of scene.processes.tails(LOG_LINES)) console.error(tail);
      await scene.clear().catch((next) => console.error('clearing up failed too:', next));
      throw error;
    }
    await scene.clear();
  }

  async clear() {
    for (const close of this.closers.reverse()) await close();
    await this.processes.stopAll();
    fs.rmSync(this.folder, { recursive: true, force: true });
  }

  /** `close` runs before the processes are ended, the last given first. */
  atEnd(close) {
    this.closers.push(close);
  }

  async startModelServer(name, port) {
    this.processes.start(`server-${name}`, process.execPath, modelServer({ name, port }).slice(1));
    await untilAnswers(this.bus, `${name} answers`, READY_MS, { port, path: '/health' });
  }

  write(name, text) {
    const file = path.join(this.folder, name);
    fs.mkdirSync(path.dirname(file), { recursive: true });
    fs.writeFileSync(file, text);
    return file;
  }
}

module.exports = { Scene, ROOT, BIN, CLOCK_SHIM, FETTLE, FETTLED, READY_MS, freePort, modelServer };
