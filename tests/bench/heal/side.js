// A set-up of the bench 'heal': a host with a real systemd, on which three model servers run behind
// a real HAProxy. Their units are the same everywhere, with Restart=always, or they are containers
// with --restart always. The set-ups differ in what else looks after them:
//   fettle    Fettle, and HAProxy as in etc/haproxy/
//   standby   the same, where one of the three is a warm standby
//   without   HAProxy's own health check: option httpchk, inter 2s fall 3
'use strict';

const fs = require('node:fs');
const path = require('node:path');
const { containerOf, containersOf } = require('../../support/js/container_engines.js');
const { NODES, PAGER, SITE, UNITS } = require('../../support/js/heal_host.js');
const { ENGINE: SERVER, IMAGE } = require('../../support/js/container_runtime.js');
const { Podman } = require('../../support/js/podman_host.js');
const { countLost, emptyStory } = require('../beside/count.js');
const { ServedHost, TRAFFIC } = require('../lib/served_host.js');

const SET_UPS = {
  fettle: { text: 'Fettle', check: 'both' },
  standby: { text: 'Fettle, one stands by', check: 'both', standby: true },
  without: { text: "HAProxy's checks", check: 'alone' },
};
const SICK = NODES[1];
const SPARE = NODES[2];
const NOW = 'date +%s%3N';

const nodeYaml = (node, standby, engines) => `      - name: ${node.name}
        address: "127.0.0.1:${node.port}"
        host: gpu1
        ${engines.key(node)}
        role: ${standby && node === SPARE ? 'standby' : 'active'}
`;

/** `engine: vllm` brings the probes; nothing more is said about what is to be watched. */
const specYaml = (standby, engines) => `version: 1
services:
  - name: chat
    engine: vllm
    model: {id: guesslang}
    failback: return
    nodes:
${NODES.map((node) => nodeYaml(node, standby, engines)).join('')}\
${TRAFFIC}\
receivers:
  - {name: oncall, kind: webhook, url: "http://127.0.0.1:${PAGER}/hook"}
route: {receiver: oncall}
`;

/** The engine notes when it died. */
const ENGINE = {
  file: 'etc/systemd/system/model@.service.d/bench.conf',
  text: `[Service]\nExecStart=\nExecStart=${SITE}/bench/heal/engine.sh %i ${process.execPath} \
${SITE}/trial/model_server.js --port %i --faults\n`,
};

/** The same in containers, which share the host's /tmp for it. */
async function startContainers(host, restart) {
  host.runtime = await Podman.start(host.systemd);
  for (const node of NODES) {
    const port = String(node.port);
    await host.runtime.run('run', '--detach', '--name', containerOf(node), '--restart', restart,
      '--publish', `127.0.0.1:${port}:${port}`, '--volume', '/tmp:/tmp',
      '--volume', `${SITE}/bench/heal/engine.sh:/engine.sh:ro`, '--entrypoint', '/engine.sh', IMAGE,
      port, ...SERVER, '--host', '0.0.0.0', '--port', port, '--faults');
  }
}

const RUNTIMES = { systemd: UNITS, podman: { ...containersOf(Podman), start: startContainers } };

/** {killed, gone} of a line with both times. */
function deathOf(line) {
  const [killed, gone] = line.split(/\s+/).map(Number);
  return { killed, gone };
}

class Side extends ServedHost {
  static async boot(scene, name, engines) {
    const { check, standby } = SET_UPS[name];
    const fettle = name !== 'without';
    const spec = specYaml(standby, engines);
    const side = await super.boot(scene, { spec, files: [ENGINE], check, fettle, engines });
    return Object.assign(side, { name });
  }

  /** Does to the sick server what the case says. */
  async strike({ fault }) {
    const pid = await this.host.pidOf(SICK);
    const script = `${NOW}; ${fault}; ${NOW}`;
    const said = await this.host.run('sh', '-ec', script, 'fault', String(SICK.port), String(pid));
    this.fault = deathOf(said);
  }

  /** The first answer that a user got from the server, asked since then; by the wall clock. */
  #firstAnswer(node, since) {
    const answers = this.requests.filter(
      (one) => one.ok && one.at >= since && one.server === String(node.port),
    );
    return answers.length === 0 ? null : Math.min(...answers.map((one) => one.end));
  }

  /** When the sick server, in a state that lasts, served its users again. */
  served() {
    return this.#firstAnswer(SICK, this.fault.gone);
  }

  async keep(folder) {
    await super.keep(folder);
    fs.writeFileSync(path.join(folder, 'fault.json'), JSON.stringify(this.fault));
  }

  /** Requests without a whole answer, except those that an engine had when it died. */
  async #lost() {
    const crashed = await this.host.run('sh', '-c', 'cat /tmp/crashed 2>/dev/null || true');
    const deaths = [this.fault, ...crashed.split('\n').filter(Boolean).map(deathOf)];
    const serving = [{ from: this.fault.killed, until: Infinity }];
    const asked = this.requests.map((one) => ({ ...one, lost: one.ok ? '' : one.said }));
    return countLost(asked, { ...emptyStory(), serving, deaths });
  }

  async figures() {
    const since = (at) => at && at - this.fault.killed;
    const out = this.changes.find(
      (one) => one.server === SICK.name && one.state !== 'ready' && one.at >= this.fault.killed,
    );
    const { failed, how } = await this.#lost();
    const pages = (await this.host.pages()).filter((one) => one.status === 'firing');
    return {
      out_of_traffic_ms: since(out ? out.at : null),
      standby_serving_ms: SET_UPS[this.name].standby
        ? since(this.#firstAnswer(SPARE, this.fault.killed))
        : null,
      repaired_ms: since(this.served()),
      requests_lost: failed,
      pages: pages.length,
      how,
      told: pages.map((one) => one.text),
    };
  }
}

module.exports = { Side, RUNTIMES, SET_UPS };
