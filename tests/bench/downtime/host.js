// Boots the test hosts of one cell, and runs driver.js in the engine's. All hosts share one copy of the programs.
'use strict';

const fs = require('node:fs');
const path = require('node:path');
const readline = require('node:readline');
const { OllamaServer, programOf, unavailable } = require('../../engines/servers.js');
const { writeModel } = require('../../engines/tiny_model.js');
const { Docker } = require('../../support/js/docker_host.js');
const nvml = require('../../support/js/nvml_double.js');
const { runToEnd } = require('../../support/js/processes.js');
const { BIN, ROOT } = require('../../support/js/scene.js');
const { SystemdHost, addFiles } = require('../../support/js/systemd_host.js');
const { playScene } = require('../lib/scenes.js');
const { CASES } = require('./cases.js');
const device = require('./device.js');
const { ENGINES, ENGINE_HOME, ENGINE_NICE, GGUF, OLLAMA_TEMPLATE, SHARED } = require('./engines.js');
const { PROGRAMS: ENGINE_PROGRAMS, formOf } = require('./forms.js');
const { CLUSTER, GUARDS, IMAGE_FILE, engineIp, formCluster } = require('./guards.js');
const { HOSTS } = require('./host_kinds.js');
const { addWorker, atWorker, setUpParts } = require('./worker.js');

/**
 * @typedef {import('./cases.js').Cell} Cell
 * @typedef {import('../../support/js/scene.js').Scene} Scene
 */

const MONIT = process.env.FETTLE_MONIT || path.join(ROOT, 'build/unpacked/monit/usr/bin/monit');
const PROGRAMS = ['/usr/bin/fettle', '/usr/sbin/fettled', '/usr/sbin/fettle-gateway'];
/** Those of a portable build. */
const LIBRARIES = path.join(BIN, '../lib/fettle');
const SOURCES = ['bench/downtime', 'bench/lib', 'bench/traffic', 'support/js', 'engines/tiny_model.js', 'engines/gguf.js'];
const SET_UP_MS = 400_000;
const BEYOND_LIMIT_MS = 1_800_000;
const PRIORITY = `echo ${ENGINE_NICE} >/proc/self/autogroup; renice -n ${ENGINE_NICE} -p $$ >/dev/null`;
/** @type {(cli?: string) => string} */
const evidence = (cli = 'fettle') => `cat /run/setup.log /run/users.log /run/nvml.state; ${cli} events; ${cli} nodes; ${cli} incidents 1; ${cli} doctor
${cli} nodes "$(${cli} nodes | awk 'NR == 2 {print $1}')"
journalctl --no-pager -o short-monotonic -n 1000 _PID=1 + _SYSTEMD_UNIT=fettled.service + _SYSTEMD_UNIT=fettle-gateway.service + _SYSTEMD_UNIT=guard.service
journalctl --no-pager -o short-monotonic -n 2000 _SYSTEMD_USER_UNIT=fettle-up-chat.service
journalctl --no-pager -o short-monotonic -n 2000 -u engine
[ ! -S /run/docker.sock ] || docker ps -q | xargs -n 1 docker logs --timestamps --tail 2000 2>&1`;

/** @type {(engine: string) => string} */
const engineProgram = (engine) => (engine === 'vllm' ? process.execPath : programOf(engine));

/** Copies the programs and their libraries into `root`, as the package has them. @param {string} root */
function copyFettle(root) {
  for (const program of PROGRAMS) fs.cpSync(path.join(BIN, path.basename(program)), path.join(root, program), { dereference: true });
  if (fs.existsSync(LIBRARIES)) fs.cpSync(LIBRARIES, path.join(root, 'usr/lib/fettle'), { recursive: true, dereference: true });
}

/** @param {string} folder the shared one */
async function makeImage(folder) {
  const root = path.join(folder, 'image');
  copyFettle(root);
  await runToEnd('strip', PROGRAMS.map((program) => path.join(root, program)), SET_UP_MS);
  const version = /\d+\.\d+\.\d+/.exec(await runToEnd(path.join(BIN, 'fettle'), ['--version']))?.[0] ?? '';
  await runToEnd(path.join(ROOT, 'package/make_image.sh'), [root, version, path.join(folder, path.basename(IMAGE_FILE))], SET_UP_MS);
}

/**
 * Puts what these engines need into the folder that each host sees at SHARED.
 * @param {string} folder
 * @param {string[]} engines
 * @param {boolean} withDocker
 */
