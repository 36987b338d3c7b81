// The three ways to put Fettle in an engine's place, crossed with the events of its life. Each way and engine has a booted
// host of the downtime benchmark, which gets the events in turn. Only the client and the receiver judge.
'use strict';

const device = require('../../bench/downtime/device.js');
const { SHARED } = require('../../bench/downtime/engines.js');
const { WAYS } = require('../../bench/downtime/guards.js');
const { unavailable } = require('../../engines/servers.js');
const { Docker } = require('../../support/js/docker_host.js');
const { skipWithoutRoot } = require('../../support/js/systemd_host.js');
const { Box, INSTALLED, UPGRADE, inTurn, installPackage, table } = require('./way_box.js');

const CRASH = `kill -KILL $(cat ${device.MAIN_PID})`;
const HANG = `${process.execPath} -e "require('${SHARED}/tests/bench/downtime/device.js').fail('hang')"`;

const EVENTS = {
  crash: (box) => box.survivesAndReports(CRASH, /signal 9 \(SIGKILL\)[^]*(serves|responds) again/),
  hang: (box) => box.survivesAndReports(HANG, /does not serve[^]*responds again/),
  async reboot(box) {
    await box.reboot();
    await box.untilServed();
    await box.survivesAndReports(CRASH, /keeps failing/); // so the history has outlasted the reboot
  },
  async upgrade(box) {
    await box.losesNothing(() => box.asRoot(installPackage(UPGRADE)));
    await box.asOwner(box.owner.upgrade?.(box.launch) ?? '');
    await box.untilRunning(UPGRADE);
    await box.untilServed();
    await box.survives(CRASH);
  },
  async uninstall(box) {
    const output = await box.asOwner('fettle uninstall --yes');
    await box.asOwner(box.owner.afterUninstall?.(output, box.launch) ?? '');
    await box.untilRunning(null);
    await box.untilServed();
  },
  async 'a reboot after uninstall'(box) {
    await box.reboot();
    await box.asOwner(box.owner.startAfterBoot?.(box.launch) ?? '');
    await box.untilServed();
    await box.untilRunning(null);
  },
  async "a new installation, the package's removal and a reboot"(box) {
    await box.install();
    await box.untilServed();
    await box.asRoot('dpkg --remove fettle');
    await box.untilServed();
    await box.reboot();
    await box.untilServed();
    await box.untilRunning(box.owner.outlastsPackage ? INSTALLED : null);
  },
};

const live = (events) => async (row, scene, way, engine, boxes) => {
  const box = new Box(way, engine);
  boxes.push(box);
  await box.boot(scene);
  await box.untilServed();
  await box.install();
  await box.untilServed();
  await inTurn(row, events.map((event) => [event, () => EVENTS[event](box)]));
};

table('every way, real engine and event', {
  skip: Docker.skip(__filename) || unavailable('llamacpp') || unavailable('ollama'),
  ways: Object.keys(WAYS), engines: ['llamacpp', 'ollama'], upgrades: true,
}, live(Object.keys(EVENTS)));
table('without Docker, at the emulated vLLM', { skip: skipWithoutRoot(__filename), ways: ['command', 'unit'], engines: ['vllm'] },
  live(['crash', 'uninstall']));
