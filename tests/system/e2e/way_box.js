// A booted host of the downtime benchmark, on which an owner runs an engine by a command, a unit or Compose, and may put
// Fettle in its place.
'use strict';

const assert = require('node:assert');
const fs = require('node:fs');
const path = require('node:path');
const { test } = require('node:test');
const { CASES } = require('../../bench/downtime/cases.js');
const device = require('../../bench/downtime/device.js');
const { ENGINES, ENGINE_HOME, ENGINE_PORT, SHARED } = require('../../bench/downtime/engines.js');
const { PROJECT, formOf } = require('../../bench/downtime/forms.js');
const { RECEIVER_PORT, WAYS, engineIp } = require('../../bench/downtime/guards.js');
const { addEngine, engineProgram, evidence, shareEngines } = require('../../bench/downtime/host.js');
const { IMAGE } = require('../../support/js/container_runtime.js');
const { Docker } = require('../../support/js/docker_host.js');
const { eventually } = require('../../support/js/eventually.js');
const { runToEnd } = require('../../support/js/processes.js');
const { Scene } = require('../../support/js/scene.js');
const { SystemdHost, addFiles, packQuickly, userManagerFiles } = require('../../support/js/systemd_host.js');

const WITHIN_MS = 240000;
const [USER, UID] = ['alice', 4242];
const AS_USER = `setpriv --reuid ${USER} --regid ${USER} --init-groups env -C ${PROJECT} HOME=/srv/${USER} XDG_RUNTIME_DIR=/run/user/${UID}`;
const [INSTALLED, UPGRADE] = ['9.0.0', '9.0.1'];
const CLIENT_LOG = '/srv/client/log';
const ALERTS = '/srv/alerts';
const INSIDE = `${SHARED}/tests/support/js/inside`;
const CHOSEN = new RegExp(process.env.FETTLE_CELL ?? '');

const service = (command) =>
  `[Unit]\nBefore=engine.service fettled.service systemd-logind.service docker.service\n[Service]\nExecStart=${command}\n[Install]\nWantedBy=multi-user.target\n`;

const installPackage = (version) => `dpkg --install --force-depends ${SHARED}/${version}.deb`;
const inBackground = (command, variables = []) => `${variables.join(' ')} setsid --fork ${command} >/dev/null 2>&1`;
const startByHand = ({ words, variables }) => inBackground(words.join(' '), variables);

/**
 * What each way's owner does, as shell commands. `byRoot`: root types them, and else the user does.
 * `start` runs the engine without Fettle. `upgrade` is what the manual asks for after a new package, and `afterUninstall`
 * what Fettle's output asks for. `outlastsPackage`: Fettle goes on after the package's removal.
 */
const OWNERS = {
  command: {
    start: startByHand,
    startAfterBoot: startByHand,
    // With requests under way, llama.cpp can hang after SIGTERM.
    beforeInstall: `pid=$(cat ${device.MAIN_PID}); kill -KILL -$pid; while [ -e /proc/$pid/exe ]; do sleep 0.1; done`,
    upgrade: WAYS.command.install,
    afterUninstall: (output, launch) => {
      assert.match(output, /Lingering stays on/);
      const [, plain] = /Start chat without Fettle: cd \S+ && (.*)/.exec(output);
      return inBackground(plain, launch.variables);
    },
  },
  unit: { byRoot: true, start: () => formOf({}).start },
  compose: {
    inCompose: true,
    outlastsPackage: true,
    start: () => formOf({ inCompose: true }).start,
    upgrade: WAYS.compose.install,
    afterUninstall: (output) => /docker compose.* up -d$/m.exec(output)[0],
  },
};

class Box {
  boots = 1;

  /** `ip`: where the engine listens at first. `furnish(tree)` may change the host's files. */
  constructor(way, engine, { ip, furnish } = {}) {
    Object.assign(this, { way: WAYS[way], owner: OWNERS[way], engine, furnish });
    // The proof waits for several hundred tokens, so CI's engine is quicker.
    this.machine = { ...CASES.hang.machine, ...(ENGINES[engine].isEmulated && { step: 0.004 }) };
    this.launch = ENGINES[engine].launch(ip ?? engineIp(this.owner), this.machine);
  }

