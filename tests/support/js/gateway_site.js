// GatewaySite: fettle-gateway with scripted servers behind it. The test takes the part of fettled, and
// speaks gateway/protocol/messages.h on the control socket. Everything ends with the scene.
'use strict';

const assert = require('node:assert');
const fs = require('node:fs');
const net = require('node:net');
const path = require('node:path');
const readline = require('node:readline');
const { it } = require('node:test');
const { setTimeout: pause } = require('node:timers/promises');
const { MODEL } = require('./engine/model.js');
const { Exchange, Wire } = require('./gateway_clients.js');
const { BIN, Scene, freePort } = require('./scene.js');
const { ScriptedServer, WAIT_MS } = require('./scripted_server.js');

const GATEWAY = path.join(BIN, 'fettle-gateway');
const CHAT = '/v1/chat/completions';
const POLL_MS = 20;
const SUSPICIONS_EVERY_MS = 1000;
const QUIET_MS = 700;

/** What fettled sends for an engine that has passed the proof for plain requests. */
const PROVEN = { [MODEL]: { chat: ['flags', 'text'], completions: ['text'] } };

/** As `eventually`, with a shorter pause. */
async function soon(check) {
  for (const end = performance.now() + WAIT_MS; ; await pause(POLL_MS)) {
    try {
      return await check();
    } catch (error) {
      if (performance.now() > end) throw error;
    }
  }
}

/** Sends one line on a connection of its own. @returns {Promise<any>} the reply */
function sendLine(socketPath, line) {
  return new Promise((resolve, reject) => {
    const socket = net.connect(socketPath, () => socket.write(`${line}\n`));
    socket.on('close', () => reject(new Error('the control connection closed without a reply')));
    readline.createInterface({ input: socket }).on('error', reject).once('line', (reply) => {
      resolve(JSON.parse(reply));
      socket.destroy();
    });
  });
}

class GatewaySite {
  /** @param {Scene} scene */
  constructor(scene) {
    this.scene = scene;
    this.bus = scene.bus;
    this.program = GATEWAY;
    /** @type {string[]} further flags of the program */
    this.flags = [];
    /** @type {string[]} options of prlimit, under which it starts */
    this.limits = [];
    this.socket = path.join(scene.folder, 'control.sock');
    this.stateFile = path.join(scene.folder, 'services.json');
    /** @type {Record<string, ScriptedServer>} */
    this.servers = {};
    /** Whole requests at any server that `next` has not returned yet. */
    this.calls = [];
    /** @type {any[]} what `follow` has brought */
    this.reports = [];
    this.conversations = 0;
    scene.atEnd(() => {
      clearInterval(this.suspicionTimer);
      // SIGTERM would wait for the requests that a test has left open.
      if (this.process) scene.processes.kill('gateway');
    });
  }

  /** @param {string} name @param {{key: Buffer, cert: Buffer}} [tls] @param {number} [port] */
  async addServer(name, tls, port) {
    const server = new ScriptedServer(this.bus, { name, port: port ?? await freePort(), calls: this.calls, tls });
    await server.start();
    this.scene.atEnd(() => server.die());
    this.servers[name] = server;
    return server;
  }

  /** Starts the program, and returns when its control socket responds. */
  async start() {
    this.port ??= await freePort();
    const args = ['--socket', this.socket, '--state', this.stateFile, ...this.flags];
    const [program, ...before] = this.limits.length > 0 ? ['prlimit', ...this.limits, this.program] : [this.program];
    this.process = this.scene.processes.start('gateway', program, [...before, ...args]);
    await soon(() => this.identity());
  }

  /** @returns {Promise<{process: string, older_runs: boolean, after_crash: boolean}>} */
  identity() {
    return sendLine(this.socket, '{"survey":{"service":"chat"}}');
  }

  /** @param {object} order which must succeed */
  async order(order) {
    const reply = await sendLine(this.socket, JSON.stringify(order));
    assert.strictEqual(reply.error, '', JSON.stringify(order));
    return reply;
  }

  /** A server in the list. @param {string} name @param {object} [more] */
  entry(name, more = {}) {
    return { name, host: '127.0.0.1', port: this.servers[name].port, ...more };
  }

  /** By default the service `chat`, with every server and a passed proof. @param {object} [keys] */
  configure(keys = {}) {
    const servers = Object.keys(this.servers).map((name) => this.entry(name));
    return this.order({ configure: { name: 'chat', listen: `127.0.0.1:${this.port}`, proven: PROVEN, servers, ...keys } });
  }

  /** @param {string} server @param {{admin?: string, weight?: number}} change */
  set(server, change) {
    return this.order({ set: { service: 'chat', server, ...change } });
  }

  /** Holds until the next call, as fettled repeats it. @param {object} suspicions */
  suspect(suspicions) {
    const send = () => this.order({ suspicions: { service: 'chat', ...suspicions } });
    clearInterval(this.suspicionTimer);
    this.suspicionTimer = setInterval(() => send().catch(() => {}), SUSPICIONS_EVERY_MS);
    return send();
  }

  async status(service = 'chat') {
    return (await this.order({ survey: { service, requests: true } })).status;
  }

