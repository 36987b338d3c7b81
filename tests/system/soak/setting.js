// Setting: the processes of a soak, on loopback: three voters, the nodes, a real HAProxy and a
// webhook receiver. It also asks them, and waits for them.
'use strict';

const fs = require('node:fs');
const path = require('node:path');
const { setTimeout: sleep } = require('node:timers/promises');
const { BIN, freePort } = require('../../support/js/scene.js');
const { SmallGroup, NAMES } = require('../../support/js/small_group.js');
const { Membership } = require('../nemesis/membership.js');
const { CountedSocket } = require('../../support/js/counted_socket.js');
const { haproxyAnswers, haproxyConfig, startHaproxy } = require('../../support/js/haproxy.js');
const { parseServersState } = require('../../support/js/haproxy_watch.js');
const { request } = require('../../support/js/http.js');
const { Receiver } = require('../../support/js/receiver.js');
const { STEERS, STEPS, makeTargets, specText } = require('./spec.js');

/** The limit of every wait. The soak judges no speed: it may share its cores with compilers. */
const PATIENCE_MS = 180000;
const ANSWER_MS = 30000;
const LOOK_AGAIN_MS = 250;

class Setting {
  constructor(scene, nodes) {
    Object.assign(this, { scene, processes: scene.processes, names: NAMES });
    this.targets = makeTargets(nodes);
    this.allTargets = Object.values(this.targets).flat();
    this.servers = [...this.targets.flapping, ...this.targets.pairs].flatMap((one) => one.nodes);
    this.receiver = new Receiver(scene.bus);
    this.membership = new Membership(this);
    this.paused = new Set();
    this.stepsFile = path.join(scene.folder, 'steps');
    this.gateFile = path.join(scene.folder, 'gate');
  }

  async start() {
    const { scene } = this;
    for (const target of this.allTargets) this.startTarget(target);
    this.haproxy = haproxyConfig(scene.folder, await freePort(), this.servers);
    await startHaproxy(this.processes, this.haproxy);
    await this.until('HAProxy answers', () => this.stateOf(this.servers[0].name));
    await this.#untilTargetsAnswer();
    this.ear = new CountedSocket(path.join(scene.folder, 'ear.sock'), this.haproxy.socket);
    await this.ear.listen();
    this.hook = await freePort();
    await this.receiver.listen(this.hook);
    const program = this.#writeProgram();
    const haproxy = { ...this.haproxy, socket: this.ear.path };
    this.group = await SmallGroup.make(scene, {
      spec: specText(this.targets, { haproxy, hook: this.hook, program }),
      allow: { [STEERS]: [haproxy.socket] },
      exec: [program],
    });
    for (const name of NAMES) this.launch(name);
    await this.ready();
    await this.whole();
  }

  /** The program of a playbook notes each act. The second step lasts while the gate file exists. */
  #writeProgram() {
    const program = this.scene.write('step.sh', `#!/bin/sh
echo "$1" >> ${this.stepsFile}
while [ "$1" = ${STEPS[1]} ] && [ -e ${this.gateFile} ]; do sleep 0.2; done
`);
    fs.chmodSync(program, 0o755);
    return program;
  }

  startTarget({ name, nodes }) {
    const args = ['--first-port', String(nodes[0].port), '--count', String(nodes.length)];
    this.processes.start(name, path.join(BIN, 'fettle-soak-target'), args);
  }

  async #untilTargetsAnswer() {
    for (const { name, nodes } of this.allTargets)
      await this.until(`${name} answers`, () => request({ port: nodes[0].port, path: '/health' }));
  }

  /** Lets time pass. Throws if the run cannot go on: a signal, or a process ended by itself. */
  async pass(ms, over = () => false) {
    const end = performance.now() + ms;
    do {
      await sleep(Math.max(1, Math.min(end - performance.now(), LOOK_AGAIN_MS)));
      if (this.scene.bus.failure) throw this.scene.bus.failure;
    } while (performance.now() < end - 1 && !over());
  }

  /** The first truthy answer of `look`. An error of `look` means "not yet". */
  async until(what, look) {
    const end = performance.now() + PATIENCE_MS;
    let problem = '';
    while (performance.now() < end) {
      try {
        const fact = await look();
        if (fact) return fact;
      } catch (error) {
        problem = ` (${error.message})`;
      }
      await this.pass(LOOK_AGAIN_MS);
    }
    throw new Error(`not within ${PATIENCE_MS / 1000} s: ${what}${problem}`);
  }

  /** HAProxy's own word on a server. Callers within a short time share one question. */
  async stateOf(server) {
    if (!this.table || performance.now() - this.table.at > LOOK_AGAIN_MS) {
      const answer = haproxyAnswers(this.haproxy.watchSocket, 'show servers state');
      this.table = { at: performance.now(), states: answer.then(parseServersState) };
    }
    return (await this.table.states).get(server);
  }

  async restartHaproxy() {
    await this.kill('haproxy');
    await startHaproxy(this.processes, this.haproxy);
    this.table = null;
  }

  socket(name) {
    return this.group.member(name).socket;
  }

  ask(name, asked) {
    return request({ socketPath: this.socket(name), timeoutMs: ANSWER_MS, ...asked });
  }

  /** The body of a good answer. Asks again until there is one. */
  async text(name, where, more = {}) {
    const { body } = await this.until(`${name} answers ${where}`, async () => {
      const answer = await this.ask(name, { path: where, ...more });
      if (answer.status >= 300) throw new Error(`${answer.status} ${answer.body}`);
      return answer;
    });
    return body;
  }

  async json(name, where, more) {
    return JSON.parse(await this.text(name, where, more));
  }

  /** The members that neither are paused nor dead. */
  awake() {
    const { started } = this.processes;
    return NAMES.filter((name) => !this.paused.has(name) && !started.get(name).ended);
  }

  leader() {
    return this.until('a member that is awake leads', async () => {
      const { leader } = await this.group.get(this.awake()[0], '/v1/members?consistency=stale');
      return this.awake().includes(leader) && leader;
    });
  }

  /** Every member has caught up, and the group counts none as lost. */
  async ready() {
    for (const name of NAMES) {
      await this.until(`${name} is ready`, async () =>
        (await this.json(name, '/v1/members')).members.every((one) => !one.lost_since),
      );
    }
  }

  /** Every node is healthy and in service, for the group and at HAProxy. */
  whole() {
    return this.until('every node is healthy and in service', async () => {
      const { nodes } = await this.json(STEERS, '/v1/nodes');
      const odd = nodes.find((one) => one.verdict !== 'healthy' || one.admin !== 'in_service');
      if (odd) throw new Error(`${odd.name} is ${odd.verdict} and ${odd.admin}`);
      for (const { name } of this.servers)
        if ((await this.stateOf(name)) !== 'ready') throw new Error(`HAProxy keeps ${name} out`);
      return nodes.length > 0;
    });
  }

  launch(name) {
    this.group.launch(name);
  }

  kill(name) {
    return this.processes.kill(name).exit;
  }

  /** Runs `body(resume)` while the members are stopped by SIGSTOP. */
  async whilePaused(names, body) {
    for (const name of names) {
      this.processes.signal(name, 'SIGSTOP');
      this.paused.add(name);
    }
    const resume = () => {
      for (const name of names)
        if (this.paused.delete(name)) this.processes.signal(name, 'SIGCONT');
    };
    await this.until(`${names} stand still`, () => names.every((name) => this.processes.standsStill(name)))
      .then(() => body(resume))
      .finally(resume);
  }
}

module.exports = { Setting };