  #furnish(tree) {
    const { engine, launch, machine, owner: { inCompose } } = this;
    const address = `${inCompose ? 'engine' : '127.0.0.1'}:${ENGINE_PORT}`;
    const client = [`${INSIDE}/steady_client.js`, engine, address, String(machine.step), CLIENT_LOG];
    const volumes = [`${SHARED}:${SHARED}:ro`, `${path.dirname(CLIENT_LOG)}:${path.dirname(CLIENT_LOG)}`];
    // systemd forgets the signal of a crash when it restarts the unit, and a busy host needs time to read it.
    addEngine(tree, {
      engine, launch, inCompose, unit: `User=${USER}\nRestart=on-failure\nRestartSec=2`,
      services: { client: { image: IMAGE, entrypoint: [process.execPath, ...client], volumes, depends_on: ['engine'], restart: 'unless-stopped' } },
    });
    addFiles(tree, {
      ...userManagerFiles, [CLIENT_LOG]: '', [ALERTS]: '',
      '/etc/systemd/system/client.service': service(`${process.execPath} ${client.join(' ')}`),
      '/etc/systemd/system/receiver.service': service(`${process.execPath} ${INSIDE}/pager.js ${RECEIVER_PORT} ${ALERTS} 0.0.0.0`),
      '/etc/tmpfiles.d/device.conf': `d ${device.FOLDER} 777\nf ${device.FOLDER}/settings 644 - - - ${machine.step} ${machine.prefill} 0 ${device.CPU_SHARE}\n`,
    });
    this.furnish?.(tree);
  }

  /** A host without Fettle, whose engine has been started. */
  async boot(scene, { withClient = true } = {}) {
    const { inCompose } = this.owner;
    this.host = await SystemdHost.boot(scene, (tree) => this.#furnish(tree), path.join(scene.folder, 'shared'));
    if (inCompose) await Docker.start(this.host);
    await this.asRoot(`rm -rf /etc/haproxy; useradd -m -d /srv/${USER} -u ${UID} ${inCompose ? '-G docker' : ''} ${USER}
      mkdir -p ${PROJECT}; chown -R ${USER}: ${PROJECT} ${ENGINE_HOME}
      for folder in $(namei -l ${engineProgram(this.engine)} | awk '/^d/ { print at = at "/" $NF }'); do chmod o+x $folder; done
      systemctl unmask systemd-logind; systemctl start systemd-logind
      systemctl enable --now receiver ${inCompose || !withClient ? '' : 'client'}`);
    await this.asOwner(this.owner.start(this.launch));
    const prepare = ENGINES[this.engine].prepare?.(engineProgram(this.engine));
    if (prepare) await eventually(() => this.asRoot(prepare), WITHIN_MS);
  }

  /** Returns both outputs. */
  asRoot(script) {
    return this.#run([], script);
  }

  /** After a login, in the project's folder. */
  async asUser(script) {
    await this.asRoot(`systemctl start user@${UID}`);
    return this.#run(AS_USER.split(' '), script);
  }

  asOwner(script) {
    return this.owner.byRoot ? this.asRoot(script) : this.asUser(script);
  }

  #run(prefix, script) {
    return this.host.run('env', '-i', 'HOME=/root', 'PATH=/usr/local/bin:/usr/bin:/usr/sbin', ...prefix, 'sh', '-ec', `exec 2>&1; ${script}`);
  }

  /** A path of the host, as the test's process reaches it. */
  #outside(file) {
    return `/proc/${this.host.pid}/root${file}`;
  }

  #lines(file) {
    return fs.readFileSync(this.#outside(file), 'utf8').split('\n').slice(0, -1).map((line) => JSON.parse(line));
  }

  get steps() {
    return this.#lines(CLIENT_LOG);
  }

  get alerts() {
    return this.#lines(ALERTS);
  }

  /** How many processes have loaded the model since the boot. */
  get loads() {
    return fs.statSync(this.#outside(`${device.FOLDER}/loads`)).size;
  }

  /** Waits until a new request has its right response, and all earlier ones have ended. */
  async untilServed() {
    const now = this.steps.length;
    await eventually(() => {
      const { steps } = this;
      const ends = new Map(steps.filter(({ step }) => step === 'ended').map((end) => [end.id, end.result]));
      const served = steps.findIndex(({ id, step }, i) => i >= now && step === 'sent' && ends.get(id) === 'right');
      assert.ok(served >= 0, `the client is not served: ${JSON.stringify(steps.slice(-3))}`);
      const earlier = steps.slice(steps.findLastIndex(({ step }) => step === 'started') + 1, served);
      assert.deepStrictEqual(earlier.filter(({ id }) => !ends.has(id)), [], 'requests still wait');
    }, WITHIN_MS);
    assert.strictEqual(this.steps.filter(({ step }) => step === 'started').length, this.boots, 'the client was restarted');
  }

  async losesNothing(action) {
    await this.untilServed();
    const before = this.steps.length;
    await action();
    await this.untilServed();
    assert.deepStrictEqual(this.steps.slice(before).filter(({ result }) => result && result !== 'right'), []);
  }

  /** The fault strikes during a stream, and a new process must serve. */
  async survives(fault) {
    // The manual says that a cut stream is lost until the proof has passed.
    await eventually(async () => assert.match(await this.asOwner(`sleep 1; ${this.way.cli} doctor --verbose || true`), /a stream cut in/), WITHIN_MS);
    const { loads } = this;
    await this.losesNothing(async () => {
      await this.asRoot(`tail -n 0 -f ${CLIENT_LOG} | { grep -q streams; ${fault}; }`);
      await eventually(() => assert.ok(this.loads > loads, 'the engine was not restarted'), WITHIN_MS);
    });
  }

  /** The receiver must also get a message with this text. */
  async survivesAndReports(fault, text) {
    const before = this.alerts.length;
    await this.survives(fault);
    await eventually(() => assert.match(this.alerts.slice(before).map((alert) => alert.text).join('\n'), text), WITHIN_MS);
  }

  async install() {
    await this.asRoot(installPackage(INSTALLED));
    await this.asOwner(this.owner.beforeInstall ?? '');
    const lingering = /until you run: sudo (.*)/.exec(await this.asOwner(this.way.install(this.launch)));
    if (lingering) await this.asRoot(lingering[1]);
    await this.untilRunning(INSTALLED);
  }

  async reboot() {
    await this.host.reboot();
    this.boots += 1;
    await eventually(() => assert.strictEqual(this.steps.filter(({ step }) => step === 'started').length, this.boots), WITHIN_MS);
  }

  /** Waits until Fettle's processes, also those in containers, all come from the package of this version. Null: none runs. */
  untilRunning(version) {
    return eventually(async () => {
      const marks = await this.asRoot(`find /proc/[0-9]*/exe -printf '%p %l\\n' 2>/dev/null | grep '/fettle[^/]*$' |
        while read -r exe _; do tail -c ${INSTALLED.length} $exe; echo; done`);
      assert.deepStrictEqual([...new Set(marks.split('\n').filter(Boolean))], version ? [version] : []);
    }, WITHIN_MS);
  }
}