  /** @param {(status: any) => unknown} holds */
  untilStatus(holds) {
    return soon(async () => {
      const status = await this.status();
      assert.ok(holds(status), `never ${holds}: ${JSON.stringify(status)}`);
      return status;
    });
  }

  /** The counts of rescues become exactly these. @param {{saved?: object, lost?: object}} counts */
  counts({ saved = {}, lost = {} }) {
    const positive = (counts) => Object.fromEntries(Object.entries(counts).filter(([, count]) => count > 0));
    return soon(async () => {
      const status = await this.status();
      assert.deepStrictEqual({ saved: positive(status.saved), lost: positive(status.lost) }, { saved, lost });
    });
  }

  /** Collects reports from now on. */
  async follow() {
    const socket = net.connect(this.socket);
    this.scene.atEnd(() => socket.destroy());
    readline.createInterface({ input: socket }).on('error', () => {}).on('line', (line) => {
      this.reports.push(JSON.parse(line));
      this.bus.changed();
    });
    await new Promise((resolve) => socket.write('{"follow":{}}\n', resolve));
    await this.identity(); // The order has no reply. This one is read after it.
  }

  /** The first report of this kind that fits. @param {'attempt' | 'rescue'} kind */
  report(kind, fits = () => true) {
    const find = () => this.reports.map((one) => one[kind]).find((one) => one && fits(one));
    return this.bus.until(`a report of the kind ${kind}: ${fits}`, WAIT_MS, find);
  }

  /** A request whose body the test has yet to write. @param {import('node:http').RequestOptions} options */
  begin(options) {
    const exchange = new Exchange(this.bus, { port: this.port, method: 'POST', path: CHAT, ...options });
    this.scene.atEnd(() => exchange.leave());
    return exchange;
  }

  /** @param {string} target @param {unknown} body @param {import('node:http').RequestOptions} [options] */
  post(target, body, options = {}) {
    const headers = { 'content-type': 'application/json', ...options.headers };
    const exchange = this.begin({ path: target, ...options, headers });
    exchange.request.end(typeof body === 'string' || Buffer.isBuffer(body) ? body : JSON.stringify(body));
    return exchange;
  }

  /** @param {string} target */
  get(target, method = 'GET') {
    const exchange = this.begin({ path: target, method });
    exchange.request.end();
    return exchange;
  }

  /** A streamed chat, by default of a new conversation. @param {object} [keys] of the body */
  chat(keys = {}, options = {}) {
    this.conversations += 1;
    const messages = [{ role: 'user', content: `Question ${this.conversations}` }];
    return this.post(CHAT, { model: MODEL, messages, stream: true, ...keys }, options);
  }

  wire() {
    const wire = new Wire(this.bus, this.port);
    this.scene.atEnd(() => wire.socket.destroy());
    return wire;
  }

  /** The next whole request at any server. */
  async next() {
    await this.bus.until('a request reaches a server', WAIT_MS, () => this.calls.length > 0);
    return this.calls.shift();
  }

  /** A chat, and its call once the client has got these tokens. @returns {Promise<[Exchange, any]>} */
  async stream(tokens = [], keys = {}) {
    const client = this.chat(keys);
    const call = await this.next();
    if (tokens.length === 0) return [client, call];
    call.role().say(...tokens);
    await client.sees(JSON.stringify(tokens.at(-1)));
    return [client, call];
  }

  /** The requests that `begin` makes go to this server, because the others drain meanwhile. */
  async at(name, begin) {
    const others = Object.keys(this.servers).filter((other) => other !== name);
    for (const other of others) await this.set(other, { admin: 'drain' });
    const result = await begin();
    for (const other of others) await this.set(other, { admin: 'ready' });
    return result;
  }

  /** No request reaches a server for a while. A slow machine can hide a defect here, but not feign one. */
  async quiet(durationMs = QUIET_MS) {
    await this.bus.pass(durationMs);
    assert.deepStrictEqual(this.calls.map((call) => `${call.server.name}: ${call.body.subarray(0, 200)}`), []);
  }

  /** A new request passes. @returns {Promise<string>} the name of its server */
  async serves(keys = {}) {
    const [client, call] = await this.stream(['fine'], keys);
    call.finish();
    await client.isAnswer('fine');
    return call.server.name;
  }

  get log() {
    return fs.readFileSync(this.process.log, 'utf8');
  }
}

/**
 * A test with a site of its own.
 * @param {string} title
 * @param {{servers?: string, keys?: object, prepare?: (site: GatewaySite) => unknown}} options
 *   `servers`: a letter for each; `keys`: of the service; `prepare` runs before the program starts
 * @param {(site: GatewaySite) => Promise<void>} body
 */
function story(title, { servers = 'ab', keys, prepare }, body) {
  it(title, { timeout: 5 * WAIT_MS }, () =>
    Scene.play(async (scene) => {
      const site = new GatewaySite(scene);
      for (const name of servers) await site.addServer(name);
      await prepare?.(site);
      await site.start();
      await site.configure(keys);
      await site.follow();
      await body(site);
    }));
}

module.exports = { CHAT, GATEWAY, GatewaySite, PROVEN, sendLine, soon, story };
