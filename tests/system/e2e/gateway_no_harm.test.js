// Healthy silences of the real llama.cpp and Ollama behind `fettle up`: a long answer, a cold load and a slow
// prompt. Each is computed at one server, nobody is refused, and no server is called down.
'use strict';

const assert = require('node:assert');
const fs = require('node:fs');
const net = require('node:net');
const path = require('node:path');
const { test } = require('node:test');
const { MODEL, SERVERS, chat, unavailable } = require('../../engines/servers.js');
const { writeModel } = require('../../engines/tiny_model.js');
const { eventually } = require('../../support/js/eventually.js');
const { request } = require('../../support/js/http.js');
const { BIN, Scene, freePort } = require('../../support/js/scene.js');
const { childrenOf } = require('../../support/js/threads.js');

const WAIT_MS = 300000;
/** Far longer than any pause that these servers have had before. */
const SILENCE_MS = 15000;
const MARK = 'the-silent-one';
const COLD = 'cold';

/** Two servers with one slot each. A proxy before each counts the requests that have MARK. */
class Fleet {
  constructor(scene, engine) {
    Object.assign(this, { scene, engine, servers: [], marked: [], slow: false });
  }

  async addServer(name, router) {
    const { scene, engine } = this;
    const models = path.join(scene.folder, 'models');
    fs.mkdirSync(models, { recursive: true });
    const [model, cold] = [MODEL, COLD].map((one) => path.join(models, `${one}.gguf`))
      .map((file, index) => (fs.existsSync(file) ? file : writeModel(file, { megabytes: [24, 1][index] })));
    const options = engine === 'ollama'
      ? { model, env: ['OLLAMA_MAX_LOADED_MODELS=1', 'OLLAMA_CONTEXT_LENGTH=8192'] }
      : { model: router ? null : model, flags: ['--parallel', '1', ...(router ? ['--models-dir', models, '--models-max', '1'] : [])] };
    const server = new SERVERS[engine](scene, { name, port: await freePort(), ...options });
    await server.start();
    if (engine === 'ollama') await server.create(COLD, cold);
    assert.strictEqual((await server.ask('/v1/chat/completions', chat())).status, 200);
    this.servers.push(server);
    const proxy = net.createServer((near) => {
      const far = net.connect(server.port, '127.0.0.1');
      near.on('data', (bytes) => bytes.includes(MARK) && this.marked.push(server));
      for (const [one, other] of [[near, far], [far, near]]) one.on('error', () => {}).on('close', () => other.destroy()).pipe(other);
    });
    const port = await freePort();
    await new Promise((resolve) => proxy.listen(port, '127.0.0.1', resolve));
    scene.atEnd(() => void proxy.close());
    return `http://127.0.0.1:${port}`;
  }

  /** Until `speedUp`, the processes that compute at these servers get a twentieth of the time, as on a slow CPU. */
  slowDown(servers) {
    const pids = servers.map((server) => (this.engine === 'ollama' ? server.runners()[0] : server.pid));
    const signal = (name) => pids.forEach((pid) => process.kill(pid, name));
    this.slow = true;
    this.throttle = (async () => {
      while (this.slow) {
        signal('SIGSTOP');
        await this.scene.bus.pass(190).finally(() => signal('SIGCONT'));
        await this.scene.bus.pass(10);
      }
    })();
  }

  async speedUp() {
    this.slow = false;
    await this.throttle;
  }

  async start({ router, slow }) {
    const urls = [await this.addServer('a', router), await this.addServer('b', router)];
    if (slow) this.slowDown(this.servers);
    this.port = await freePort();
    this.up = this.scene.processes.start('up', 'env', [`FETTLE_UP_DIR=${path.join(this.scene.folder, 'up')}`,
      path.join(BIN, 'fettle'), 'up', '--listen', `127.0.0.1:${this.port}`, ...urls]);
    await eventually(() => this.serves(), WAIT_MS);
    for (let i = 0; i < 20; i += 1) await this.serves();
  }

  ask(body, timeoutMs = WAIT_MS) {
    const headers = { 'content-type': 'application/json' };
    return request({ port: this.port, method: 'POST', path: '/v1/chat/completions', headers, body: JSON.stringify(body), timeoutMs });
  }

  async serves(body = chat(4, { stream: true })) {
    const response = await this.ask(body);
    assert.strictEqual(response.status, 200, response.body);
    assert.ok(!response.body.includes('"error"'), response.body);
  }

  /** The request is silent for SILENCE_MS, others are served meanwhile, and then its client gives up. */
  async givesUp(body) {
    let waits = true;
    const silent = assert.rejects(this.ask(body, SILENCE_MS), /no answer in time/).finally(() => (waits = false));
    silent.catch(() => {});
    await this.scene.bus.pass(SILENCE_MS / 2);
    await this.serves();
    assert.ok(waits, 'another user waited for the silent request');
    await silent;
    assert.strictEqual(this.marked.length, 1, 'it got a second attempt');
  }

  /** The same at a slow server. Then the request comes again. */
  async givesUpAndRepeats(body) {
    const first = this.givesUp(body);
    first.catch(() => {});
    await this.servers[0].until('the request arrives', () => this.marked.length > 0);
    if (!this.slow) this.slowDown(this.marked);
    await first;
    await this.speedUp();
    await this.serves(body);
  }

  assertNoHarm() {
    assert.strictEqual(this.marked.length, 2, 'its repeat got a second attempt');
    assert.doesNotMatch(fs.readFileSync(this.up.log, 'utf8'), /is down|died|crashed|saved|lost/i);
  }
}

const marked = (tokens, more, text = '') => chat(tokens, { messages: [{ role: 'user', content: `${MARK} ${text}` }], ...more });

const SILENCES = {
  'a long answer without a stream': (fleet) => fleet.givesUpAndRepeats(marked(700)),
  'a slow prompt': (fleet) => fleet.givesUpAndRepeats(marked(4, { stream: true }, 'x'.repeat(5000))),

  /** The process that loads the model stands still, as behind a slow disk. */
  async 'a cold load'(fleet) {
    const loaders = () => fleet.servers.flatMap((server) => childrenOf(server.pid));
    const before = loaders();
    const body = marked(4, { stream: true, model: COLD });
    const first = fleet.givesUp(body);
    first.catch(() => {});
    const isNew = (pid) => !before.includes(pid) && /--model|runner/.test(fs.readFileSync(`/proc/${pid}/cmdline`, 'utf8'));
    let loader;
    await fleet.servers[0].until('a load begins', () => (loader = loaders().find(isNew)));
    process.kill(loader, 'SIGSTOP');
    await first;
    if (loaders().includes(loader)) process.kill(loader, 'SIGCONT');
    await fleet.serves(body);
  },
};

for (const engine of ['llamacpp', 'ollama']) {
  for (const [what, play] of Object.entries(SILENCES)) {
    test(`${engine}: ${what}`, { timeout: 3 * WAIT_MS, skip: unavailable(engine) }, () => Scene.play(async (scene) => {
      const fleet = new Fleet(scene, engine);
      try {
        // A prompt's time follows from the quickest canary, which must run on the slow CPU too.
        await fleet.start({ router: what === 'a cold load', slow: what === 'a slow prompt' });
        await play(fleet);
      } finally {
        await fleet.speedUp();
      }
      fleet.assertNoHarm();
    }));
  }
}
