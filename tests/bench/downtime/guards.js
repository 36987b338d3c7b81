// What guards the engine: Fettle and its rivals. tests/bench/README.md gives the reasons for their settings.
'use strict';

const { ENGINE_PORT, SHARED } = require('./engines.js');

const GATEWAY_PORT = 8080;
const RECEIVER_PORT = 9099;
const RESTART = 'systemctl reset-failed engine; systemctl restart engine';
/** It is there if the alerts are to pass a real ntfy. */
const NTFY = `${SHARED}/ntfy`;
const RECEIVER = `--receiver http://127.0.0.1:${RECEIVER_PORT}/hook$([ ! -x ${NTFY} ] || echo ' --receiver-kind ntfy')`;
const SETUP = `systemd-sysusers && fettle setup --yes ${RECEIVER}`;
const UP = `systemctl disable --now engine &&
systemd-run --unit guard -p KillMode=mixed -p EnvironmentFile=-/run/nvml.env fettle up ${RECEIVER} --listen 127.0.0.1:${GATEWAY_PORT} -- /srv/start`;
const HAS_UNIT = 'fettle spec | grep engine.service';

/**
 * @typedef {import('./engines.js').Engine} Engine
 * @typedef {object} Guard
 * @property {number} interval the seconds between its checks
 * @property {string} command starts it, in a shell
 * @property {(engine: Engine) => Record<string, string>} [files]
 * @property {string} [restart] the lines of the engine's unit, instead of Restart=on-failure
 * @property {number} [port] for users, instead of the engine's
 * @property {boolean} [isFettle]
 * @property {boolean} [isParent] it starts the engine itself, instead of the unit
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
[ /run/engine.pid -nt /run/served ] && [ $(($(date +%s) - $(stat -c %Y /run/engine.pid))) -lt 120 ]
`;

const MONITRC = `set daemon 10
check process engine with pidfile /run/engine.pid
  start program = "/bin/sh -c '${RESTART}'" with timeout 10 seconds
  stop program = "/bin/systemctl stop engine"
check program tokens with path /srv/check timeout 40 seconds
  if status != 0 for 3 cycles then exec "/bin/sh -c '${RESTART}'" repeat every 6 cycles
`;

/** @type {Record<string, Guard>} */
const GUARDS = {
  gateway: { isFettle: true, interval: 30, port: GATEWAY_PORT, command: `${SETUP} --listen 127.0.0.1:${GATEWAY_PORT} && ${HAS_UNIT}` },
  fettle: { isFettle: true, interval: 30, command: `${SETUP} --no-gateway && ${HAS_UNIT}` },
  up: { isFettle: true, isParent: true, interval: 30, port: GATEWAY_PORT, command: UP },
  up_direct: { isFettle: true, isParent: true, interval: 30, command: UP },
  unit: { interval: 0, command: 'true', restart: 'Restart=always\nRestartSec=3' },
  script: { interval: 30, command: 'systemd-run --unit guard /srv/script', files: (engine) => ({ '/srv/script': script(engine) }) },
  monit: {
    interval: 10,
    command: `chmod 600 /srv/monitrc && ${SHARED}/monit -t -c /srv/monitrc && systemd-run --unit guard ${SHARED}/monit -I -c /srv/monitrc`,
    files: (engine) => ({ '/srv/monitrc': MONITRC, '/srv/check': monitCheck(engine) }),
  },
};

module.exports = { GUARDS, NTFY, RECEIVER_PORT };
