// The site of every recording: one member, a real HAProxy, some nodes and a webhook receiver, at the
// fixed ports and paths that the recorded data name. It runs only within isolated.sh.
'use strict';

const assert = require('node:assert');
const fs = require('node:fs');
const http = require('node:http');
const path = require('node:path');
const { json } = require('node:stream/consumers');
const zlib = require('node:zlib');
const { eventually } = require('../support/js/eventually.js');
const { CLOCK_SHIM, FETTLE, FETTLED, READY_MS } = require('../support/js/scene.js');
const { haproxyAnswers, haproxyConfig, startHaproxy } = require('../support/js/haproxy.js');
const { request, untilAnswers } = require('../support/js/http.js');
const { runToEnd } = require('../support/js/processes.js');

const FOLDER = '/run/fettle';
const DATA = `${FOLDER}/data`;
const SOCKET = `${FOLDER}/fettle.sock`;
const MEMBER_FILE = `${FOLDER}/fettled.yaml`;
const PORTS = { 'chat-a': 8001, 'chat-b': 8002, 'chat-c': 8003, 'embed-a': 8004, 'chat-d': 8005, receiver: 9099 };
/** What a canary for embeddings needs. */
const BODIES = { '/v1/models': '{"data":[{"id":"embed"}]}', '/v1/embeddings': '{"data":[{"embedding":[0.6,0.8]}]}' };
const API_PORT = 7700;
const HAPROXY_PORT = 8000;
const ANSWER_MS = 20000;
const MEMBER = `name: gpu1
data_dir: ${DATA}
listen: {api: "127.0.0.1:${API_PORT}", socket: ${SOCKET}}
allow: {haproxy: [${FOLDER}/haproxy.sock]}
`;
/** The files in FOLDER, HAProxy's servers, and those that are out of traffic when a recording ends. */
const LAYOUT = {
  files: { 'fettled.yaml': MEMBER },
  servers: ['chat-a', 'chat-b', 'chat-c'],
  out: ['chat-b', 'chat-c'], // by a person, and by Fettle because it is dead
};

class Site {
  socket = SOCKET;

  /** Writes the layout's files, and starts nothing. */
  static prepare(scene, layout) {
    assert.ok(process.env.FETTLE_ISOLATED, 'run this through tests/releases/isolated.sh');
    fs.rmSync(FOLDER, { recursive: true, force: true });
    fs.mkdirSync(FOLDER);
    for (const [name, text] of Object.entries(layout.files)) fs.writeFileSync(`${FOLDER}/${name}`, text);
    const site = Object.assign(new Site(), { scene, layout, servers: new Map(), failing: new Set(), alerts: [] });
    scene.atEnd(() => Promise.all([...site.servers.keys()].map((name) => site.stopServer(name))));
    return site;
  }

  /** Starts everything but the member. `down`: the nodes that do not listen. */
  static async start(scene, down = [], layout = LAYOUT) {
    const site = Site.prepare(scene, layout);
    for (const name of Object.keys(PORTS)) if (!down.includes(name)) await site.startServer(name);
    site.haproxy = haproxyConfig(FOLDER, HAPROXY_PORT, layout.servers.map((name) => ({ name, port: PORTS[name] })));
    await startHaproxy(scene.processes, site.haproxy);
    await untilAnswers(scene.bus, 'HAProxy answers', READY_MS, { port: HAPROXY_PORT, path: '/' });
    return site;
  }

  startServer(name) {
    const server = http.createServer(async (asked, response) => {
      if (name === 'receiver' && asked.method === 'POST') this.alerts.push(await json(asked));
      response.statusCode = this.failing.has(name) ? 503 : 200;
      response.end(BODIES[asked.url] ?? 'fine\n');
    });
    this.servers.set(name, server);
    return new Promise((resolve) => server.listen(PORTS[name], '127.0.0.1', resolve));
  }

  stopServer(name) {
    const server = this.servers.get(name);
    this.servers.delete(name);
    return new Promise((resolve) => server.close(resolve).closeAllConnections());
  }