/** Packs the build as each version. Its programs end with that version, so that an upgrade really replaces them. */
async function pack(scene, shared, versions) {
  const built = await packQuickly(path.join(scene.folder, 'packed'), INSTALLED);
  for (const version of versions) {
    await runToEnd('sh', ['-ec', `cd ${scene.folder}; dpkg-deb --raw-extract ${built} ${version}; cd ${version}; rm -f DEBIAN/md5sums
      for program in usr/bin/fettle usr/sbin/fettled usr/sbin/fettle-gateway; do printf ${version} >>$program; done
      sed -i 's/^Version: .*/Version: ${version}/' DEBIAN/control; dpkg-deb -Znone --build . ${shared}/${version}.deb`], WITHIN_MS);
  }
}

/**
 * A test with a row for each way and engine. `play(row, scene, way, engine, boxes)` runs one, and adds each of its boxes to `boxes`,
 * whose evidence is printed after a failure. FETTLE_CELL=REGEX selects rows, such as 'compose, ollama'.
 */
function table(title, { skip, ways, engines, upgrades, concurrency = true }, play) {
  test(title, { skip, concurrency, timeout: 30 * WITHIN_MS }, (t) => Scene.play(async (scene) => {
    const shared = path.join(scene.folder, 'shared');
    fs.mkdirSync(shared);
    await shareEngines(shared, engines, ways.includes('compose'));
    await pack(scene, shared, upgrades ? [INSTALLED, UPGRADE] : [INSTALLED]);
    const rows = ways.flatMap((way) => engines.map((engine) => [way, engine])).filter((row) => CHOSEN.test(row.join(', ')));
    await Promise.all(rows.map(([way, engine]) => t.test(`${way}, ${engine}`, { concurrency: 1 }, async (row) => {
      const boxes = [];
      await play(row, scene, way, engine, boxes).catch(async (error) => {
        for (const box of boxes.filter(({ host }) => host)) {
          const cli = `${box.owner.byRoot ? '' : AS_USER} ${box.way.cli}`;
          console.error(`--- ${way}, ${engine}`, await box.asRoot(`set +e; cat ${ALERTS}; ${evidence(cli)}`).catch(String));
        }
        throw error;
      });
      for (const { text } of boxes.flatMap((box) => box.alerts)) row.diagnostic(text);
    })));
  }));
}

/** Runs these steps as subtests, until one fails. `steps`: pairs of a name and a function. */
async function inTurn(t, steps) {
  for (const [name, step] of steps) {
    let failure;
    await t.test(name, () => step().catch((error) => Promise.reject(failure = error)));
    if (failure) throw new Error(`the steps after '${name}' were not run`);
  }
}

module.exports = { Box, INSTALLED, UPGRADE, USER, WITHIN_MS, inTurn, installPackage, startByHand, table };
