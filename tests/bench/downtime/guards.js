// What guards the engine: Fettle and its rivals. tests/bench/README.md gives the reasons for their settings.
'use strict';

const { BRIDGE } = require('../../support/js/docker_host.js');
const { userManagerFiles } = require('../../support/js/systemd_host.js');
const { MAIN_PID } = require('./device.js');
const { ENGINE_PORT, SHARED } = require('./engines.js');
const { PROJECT } = require('./forms.js');

const GATEWAY_PORT = 8080;
const RECEIVER_PORT = 9099;
const RESTART = 'systemctl reset-failed engine; systemctl restart engine';
/** It is there if the alerts are to pass a real ntfy. */
const NTFY = `${SHARED}/ntfy`;
/** Fettle's container image, if a guard needs it. */
const IMAGE_FILE = `${SHARED}/image.tar`;
/** @type {(ip: string) => string} */
const receiverAt = (ip) => `--receiver http://${ip}:${RECEIVER_PORT}/hook`;
const RECEIVER_KIND = `$([ ! -x ${NTFY} ] || echo --receiver-kind ntfy)`;
const RECEIVER = `${receiverAt('127.0.0.1')} ${RECEIVER_KIND}`;
const SETUP = `fettle setup --yes ${RECEIVER}`;
const LISTEN = `--listen 127.0.0.1:${GATEWAY_PORT}`;
const FETTLE_IN_IMAGE = 'docker exec fettle-fettled-1 fettle';
const SETUP_IN_COMPOSE = `cd /srv && docker run --rm --network host --pid host -v /run/docker.sock:/run/docker.sock -v /srv:/out -w /out \
"$(docker load -i ${IMAGE_FILE} | sed 's/.*image: //')" fettle setup --compose fettle --yes ${RECEIVER} &&
cd fettle && docker compose up -d && until ${FETTLE_IN_IMAGE} spec | grep llm/engine; do sleep 1; done`;
/** @type {(launch: Launch) => string} */
const up = ({ words, variables }) => `systemctl disable --now engine &&
systemd-run --unit guard -p KillMode=mixed -p EnvironmentFile=-/run/nvml.env env ${variables.join(' ')} \
fettle up ${RECEIVER} ${LISTEN} -- ${words.join(' ')}`;
const HAS_UNIT = 'fettle spec | grep engine.service';

/**
 * @typedef {import('./engines.js').Engine} Engine
 * @typedef {import('./engines.js').Launch} Launch
 * @typedef {object} Guard
 * @property {number} interval the seconds between its checks
 * @property {(launch: Launch) => string} command starts it, in a shell
 * @property {(engine: Engine) => Record<string, string>} [files]
 * @property {string} [restart] the lines of the engine's unit, instead of Restart=on-failure
 * @property {number} [port] the gateway's, if users go there
 * @property {boolean} [isFettle]
 * @property {string} [cli] Fettle's command, instead of `fettle`
 * @property {boolean} [isParent] it starts the engine itself, instead of the unit
 * @property {boolean} [inCompose] Compose runs the engine, instead of the unit
 * @property {boolean} [isImage] Fettle runs from its image, and is not installed
 * @property {boolean} [inParts] the engine has a worker on a second host
 * @property {boolean} [isReversed] the spec lists that worker first
 * @property {boolean} [inCluster] the engine's host is a member of CLUSTER
 */

/** @type {(engine: Engine, seconds: number) => string} */
const askForTokens = ({ model }, seconds) => `curl -sf -m ${seconds} 127.0.0.1:${ENGINE_PORT}/v1/chat/completions -H content-type:application/json \
-d '${JSON.stringify({ model, messages: [{ role: 'user', content: 'hi' }], max_tokens: 4, temperature: 0 })}'`;

/** @type {(engine: Engine) => string} */
const script = (engine) => `#!/bin/sh
failures=0
while sleep 30; do
  if ${askForTokens(engine, 30)} >/dev/null; then failures=0; else failures=$((failures + 1)); fi
  if [ $failures = 3 ]; then ${RESTART}; failures=0; sleep 120; fi
done
`;

/**
 * It checks the text too, and gives up just before a cycle. A process that has not served yet gets two minutes.
 * @type {(engine: Engine) => string}
 */
const monitCheck = (engine) => `#!/bin/sh
${askForTokens(engine, 29)} | grep -qF '${JSON.stringify(engine.response('hi', 4)).slice(1, -1)}' && exec touch /run/served
[ ${MAIN_PID} -nt /run/served ] && [ $(($(date +%s) - $(stat -c %Y ${MAIN_PID}))) -lt 120 ]
`;

const MONITRC = `set daemon 10
check process engine with pidfile ${MAIN_PID}
  start program = "/bin/sh -c '${RESTART}'" with timeout 10 seconds
  stop program = "/bin/systemctl stop engine"
check program tokens with path /srv/check timeout 40 seconds
  if status != 0 for 3 cycles then exec "/bin/sh -c '${RESTART}'" repeat every 6 cycles
`;

/**
 * The engine's host comes first, and users enter at the second. Three members observe a node, by a hash of the names.
 * With these names the engine's host is not among them.
 */
const CLUSTER = ['gpu2', 'gpu1', 'gpu3', 'gpu4'];