async function shareEngines(folder, engines, withDocker) {
  fs.chmodSync(folder, 0o755);
  if (withDocker) fs.cpSync(Docker.shared, folder, { recursive: true, verbatimSymlinks: true });
  for (const source of SOURCES) fs.cpSync(path.join(ROOT, 'tests', source), path.join(folder, 'tests', source), { recursive: true });
  writeModel(path.join(folder, path.basename(GGUF)), { continues: true });
  if (engines.every((engine) => ENGINES[engine].isEmulated)) return;
  fs.writeFileSync(path.join(folder, 'Modelfile'), OllamaServer.modelfile(GGUF, OLLAMA_TEMPLATE));
  // The engines bring their own libstdc++.
  const flags = ['-std=c++23', '-O1', '-shared', '-fPIC', '-static-libstdc++', '-static-libgcc', '-Wl,--exclude-libs,ALL'];
  await runToEnd('g++', [...flags, '-o', path.join(folder, 'device.so'), path.join(__dirname, 'device.cc')], SET_UP_MS);
}

/** Fills that folder for the benchmark. @param {string} folder @param {Cell[]} cells */
async function share(folder, cells) {
  const missing = cells.map(({ engine }) => engine !== 'vllm' && unavailable(engine)).find(Boolean);
  if (missing) throw new Error(`the benchmark ${missing}`);
  const guards = cells.map(({ guard }) => GUARDS[guard]);
  const withDocker = guards.some((guard) => guard.inCompose);
  if (withDocker && Docker.skip(__filename)) throw new Error('the guards in Compose cannot run; choose others with --guards');
  if (guards.some((guard) => guard.isFettle)) copyFettle(path.join(folder, 'fettle'));
  if (guards.some((guard) => guard.isImage)) await makeImage(folder);
  if (cells.some(({ host }) => HOSTS[host].gpu)) {
    if (nvml.missing()) throw new Error(`a host with a GPU cannot run, because ${nvml.missing()}`);
    fs.cpSync(nvml.LIBRARY, path.join(folder, 'nvml', path.basename(nvml.LIBRARY)), { dereference: true });
  }
  if (process.env.FETTLE_NTFY) fs.copyFileSync(process.env.FETTLE_NTFY, path.join(folder, 'ntfy'));
  if (cells.some(({ guard }) => guard === 'monit')) fs.copyFileSync(MONIT, path.join(folder, 'monit'));
  await shareEngines(folder, cells.map(({ engine }) => engine), withDocker);
}

/** The package's units and users. @returns {Record<string, string>} */
function packagedFiles() {
  const read = (/** @type {string} */ name) => fs.readFileSync(path.join(ROOT, 'systemd', name), 'utf8');
  const unit = (/** @type {string} */ name) => [`/usr/lib/systemd/system/${name}.service`,
    read(`${name}.service.in`).replaceAll('@FETTLE_DOCS@', '/usr/share/doc/fettle').replace(/@FETTLE_\w+@/g, `/usr/sbin/${name}`)];
  return Object.fromEntries([unit('fettled'), unit('fettle-gateway'), ['/usr/lib/sysusers.d/fettle.conf', read('fettle.sysusers')]]);
}

/** @type {(tree: string, file: string, target: string) => void} */
function addLink(tree, file, target) {
  fs.mkdirSync(path.join(tree, path.dirname(file)), { recursive: true });
  fs.symlinkSync(target, path.join(tree, file));
}

/** @param {string} tree */
function addFettle(tree) {
  addFiles(tree, packagedFiles());
  for (const program of PROGRAMS) addLink(tree, program, `${SHARED}/fettle${program}`);
}

/**
 * Adds the engine, and the unit or the Compose project that runs it. The engine's name leads to a start script, which
 * serves the device and then becomes the real program.
 * @param {string} tree
 * @param {Omit<import('./forms.js').Settings, 'program'> & {engine: string, inCompose?: boolean, hasPriority?: boolean}} wanted
 */
function addEngine(tree, { engine, inCompose, hasPriority, ...settings }) {
  const program = engineProgram(engine);
  addFiles(tree, {
    [`${ENGINE_PROGRAMS}/${settings.launch.words[0]}`]: `#!/bin/sh
case " $* " in *" serve "* | *" --model "*) ;; *) exec ${program} "$@" ;; esac
printf . >>${device.STARTS}
read -r pid _ <${device.HOST_PROC}/self/stat
echo $pid >${device.MAIN_PID}
[ -e ${device.NO_START} ] && { echo "CUDA error: out of memory" >&2; exit 1; }
rm ${device.START_HANGS} 2>/dev/null && exec sleep infinity
${hasPriority ? PRIORITY : ''}
exec env -u LD_LIBRARY_PATH HOME=${ENGINE_HOME} ${ENGINES[engine].onDevice(program)} "$@"
`,
    ...formOf({ inCompose }).files({ ...settings, program }),
  });
  fs.mkdirSync(path.join(tree, ENGINE_HOME), { recursive: true });
  addLink(tree, device.HOST_PROC, '/proc');
  if (inCompose) Docker.furnish(tree);
}

