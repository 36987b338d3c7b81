// The second host of a model in two parts: its unit, its faults, and Fettle's setup by the manual.
'use strict';

const path = require('node:path');
const { setTimeout: sleepMs } = require('node:timers/promises');
const { addFiles } = require('../../support/js/systemd_host.js');
const { OFF_SECONDS } = require('./cases.js');
const device = require('./device.js');
const { machineOf } = require('./draws.js');
const { ENGINES, ENGINE_NICE } = require('./engines.js');
const { PROGRAMS, formOf } = require('./forms.js');
const { GATEWAY_PORT, GUARDS, receiverAt } = require('./guards.js');

/** @typedef {import('../../support/js/systemd_host.js').SystemdHost} SystemdHost */

const SPEC = '/etc/fettle/conf.d/services.yaml';
const REVERSE = `sed -i -E 's/parts: \\[(\\{[^}]*\\}), (\\{[^}]*\\})\\]/parts: [\\2, \\1]/' ${SPEC} && grep 'parts: .{host: gpu2' ${SPEC} &&
fettle apply -f ${path.dirname(SPEC)}`;

/** @type {(tree: string, cell: import('./cases.js').Cell, program: string) => void} `program` is the head's */
function addWorker(tree, cell, program) {
  const engine = ENGINES[cell.engine];
  const { worker, workerProgram } = /** @type {import('./engines.js').Parts} */ (engine.parts);
  const { step, prefill } = machineOf(cell);
  addFiles(tree, {
    [`${PROGRAMS}/${worker.words[0]}`]: `#!/bin/sh
mkdir -p ${device.FOLDER} && cd ${device.FOLDER} && rm -f fault
echo ${step} ${prefill} 0 ${device.CPU_SHARE} >settings
echo $$ | tee ${device.MAIN_PID} >pid
echo ${ENGINE_NICE} >/proc/self/autogroup; renice -n ${ENGINE_NICE} -p $$ >/dev/null
exec env ${engine.onDevice(workerProgram(program))} "$@"
`,
    ...formOf({}).files({ launch: worker, program, unit: GUARDS[cell.guard].restart }),
  });
}

/** @type {(hosts: SystemdHost[], guard: import('./guards.js').Guard) => Promise<void>} */
async function setUpParts([head, worker], guard) {
  if (!guard.isFettle) return;
  const receiver = receiverAt(head.address);
  const invitation = await head.run('sh', '-c', `fettle setup --yes ${receiver} --invite gpu2 --listen :${GATEWAY_PORT}`);
  await worker.run('sh', '-c', `${/fettle join \S+ --token \w+/.exec(invitation)?.[0]} --yes ${receiver}`);
  if (guard.isReversed) await head.run('sh', '-c', REVERSE);
}

/** @type {(fault: string) => string} */
const failDevice = (fault) => `${process.execPath} -e 'require("/opt/shared/tests/bench/downtime/device.js").fail("${fault}")'`;

/** @type {Record<string, string>} */
const ORDERS = {
  restart: 'systemctl restart engine',
  kill: `kill -KILL $(cat ${device.MAIN_PID})`,
  term: `kill -TERM $(cat ${device.MAIN_PID})`,
  stop: `kill -STOP $(cat ${device.FOLDER}/pid)`,
  hang: failDevice('hang'),
  spin: failDevice('spin'),
};

/** Carries out what driver.js asks for. @type {(hosts: SystemdHost[], order: string) => Promise<unknown>} */
async function atWorker([head, worker], order) {
  if (order === 'power') return worker.powerOff(head);
  if (order !== 'boot') return worker.run('sh', '-c', ORDERS[order]);
  await sleepMs(1000 * OFF_SECONDS);
  return worker.powerOn(head);
}

module.exports = { addWorker, atWorker, setUpParts };
