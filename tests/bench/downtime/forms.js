// What runs the engine: a unit or Compose. `fettle up` takes it over from the unit.
'use strict';

const fs = require('node:fs');
const { IMAGE } = require('../../support/js/container_runtime.js');
const { EVENTS } = require('../../support/js/docker_host.js');
const { runToEnd } = require('../../support/js/processes.js');
const device = require('./device.js');
const { ENGINE_PORT, SHARED } = require('./engines.js');

const STOP_SECONDS = 20;
const PROJECT = '/srv/llm/compose.yaml';

/**
 * @typedef {object} Form
 * @property {(program: string, restart?: string) => Record<string, string>} files `restart`: the lines of a unit
 * @property {string} start a shell command
 * @property {string} restart the same
 * @property {() => Promise<number>} lastStop the seconds that it took
 */

/** @type {Form} */
const UNIT = {
  files: (_, restart = 'Restart=on-failure') => ({
    '/etc/systemd/system/engine.service': `[Service]\nExecStart=/srv/start\nTimeoutStopSec=${STOP_SECONDS}\n${restart}\n[Install]\nWantedBy=multi-user.target\n`,
  }),
  start: 'systemctl enable --now engine',
  restart: 'systemctl restart engine',
  async lastStop() {
    const [began, ended] = await Promise.all(['ActiveExit', 'InactiveEnter']
      .map((name) => runToEnd('systemctl', ['show', '-P', `${name}TimestampMonotonic`, 'engine'])));
    return Math.max(0, (Number(ended) - Number(began)) / 1e6);
  },
};

/** The image is almost empty, so the container gets the top folder of the engine's program. @type {(program: string) => object} */
const serviceOf = (program) => ({
  image: IMAGE,
  entrypoint: ['/srv/start'],
  command: [program, '--port', String(ENGINE_PORT)], // only for setup, which knows an engine's container by it
  restart: 'unless-stopped',
  stop_grace_period: `${STOP_SECONDS}s`,
  ports: [`127.0.0.1:${ENGINE_PORT}:${ENGINE_PORT}`],
  cap_add: ['SYS_NICE'],
  volumes: [
    ...['/srv/start', SHARED, `/${program.split('/')[1]}`].map((one) => `${one}:${one}:ro`),
    `${device.FOLDER}:${device.FOLDER}`,
    `/proc:${device.HOST_PROC}:ro`,
  ],
});

/** @type {Form} */
const COMPOSE = {
  files: (program) => ({ [PROJECT]: JSON.stringify({ services: { engine: serviceOf(program) } }) }),
  start: `docker compose -f ${PROJECT} up -d`,
  restart: `docker compose -f ${PROJECT} restart`,
  async lastStop() {
    const events = fs.readFileSync(EVENTS, 'utf8').trim().split('\n').map((line) => JSON.parse(line))
      .filter(({ Actor }) => Actor.Attributes['com.docker.compose.service'] === 'engine');
    const untilExit = events.slice(0, events.findLastIndex(({ Action }) => Action === 'die') + 1);
    const signal = untilExit.slice(untilExit.findLastIndex(({ Action }) => Action === 'start')).find(({ Action }) => Action === 'kill');
    return signal ? (untilExit.at(-1).timeNano - signal.timeNano) / 1e9 : 0;
  },
};

/** @type {(guard: import('./guards.js').Guard) => Form} */
const formOf = (guard) => (guard.inCompose ? COMPOSE : UNIT);

module.exports = { formOf };
