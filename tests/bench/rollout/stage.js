// The stage of the bench 'rollout': a host that serves, and a new version for its model servers.
'use strict';

const fs = require('node:fs');
const path = require('node:path');
const { NODES, PAGER, SITE, unitOf } = require('../../support/js/heal_host.js');
const { ServedHost, SOCKET, TRAFFIC } = require('../lib/served_host.js');

const PROGRAM = '/usr/local/lib/fettle/set-version';
const LOOK_EVERY_MS = 200;
const ENDS_MS = 900000;

/** What it is written in is clear, whatever Fettle puts before it. */
const SQL = 'SELECT name, count(*) FROM users JOIN orders ON users.id = orders.user_id WHERE total > 10 GROUP BY name';

/** With `blue_green` the others take the place of the first one. */
const nodeYaml = (strategy) => (node, index) => {
  const role = strategy === 'blue_green' && index > 0 ? ', role: standby' : '';
  const address = `127.0.0.1:${node.port}`;
  return `      - {name: ${node.name}, address: "${address}", host: gpu1, unit: ${unitOf(node)}${role}}\n`;
};
const STEPS = { weighted: '\n    steps: [20%, 50%, 100%]' };

/** The canary knows what the model answers, and so notices one that answers something else. */
const specYaml = ({ strategy }) => `version: 1
services:
  - name: chat
    engine: vllm
    model: {id: guesslang}
    nodes:
${NODES.map(nodeYaml(strategy)).join('')}\
    probes:
      - name: canary
        interval: 5s
        request: {prompt: ${JSON.stringify(SQL)}, max_tokens: 1}
        pass: "text.startsWith('sql')"
${TRAFFIC}\
rollouts:
  - name: chat-v2
    service: chat
    strategy: ${strategy}${STEPS[strategy] || ''}
    change:
      action: exec.run
      input: {command: [${PROGRAM}, v2]}
      compensate: {action: exec.run, input: {command: [${PROGRAM}, v1]}}
    verify: {for: 15s, warm_up: 5s}
receivers:
  - {name: oncall, kind: webhook, url: "http://127.0.0.1:${PAGER}/hook"}
route: {receiver: oncall}
`;

const MEMBER = `name: gpu1
spec: [/etc/fettle/conf.d/*.yaml]
allow: {haproxy: [${SOCKET}], units: ["model@*.service"], exec: [${PROGRAM}]}
`;

/** The versions, and what sets one. */
function filesOf(one) {
  const server = `${process.execPath} ${SITE}/trial/model_server.js --port %i --faults`;
  return [
    { file: `${SITE}/versions/v1`, text: '{}' },
    { file: `${SITE}/versions/v2`, text: JSON.stringify(one.fault) },
    { file: PROGRAM, text: fs.readFileSync(path.join(__dirname, 'set_version.sh')), mode: 0o755 },
    {
      file: 'etc/systemd/system/model@.service.d/bench.conf',
      text: `[Service]\nExecStart=\nExecStart=${SITE}/bench/rollout/engine.sh %i ${server}\n`,
    },
  ];
}

class Stage extends ServedHost {
  static boot(scene, one) {
    return super.boot(scene, { spec: specYaml(one), member: MEMBER, files: filesOf(one) });
  }

  async look() {
    return (await this.host.ask('rollout', 'status')).rollouts[0];
  }

  /** Starts the rollout and follows it: {state, reason, began, decided}, by the wall clock. */
  async release() {
    const began = Date.now();
    let decided = null;
    await this.host.run('fettle', 'rollout', 'start', 'chat-v2', '--no-wait');
    for (;;) {
      const now = await this.look();
      if (now.state === 'going_back') decided ??= Date.now();
      if (now.finished_at) return { state: now.state, reason: now.reason, began, decided };
      if (Date.now() > began + ENDS_MS) throw new Error(`it does not end: ${JSON.stringify(now)}`);
      await this.bus.pass(LOOK_EVERY_MS);
    }
  }
}

module.exports = { Stage, CANARY_PROMPT: SQL };
