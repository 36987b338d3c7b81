// A set-up of the bench 'beside': engines, HAProxy, and Fettle with its webhook receiver if the
// set-up has them. It does what a case's plot says and keeps the story for count.js.
'use strict';

const fs = require('node:fs');
const path = require('node:path');
const { Receiver } = require('../../support/js/receiver.js');
const { untilAnswers } = require('../../support/js/http.js');
const { runToEnd } = require('../../support/js/processes.js');
const { READY_MS, freePort } = require('../../support/js/scene.js');
const { FETTLED, allHealthy, ask, untilSays } = require('../../support/js/standalone.js');
const { round } = require('../lib/figures.js');
const { haproxyConfig, serviceFile, memberFile } = require('./configs.js');
const { emptyStory } = require('./count.js');

const ENGINE = path.join(__dirname, 'engine.js');
const HEALTHY_MS = 60000;

class Side {
  constructor(scene, kind, engines) {
    Object.assign(this, { scene, kind, story: emptyStory() });
    this.hasFettle = kind !== 'alone';
    this.engines = engines.map((name) => ({ name }));
    this.receiver = new Receiver(scene.bus);
  }

  async start() {
    const { scene } = this;
    const [front, hook, api, ...ports] = await this.#ports(3 + this.engines.length);
    this.engines.forEach((engine, i) => Object.assign(engine, { port: ports[i] }));
    this.port = front;
    this.socket = path.join(scene.folder, 'haproxy.sock');
    await Promise.all(this.engines.map((engine) => this.startEngine(engine.name)));
    await this.#startHaproxy();
    if (!this.hasFettle) return;
    await this.receiver.listen(hook);
    scene.atEnd(() => this.receiver.close());
    await this.#startFettle(hook, api);
  }

  async #ports(count) {
    const ports = [];
    while (ports.length < count) ports.push(await freePort());
    return ports;
  }

  async #startHaproxy() {
    const { scene, kind, engines: servers, socket, port } = this;
    const log = path.join(scene.folder, 'log.sock'); // nobody reads it
    const asRoot = process.getuid() === 0;
    const chroot = path.join(scene.folder, 'chroot');
    fs.mkdirSync(chroot, { mode: 0o755 });
    this.requests = path.join(chroot, 'fettle.sock');
    const text = haproxyConfig(kind, { socket, port, servers, log, chroot, asRoot });
    const file = scene.write('haproxy.cfg', text);
    await runToEnd('haproxy', ['-c', '-f', file]);
    scene.processes.start('haproxy', 'haproxy', ['-W', '-f', file]);
    await untilAnswers(scene.bus, 'HAProxy answers', READY_MS, { port, path: '/health' });
  }

  async #startFettle(hook, api) {
    const { scene, socket, requests, engines: servers } = this;
    const at = (name) => path.join(scene.folder, name);
    this.socketOfFettle = at('fettle.sock');
    scene.write('conf.d/chat.yaml', serviceFile({ socket, requests, hook, servers }));
    const files = { spec: at('conf.d/*.yaml'), socket, data: at('data'), api };
    const member = scene.write('fettled.yaml', memberFile({ ...files, cli: this.socketOfFettle }));
    scene.processes.start('fettled', FETTLED, ['--config', member]);
    await untilAnswers(scene.bus, 'fettled is ready', READY_MS, { port: api, path: '/readyz' });
    await untilSays({ socket: this.socketOfFettle }, HEALTHY_MS, allHealthy, 'status');
  }

  async startEngine(name) {
    const { scene, story } = this;
    const { port } = this.engines.find((one) => one.name === name);
    await scene.processes.started.get(name)?.exit; // it may still be finishing its answers
    scene.processes.start(name, process.execPath, [ENGINE, name, String(port)]);
    await untilAnswers(scene.bus, `${name} answers`, READY_MS, { port, path: '/health' });
    story.serving.push({ server: name, from: performance.now(), until: Infinity });
  }

  /** It takes no request from now on. */
  #endServing(name) {
    const span = this.story.serving.find((one) => one.server === name && one.until === Infinity);
    if (span) span.until = performance.now();
    return performance.now();
  }

  async kill(name) {
    const death = { server: name, killed: this.#endServing(name), gone: Infinity };
    this.story.deaths.push(death);
    await this.scene.processes.kill(name).exit;
    death.gone = performance.now();
  }

  /** Requests on it count as lost: a set-up may know by now that this server keeps crashing. */
  async crashAgain(name) {
    this.#endServing(name);
    await this.scene.processes.kill(name).exit;
  }

  async stopEngine(name) {
    this.#endServing(name);
    await this.scene.processes.kill(name, 'SIGTERM').exit;
  }

  freeze(name) {
    const from = this.#endServing(name);
    this.story.freezes.push({ server: name, from, until: Infinity });
    this.scene.processes.signal(name, 'SIGSTOP');
  }

  thaw(name) {
    this.scene.processes.signal(name, 'SIGCONT');
    const now = performance.now();
    this.story.freezes.find((one) => one.server === name && one.until === Infinity).until = now;
    this.story.serving.push({ server: name, from: now, until: Infinity });
  }

  /** One thing of a plot; over when it is done. */
  async act(what, name) {
    const { processes } = this.scene;
    const acts = {
      kill: () => this.kill(name),
      crash_again: () => this.crashAgain(name),
      start: () => this.startEngine(name),
      stop: () => this.stopEngine(name),
      freeze: () => this.freeze(name),
      thaw: () => this.thaw(name),
      busy: () => processes.signal(name, 'SIGUSR2'),
      free: () => processes.signal(name, 'SIGHUP'),
    };
    await acts[what]();
  }

  /** Reads from the engines' logs who took which request. */
  readTaken() {
    for (const { name } of this.engines) {
      const log = fs.readFileSync(this.scene.processes.started.get(name).log, 'utf8');
      for (const [, id] of log.matchAll(/^took (\S+)$/gm)) {
        this.story.took.set(id, [...(this.story.took.get(id) || []), name]);
      }
    }
  }

  /** What reached people: [{after_s, severity, status, text}], repeats of a delivery left out. */
  messages(faultAt) {
    const ids = new Set();
    const messages = [];
    for (const { id, at, severity, status, text } of this.receiver.deliveries) {
      if (ids.has(id)) continue;
      ids.add(id);
      messages.push({ after_s: round((at - faultAt) / 1000), severity, status, text });
    }
    return messages;
  }

  /** Keeps logs, files and Fettle's incidents in `folder`, for whoever looks for a cause. */
  async keep(folder) {
    fs.mkdirSync(folder, { recursive: true });
    for (const name of ['logs', 'haproxy.cfg', 'fettled.yaml', 'conf.d']) {
      const from = path.join(this.scene.folder, name);
      if (fs.existsSync(from)) fs.cpSync(from, path.join(folder, name), { recursive: true });
    }
    if (!this.hasFettle) return;
    const said = await ask({ socket: this.socketOfFettle }, 'incidents').catch(String);
    fs.writeFileSync(path.join(folder, 'incidents.json'), JSON.stringify(said, null, 1));
  }
}

module.exports = { Side };