/** @param {string} tree @param {Cell} cell */
function addEngineOfCell(tree, cell) {
  const [engine, guard, { machine, disturbs }] = [ENGINES[cell.engine], GUARDS[cell.guard], CASES[cell.case]];
  const launch = engine.launch(engineIp(guard), machine);
  if (guard.inParts) launch.words.push(...engine.parts?.head ?? []);
  addEngine(tree, { engine: cell.engine, launch, unit: guard.restart, inCompose: guard.inCompose, hasPriority: !disturbs });
  addFiles(tree, {
    '/etc/systemd/system/fettled.service.d/nvml.conf': '[Service]\nEnvironmentFile=-/run/nvml.env\n',
    ...guard.files?.(engine),
  });
}

/** @type {(scene: Scene, cell: Cell, shared: string) => Promise<SystemdHost[]>} the engine's host first */
async function bootHosts(scene, cell, shared) {
  const guard = GUARDS[cell.guard];
  const hosts = [];
  for (const name of (guard.inCluster && CLUSTER) || ['gpu1', ...(guard.inParts ? ['gpu2'] : [])]) {
    const host = await SystemdHost.boot(scene, (/** @type {string} */ tree) => {
      if (hosts.length === 0) addEngineOfCell(tree, cell);
      else if (guard.inParts) addWorker(tree, cell, engineProgram(cell.engine));
      if (guard.isFettle && !guard.isImage) addFettle(tree);
    }, shared);
    // Setup would otherwise find the HAProxy that the machine has for other tests.
    await host.run('sh', '-ec', `hostname ${name}; rm -rf /etc/haproxy; systemd-sysusers`);
    hosts.push(host);
  }
  if (hosts.length > 1) await SystemdHost.connect(hosts);
  if (guard.inParts) await hosts[1].run('systemctl', 'enable', '--now', 'engine');
  if (guard.inCompose) await Docker.start(hosts[0]);
  return hosts;
}

/**
 * @param {Cell} cell
 * @param {{shared: string, keep?: string, onSetUp: () => void}} options `onSetUp` is called when the costly part is over
 * @returns {Promise<object>} the figures of driver.js
 */
const runCell = (cell, { shared, keep, onSetUp }) => playScene(async (/** @type {Scene} */ scene) => {
  const hosts = await bootHosts(scene, cell, shared);
  const [host, guard] = [hosts[0], GUARDS[cell.guard]];
  const entry = guard.inCluster ? hosts[1] : undefined;
  // Linux shares the CPU out by session, so the users of all hosts must not be in one.
  const driver = host.spawn('setsid', '--wait', process.execPath, `${SHARED}/tests/bench/downtime/driver.js`,
    JSON.stringify(cell), engineProgram(cell.engine), entry?.address ?? '127.0.0.1');
  let figures = '{"error": "the driver has crashed"}';
  const follow = async () => {
    for await (const line of readline.createInterface({ input: driver.stdout })) {
      if (line.startsWith('{')) figures = line;
      if (line === 'set up') onSetUp();
      if (line === 'ask guard' && entry) await formCluster(hosts);
      if (line === 'ask guard' && guard.inParts) await setUpParts(hosts, guard);
      if (line.startsWith('ask worker ')) await atWorker(hosts, line.split(' ')[2]);
      if (line.startsWith('ask ')) driver.stdin.write('\n');
    }
  };
  let ended = false;
  driver.stdin.on('error', () => {}); // it may have ended, and has then said why
  follow().catch((error) => (figures = JSON.stringify({ error: error.message }))).then(() => {
    ended = true;
    scene.bus.changed();
  });
  await scene.bus.until('the case ends', 1000 * cell.limit + 2 * BEYOND_LIMIT_MS, () => ended);
  if (keep) {
    const name = [cell.case, cell.engine, cell.guard, cell.host, cell.start, cell.phase].join('-');
    const texts = await Promise.all(hosts.slice(0, 2).map((one) => one.run('sh', '-c', evidence(guard.cli)).catch(String)));
    fs.writeFileSync(path.join(keep, `${name}.log`), texts.join(''));
  }
  return JSON.parse(figures);
});

/** Only some builds of llama.cpp have RPC. @type {(engine: string) => boolean} */
function runsInParts(engine) {
  const { parts, isEmulated } = ENGINES[engine];
  return parts !== undefined && (isEmulated || (!unavailable(engine) && fs.existsSync(parts.workerProgram(programOf(engine)))));
}

module.exports = { addEngine, engineProgram, evidence, runCell, runsInParts, share, shareEngines };
