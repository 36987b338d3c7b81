// The stage of the bench 'drill': a host that serves, and a drill that breaks one of its servers.
'use strict';

const fs = require('node:fs');
const { CLOCK_SHIM } = require('../../system/nemesis/cluster.js');
const { NODES, PAGER, SITE, unitOf } = require('../../support/js/heal_host.js');
const { ServedHost, SOCKET, TRAFFIC } = require('../lib/served_host.js');

const SICK = 'chat-b';
const LOOK_EVERY_MS = 200;
const ENDS_MS = 600000;
const HOUR_MS = 3600000;
const CLOCK = `${SITE}/clock`;
const HEAL = '/usr/local/lib/fettle/heal';

const nodeYaml = (node) =>
  `      - {name: ${node.name}, address: "127.0.0.1:${node.port}", host: gpu1, unit: ${unitOf(node)}}\n`;

const PLAYBOOK = `playbooks:
  - name: replace-sick-node
    mode: enforce
    trigger: {verdict: down, services: [chat]}
    limits: {max_attempts: 2, window: 1h}
    steps:
      - {id: out, action: traffic.isolate}
      - {id: heal, action: unit.restart}
      - {id: back, action: wait.healthy}
      - {id: return, action: traffic.restore}
`;

const specYaml = ({ fault, lasts = '1m', expect = '{}', playbook }) => `version: 1
services:
  - name: chat
    engine: vllm
    model: {id: guesslang}
    nodes:
${NODES.map(nodeYaml).join('')}${TRAFFIC}${playbook ? PLAYBOOK : ''}\
drills:
  - {name: break-one, service: chat, node: ${SICK}, fault: ${fault}, lasts: ${lasts}, expect: ${expect}}
receivers:
  - {name: oncall, kind: webhook, url: "http://127.0.0.1:${PAGER}/hook"}
route: {receiver: oncall}
`;

const MEMBER = `name: gpu1
spec: [/etc/fettle/conf.d/*.yaml]
allow: {haproxy: [${SOCKET}], units: ["model@*.service"], exec: [${HEAL}], nftables: true}
`;

/** Fettle goes by a wall clock that the bench can set. */
const FILES = () => [
  { file: CLOCK, text: Buffer.alloc(8) },
  { file: `${SITE}/clock.so`, text: fs.readFileSync(CLOCK_SHIM), mode: 0o755 },
  {
    file: 'etc/systemd/system/fettled.service.d/clock.conf',
    text: `[Service]\nEnvironment=LD_PRELOAD=${SITE}/clock.so FETTLE_CLOCK_FILE=${CLOCK}\n`,
  },
];

/** The next time after a whole day at which people work, in UTC. */
function nextWorkingTime(now) {
  const date = new Date(now + 25 * HOUR_MS);
  date.setUTCHours(10, 0, 0, 0);
  while (date.getTime() < now + 25 * HOUR_MS || [0, 6].includes(date.getUTCDay())) {
    date.setUTCDate(date.getUTCDate() + 1);
  }
  return date.getTime();
}

class Stage extends ServedHost {
  static boot(scene, one) {
    return super.boot(scene, { spec: specYaml(one), member: MEMBER, files: FILES() });
  }

  async #report() {
    const { reports } = (await this.host.ask('drill', 'list')).drills[0];
    return reports.at(-1);
  }

  /** Begins the drill and gives its report. `meets`: happens once the node is broken. */
  async play({ meets }) {
    await this.host.run('fettle', 'drill', 'start', 'break-one', '--no-wait');
    const end = Date.now() + ENDS_MS;
    for (let met = !meets; ; ) {
      const report = await this.#report();
      if (report.finished_at) return report;
      if (!met && report.state === 'broken') {
        met = true;
        await meets(this);
      }
      if (Date.now() > end) throw new Error(`it does not end: ${JSON.stringify(report)}`);
      await this.bus.pass(LOOK_EVERY_MS);
    }
  }

  kill(name) {
    const node = NODES.find((one) => one.name === name);
    return this.host.run('systemctl', 'kill', '--signal=KILL', unitOf(node));
  }

  /** It is a working day by Fettle's clock, and a day after the drill. */
  async waitForWorkingDay() {
    const ahead = Buffer.alloc(8);
    ahead.writeBigInt64LE(BigInt(nextWorkingTime(Date.now()) - Date.now()) * 1_000_000n);
    const octal = [...ahead].map((byte) => `\\${byte.toString(8).padStart(3, '0')}`).join('');
    // The same file: it is mapped.
    await this.host.run('sh', '-c', `printf '${octal}' | dd of=${CLOCK} conv=notrunc status=none`);
    return this.host.untilStatus('the playbook asks', 10000, (status) => status.doubts[0]?.asks);
  }

  /** The server dies once more: {state, out} of the run that waits for a person, and of the node. */
  async dieAgain(name) {
    await this.kill(name);
    const node = await this.host.untilNode(name, 'is out', 10000, (seen) => seen.admin === 'isolated');
    const { awaiting } = await this.host.ask('status');
    return { admin: node.admin, asks: awaiting.map((run) => run.playbook) };
  }
}

module.exports = { Stage, SICK };
