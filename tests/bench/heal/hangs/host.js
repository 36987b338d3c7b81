// HangHost: the site of one case. A real systemd runs the engines, the load balancer, the packaged
// unit of fettled and a receiver of alerts.
'use strict';

const fs = require('node:fs');
const path = require('node:path');
const { MODEL: REAL_MODEL, VllmServer, programOf, unavailable } = require('../../../engines/servers.js');
const { MODEL } = require('../../../support/js/api.js');
const { HealHost, NODES, PAGER, SITE, UNITS, unitOf } = require('../../../support/js/heal_host.js');
const { runToEnd } = require('../../../support/js/processes.js');
const { ROOT } = require('../../../support/js/scene.js');
const { SystemdHost, install } = require('../../../support/js/systemd_host.js');
const { BALANCERS, missingBalancer } = require('./balancers.js');

const [SICK] = NODES;
const HERE = `${SITE}/bench/heal/hangs`;
const VLLM_MODEL = `${SITE}/model`;
const READY_MS = 300000;
const PLAY_MS = 1800000;
const POLL_MS = 1000;

/** Why the case cannot run here; false if it can. */
const missingProgram = ({ real, balancer }) => (real && unavailable('vllm')) || missingBalancer(balancer);

/** It names the profile, the nodes and the load balancer. All times are the defaults. */
function specOf({ profile, noUnit }, nodes, balancer) {
  const lines = nodes.map((node) => `      - {name: ${node.name}, address: "127.0.0.1:${node.port}", host: gpu1\
${noUnit ? '' : `, ${UNITS.key(node)}`}}\n`);
  return `version: 1
services:
  - name: chat
    engine: ${profile}
    nodes:
${lines.join('')}${balancer.traffic}\
receivers:
  - {name: oncall, kind: webhook, url: "http://127.0.0.1:${PAGER}/hook"}
route: {receiver: oncall}
`;
}

function engineCommand({ real, profile, noCounters }) {
  if (!real) return `${process.execPath} ${HERE}/stand_in.js %i ${profile}${noCounters ? ' --no-counters' : ''}`;
  const server = { port: '%i', home: '/var/lib/model/%i', model: VLLM_MODEL, flags: [], env: [] };
  return `/usr/bin/env ${VllmServer.prototype.command.call(server).join(' ')}`;
}

/** The profile's default times are for a GPU. On a CPU only the generated model is as fast. */
async function addModel(tree) {
  const python = path.join(programOf('vllm'), '../python');
  const script = path.join(ROOT, 'tests/engines/vllm/make_model.py');
  await runToEnd(python, ['-I', script, path.join(tree, VLLM_MODEL)], READY_MS);
}

let booting = Promise.resolve();

/** Hosts boot one after the other, so that no boot disturbs the running cases much. */
function inTurn(boot) {
  const host = booting.then(boot);
  booting = host.catch(() => {});
  return host;
}

class HangHost extends HealHost {
  /** @param {import('./cases.js').Case} one */
  static async boot(scene, one) {
    const nodes = NODES.slice(0, one.nodes);
    const balancer = BALANCERS[one.balancer](nodes);
    const host = Object.assign(new HangHost(), { one, nodes, balancer, bus: scene.bus, engines: UNITS });
    host.systemd = await inTurn(() => {
      if (scene.bus.failure) throw scene.bus.failure;
      return SystemdHost.boot(scene, (tree) => host.#furnish(tree));
    });
    return host;
  }

  async #furnish(tree) {
    const { one, nodes, balancer } = this;
    await install(tree, '/usr');
    for (const folder of ['support/js', 'bench/heal/hangs']) {
      fs.cpSync(path.join(ROOT, 'tests', folder), path.join(tree, SITE, folder), { recursive: true });
    }
    if (one.real) await addModel(tree);
    const units = {
      'model@': `ExecStart=${engineCommand(one)}\nStateDirectory=model/%i\nRestart=always\n`,
      pager: `ExecStart=${process.execPath} ${SITE}/support/js/inside/pager.js ${PAGER} /run/pages\n`,
      ...(balancer.unit && { front: balancer.unit }),
    };
    const files = {
      ...balancer.files,
      '/etc/fettle/conf.d/chat.yaml': specOf(one, nodes, balancer),
      '/etc/fettle/fettled.yaml':
        `name: gpu1\nspec: [/etc/fettle/conf.d/*.yaml]\nallow: {${[UNITS.allow, ...balancer.allow].join(', ')}}\n`,
    };
    for (const [name, lines] of Object.entries(units)) files[`/etc/systemd/system/${name}.service`] = `[Service]\n${lines}`;
    for (const [file, content] of Object.entries(files)) {
      fs.mkdirSync(path.join(tree, path.dirname(file)), { recursive: true });
      fs.writeFileSync(path.join(tree, file), content, { mode: file.startsWith('/usr/sbin/') ? 0o755 : 0o644 });
    }
  }