/** As the manual does: three voters, and the engine's host as an agent. @param {import('../../support/js/systemd_host.js').SystemdHost[]} hosts */
async function formCluster([engine, entry, ...voters]) {
  const receiver = receiverAt(engine.address);
  await entry.run('sh', '-c', `fettle setup --yes ${receiver} ${RECEIVER_KIND} --cluster llm --address ${entry.address} \
--listen :${GATEWAY_PORT} http://${engine.address}:${ENGINE_PORT}`);
  for (const host of [...voters, engine]) {
    const name = (await host.run('hostname')).trim();
    const invitation = await entry.run('fettle', 'member', 'invite', name, '--role', host === engine ? 'agent' : 'voter');
    await host.run('sh', '-c', `${/^fettle join .*/m.exec(invitation)?.[0]} --yes ${receiver}`);
  }
  await entry.run('sh', '-c', HAS_UNIT);
}

/**
 * The three ways to put Fettle in the engine's place, as the manual gives them. Compose's commands run in the project's folder.
 * @type {Record<string, {install: (launch: Launch) => string, cli: string}>}
 */
const WAYS = {
  command: {
    install: ({ words, variables }) => `${variables.join(' ')} fettle up --name chat --in-place --install ${RECEIVER} -- ${words.join(' ')}`,
    cli: 'fettle --name chat',
  },
  unit: { install: () => `fettle setup --in-place --yes ${RECEIVER}`, cli: 'fettle' },
  compose: {
    install: () => `fettle setup --in-place --yes ${receiverAt(BRIDGE)} ${RECEIVER_KIND} && docker compose up -d`,
    cli: `docker compose --project-directory ${PROJECT} exec engine /.fettle/fettle`,
  },
};

/** The user is root, because the engine must be able to raise its priority. */
const LOG_IN = 'systemctl start user@0 && env -i -C /srv HOME=/root PATH=/usr/local/bin:/usr/bin $(cat /run/nvml.env 2>/dev/null)';
const IN_PLACE = { isFettle: true, interval: 30, port: ENGINE_PORT };

/** @type {Record<string, Guard>} */
const WAY_GUARDS = {
  command_in_place: {
    ...IN_PLACE, isParent: true, cli: WAYS.command.cli, files: () => userManagerFiles,
    command: (launch) => `systemctl disable --now engine && ${LOG_IN} ${WAYS.command.install(launch)}`,
  },
  unit_in_place: { ...IN_PLACE, command: WAYS.unit.install },
  compose_in_place: {
    ...IN_PLACE, isParent: true, inCompose: true, cli: WAYS.compose.cli,
    command: (launch) => `cd ${PROJECT} && ${WAYS.compose.install(launch)}`,
  },
};

const SYSTEMD_ALONE = { interval: 0, command: () => 'true', restart: 'Restart=always\nRestartSec=3' };
const IN_PARTS = { isFettle: true, inParts: true, interval: 30, port: GATEWAY_PORT, command: () => "fettle spec | grep 'parts:.*gpu2'" };

/** @type {Record<string, Guard>} */
const GUARDS = {
  ...WAY_GUARDS,
  gateway: { isFettle: true, interval: 30, port: GATEWAY_PORT, command: () => `${SETUP} ${LISTEN} && ${HAS_UNIT}` },
  fettle: { isFettle: true, interval: 30, command: () => `${SETUP} --no-gateway && ${HAS_UNIT}` },
  up: { isFettle: true, isParent: true, interval: 30, port: GATEWAY_PORT, command: up },
  up_direct: { isFettle: true, isParent: true, interval: 30, command: up },
  compose: { isFettle: true, inCompose: true, interval: 30, port: GATEWAY_PORT, command: () => `${SETUP} ${LISTEN} && fettle spec | grep llm/engine` },
  compose_image: { isFettle: true, inCompose: true, isImage: true, interval: 30, port: GATEWAY_PORT, cli: FETTLE_IN_IMAGE, command: () => SETUP_IN_COMPOSE },
  member: { isFettle: true, inCluster: true, interval: 30, port: GATEWAY_PORT, command: () => 'fettle status' },
  parts: IN_PARTS,
  parts_reversed: { ...IN_PARTS, isReversed: true },
  unit: SYSTEMD_ALONE,
  parts_unit: { ...SYSTEMD_ALONE, inParts: true },
  script: { interval: 30, command: () => 'systemd-run --unit guard /srv/script', files: (engine) => ({ '/srv/script': script(engine) }) },
  monit: {
    interval: 10,
    command: () => `chmod 600 /srv/monitrc && ${SHARED}/monit -t -c /srv/monitrc && systemd-run --unit guard ${SHARED}/monit -I -c /srv/monitrc`,
    files: (engine) => ({ '/srv/monitrc': MONITRC, '/srv/check': monitCheck(engine) }),
  },
};

/** Where the engine listens. @type {(guard: {inCompose?: boolean, inCluster?: boolean, inParts?: boolean}) => string} */
const engineIp = (guard) => (guard.inCompose || guard.inCluster || guard.inParts ? '0.0.0.0' : '127.0.0.1');

module.exports = { CLUSTER, GATEWAY_PORT, GUARDS, IMAGE_FILE, NTFY, RECEIVER_PORT, WAYS, WAY_GUARDS, engineIp, formCluster, receiverAt };
