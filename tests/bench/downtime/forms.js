// What runs the engine before it has a guard: a unit or Compose. `fettle up` takes it over from the unit.
'use strict';

const fs = require('node:fs');
const { EVENTS } = require('../../support/js/docker_host.js');
const { runToEnd } = require('../../support/js/processes.js');
const device = require('./device.js');
const { ENGINE_HOME, ENGINE_PORT, SHARED } = require('./engines.js');

const STOP_SECONDS = 20;
const PROJECT = '/srv/llm';
const PROGRAMS = '/usr/local/bin';
const IMAGE = 'localhost/bare-engine';
/** An engine's image has glibc, libstdc++ and a shell. These are also all that the start script needs. */
const IMAGE_FILES = `/bin/sh /usr/bin/env /usr/bin/renice /usr/bin/rm /usr/bin/sleep \
$(ldconfig -p | grep -oE '/.*/lib(dl|pthread|resolv|rt|stdc\\+\\+)\\.so\\.[0-9]+$')`;

/**
 * @typedef {object} Settings
 * @property {import('./engines.js').Launch} launch
 * @property {string} program the real one
 * @property {string} [unit] more lines for the unit
 * @property {Record<string, object>} [services] more services for the Compose project
 *
 * @typedef {object} Form
 * @property {(settings: Settings) => Record<string, string>} files
 * @property {string} start a shell command
 * @property {string} restart the same
 * @property {() => Promise<number>} lastStop the seconds that it took
 */

/** @type {Form} */
const UNIT = {
  files: ({ launch, unit = 'Restart=on-failure' }) => ({
    '/etc/systemd/system/engine.service': `[Service]
ExecStart=${PROGRAMS}/${launch.words.join(' ')}
${launch.variables.map((one) => `Environment=${one}\n`).join('')}TimeoutStopSec=${STOP_SECONDS}
${unit}
[Install]
WantedBy=multi-user.target
`,
  }),
  start: 'systemctl enable --now engine',
  restart: 'systemctl restart engine',
  async lastStop() {
    const [began, ended] = await Promise.all(['ActiveExit', 'InactiveEnter']
      .map((name) => runToEnd('systemctl', ['show', '-P', `${name}TimestampMonotonic`, 'engine'])));
    return Math.max(0, (Number(ended) - Number(began)) / 1e6);
  },
};

/** @type {(launch: import('./engines.js').Launch) => string} a script that makes the engine's image */
const makeImage = ({ words: [name] }) => `#!/bin/sh -e
cd "$(mktemp -d)"
mkdir -m 1777 tmp
mkdir etc root
echo root:x:0:0::/root:/bin/sh >etc/passwd
files="${IMAGE_FILES}"
cp -L --parents $(for one in $files; do echo $one; ldd $one | grep -o '/[^ ]*'; done | sort -u) ${PROGRAMS}/${name} .
tar -c . | docker import --change 'ENTRYPOINT ["${PROGRAMS}/${name}"]' - ${IMAGE}
`;

/** vfs would copy the large engine for each container, so its top folder is mounted. @type {(settings: Settings) => object} */
const serviceOf = ({ launch, program }) => ({
  image: IMAGE,
  command: launch.words.slice(1),
  environment: launch.variables,
  restart: 'unless-stopped',
  stop_grace_period: `${STOP_SECONDS}s`,
  ports: [`127.0.0.1:${ENGINE_PORT}:${ENGINE_PORT}`],
  cap_add: ['SYS_NICE'],
  volumes: [
    `models:${ENGINE_HOME}`,
    ...[SHARED, `/${program.split('/')[1]}`].map((one) => `${one}:${one}:ro`),
    `${device.FOLDER}:${device.FOLDER}`,
    `/proc:${device.HOST_PROC}:ro`,
  ],
});

/** @type {Form} */
const COMPOSE = {
  files: (settings) => ({
    '/srv/make-image': makeImage(settings.launch),
    [`${PROJECT}/compose.yaml`]: JSON.stringify({ services: { engine: serviceOf(settings), ...settings.services }, volumes: { models: {} } }),
  }),
  start: `/srv/make-image && cd ${PROJECT} && docker compose up -d`,
  restart: `cd ${PROJECT} && docker compose restart engine`,
  async lastStop() {
    const events = fs.readFileSync(EVENTS, 'utf8').trim().split('\n').map((line) => JSON.parse(line))
      .filter(({ Actor }) => Actor.Attributes['com.docker.compose.service'] === 'engine');
    const untilExit = events.slice(0, events.findLastIndex(({ Action }) => Action === 'die') + 1);
    const signal = untilExit.slice(untilExit.findLastIndex(({ Action }) => Action === 'start')).find(({ Action }) => Action === 'kill');
    return signal ? (untilExit.at(-1).timeNano - signal.timeNano) / 1e9 : 0;
  },
};

/** @type {(guard: {inCompose?: boolean}) => Form} */
const formOf = (guard) => (guard.inCompose ? COMPOSE : UNIT);

module.exports = { PROGRAMS, PROJECT, formOf };