  /** Polls slowly: many hosts run at once. */
  async #until(what, holds) {
    const end = performance.now() + READY_MS;
    while (!(await holds().catch(() => false))) {
      if (performance.now() > end) throw new Error(`not within ${READY_MS / 1000} s: ${what}`);
      await this.bus.pass(POLL_MS);
    }
  }

  #untilPasses(port, target) {
    const url = `http://127.0.0.1:${port}${target}`;
    return this.#until(`${url} passes`, () => this.run('curl', '-sf', '-m', '10', url).then(() => true));
  }

  async #start() {
    const { nodes, balancer } = this;
    await this.run('systemd-sysusers');
    await this.run('systemctl', 'start', 'pager', ...nodes.map(unitOf));
    for (const { port } of nodes) await this.#untilPasses(port, '/health');
    if (balancer.unit) {
      await this.run('systemctl', 'start', 'front');
      await this.#untilPasses(balancer.port, balancer.ready);
    }
    await this.run('systemctl', 'start', 'fettled');
    await this.#until('all nodes are healthy', async () => (await this.ask('status')).services[0].healthy === nodes.length);
  }

  async #drive() {
    const { one, balancer } = this;
    const model = balancer.model ?? (one.real ? REAL_MODEL : MODEL);
    const settings = { one, unit: unitOf(SICK), port: SICK.port, front: balancer.port, model };
    const driver = this.systemd.spawn(process.execPath, `${HERE}/driver.js`, JSON.stringify(settings));
    let output = '';
    let ended;
    driver.stdout.on('data', (text) => (output += text));
    driver.once('close', (code, signal) => {
      ended = { how: signal ?? code };
      this.bus.changed();
    });
    const { how } = await this.bus.until('the case ends', PLAY_MS, () => ended);
    if (how !== 0) throw new Error(`the driver ended with ${how}`);
    return JSON.parse(output);
  }

  /** Plays the case, and returns what figures.js needs. */
  async play() {
    await this.#start();
    const pids = () => Promise.all(this.nodes.map((node) => this.pidOf(node)));
    const before = await pids();
    const driven = await this.#drive();
    const after = await pids();
    const events = (await this.run('fettle', '--output', 'json', 'events')).split('\n').filter(Boolean);
    return {
      ...driven,
      node: SICK.name,
      restarted: this.nodes.filter((_, index) => after[index] !== before[index]).map((node) => node.name),
      events: events.map((line) => JSON.parse(line)),
      alerts: (await this.pages()).filter((alert) => alert.status === 'firing'),
    };
  }

  /** Keeps what explains the case, also if it has failed. */
  async keep(folder, story) {
    fs.mkdirSync(folder, { recursive: true });
    const put = (file, text) => fs.writeFileSync(path.join(folder, file), text);
    if (story) put('story.json', JSON.stringify(story, null, 1));
    put('journal', await this.run('journalctl', '--no-pager', '-o', 'short-precise', '--lines', '5000'));
    for (const view of [['incidents'], ['why', SICK.name]]) {
      put(view[0], await this.run('fettle', ...view).catch((error) => error.message));
    }
  }
}

module.exports = { HangHost, missingProgram };