  /** Sets the member's wall clock to `ms`, so that recorded silences and tokens never expire. */
  setClock(ms) {
    assert.ok(fs.existsSync(CLOCK_SHIM), `${CLOCK_SHIM} is missing: ./dev build dev fettle-clock-shim`);
    fs.writeFileSync(`${FOLDER}/clock`, BigInt64Array.of(BigInt(ms - Date.now()) * 1000000n));
    this.environment = [`LD_PRELOAD=${CLOCK_SHIM}`, `FETTLE_CLOCK_FILE=${FOLDER}/clock`];
  }

  /** The arguments of `env` that run fettled. */
  fettled(...args) {
    return [...(this.environment ?? []), FETTLED, '--config', MEMBER_FILE, ...args];
  }

  async startMember() {
    this.scene.processes.start('fettled', 'env', this.fettled());
    await untilAnswers(this.scene.bus, 'fettled is ready', READY_MS, { socketPath: SOCKET, path: '/readyz' });
  }

  /** kill -9, which leaves the write-ahead logs beside the databases. */
  killMember() {
    return this.scene.processes.kill('fettled').exit;
  }

  /** Writes the files below `from` to `folder`, each compressed. */
  packData(folder, from = DATA) {
    fs.mkdirSync(folder);
    const params = { [zlib.constants.BROTLI_PARAM_QUALITY]: 9, [zlib.constants.BROTLI_PARAM_LGWIN]: 24 };
    for (const name of fs.readdirSync(from).filter((one) => one !== 'reserve')) {
      const file = path.join(from, name);
      if (fs.statSync(file).isDirectory()) this.packData(path.join(folder, name), file);
      else fs.writeFileSync(path.join(folder, `${name}.br`), zlib.brotliCompressSync(fs.readFileSync(file), { params }));
    }
  }

  unpackData(folder, to = DATA) {
    fs.mkdirSync(to, { mode: 0o700, recursive: true });
    for (const name of fs.readdirSync(folder)) {
      const [file, unpacked] = [path.join(folder, name), path.join(to, path.basename(name, '.br'))];
      if (fs.statSync(file).isDirectory()) this.unpackData(file, unpacked);
      else fs.writeFileSync(unpacked, zlib.brotliDecompressSync(fs.readFileSync(file)), { mode: 0o600 });
    }
  }

  fettle(...args) {
    return runToEnd(FETTLE, ['--socket', this.socket, ...args]);
  }

  /** {status, body} of a request on the local socket. */
  ask(method, route, body) {
    return request({ socketPath: this.socket, method, path: route, timeoutMs: ANSWER_MS,
      headers: { 'content-type': 'application/json' }, body: body && JSON.stringify(body) });
  }

  /** The JSON of a request that must succeed. */
  async must(method, route, body) {
    const answer = await this.ask(method, route, body);
    assert.strictEqual(answer.status, 200, `${method} ${route}: ${answer.body}`);
    return JSON.parse(answer.body);
  }

  get(route) {
    return this.must('GET', route);
  }

  async whoHas(token) {
    const headers = { authorization: `Bearer ${token}` };
    return JSON.parse((await request({ port: API_PORT, path: '/v1/whoami', headers, timeoutMs: ANSWER_MS })).body);
  }

  until(route, wanted, withinMs) {
    return eventually(async () => {
      const said = await this.get(route);
      assert.ok(wanted(said), `${route} is never ${wanted}: ${JSON.stringify(said)}`);
      return said;
    }, withinMs);
  }

  /** The first body with this status that the webhook receiver got. */
  untilAlert(status) {
    return eventually(() => this.alerts.find((one) => one.status === status) ?? assert.fail(`no ${status} alert`));
  }

  untilNoRunIsOpen() {
    return this.until('/v1/runs', ({ runs }) => runs.every((run) => run.finished_at));
  }

  async takeOutOfTraffic(nodes) {
    const { socket, backend } = this.haproxy;
    for (const node of nodes) await haproxyAnswers(socket, `set server ${backend}/${node} state maint`);
  }

  /** Waits until HAProxy has exactly these nodes in maintenance. */
  untilOutOfTraffic(nodes) {
    return eventually(async () => {
      const rows = (await haproxyAnswers(this.haproxy.socket, 'show stat')).split('\n');
      const out = rows.filter((row) => row.includes(',MAINT,')).map((row) => row.split(',')[1]);
      assert.deepStrictEqual(out, nodes);
    });
  }
}

module.exports = { Site, DATA, FOLDER };
