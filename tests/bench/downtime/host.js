// Boots a test host for one cell, and runs driver.js in it. The hosts share one copy of the programs.
'use strict';

const fs = require('node:fs');
const path = require('node:path');
const { OllamaServer, programOf, unavailable } = require('../../engines/servers.js');
const { writeModel } = require('../../engines/tiny_model.js');
const nvml = require('../../support/js/nvml_double.js');
const { runToEnd } = require('../../support/js/processes.js');
const { BIN, ROOT } = require('../../support/js/scene.js');
const { SystemdHost } = require('../../support/js/systemd_host.js');
const { playScene } = require('../lib/scenes.js');
const { CASES } = require('./cases.js');
const { ENGINES, ENGINE_NICE, GGUF, OLLAMA_TEMPLATE, SHARED } = require('./engines.js');
const { GUARDS } = require('./guards.js');
const { HOSTS } = require('./host_kinds.js');

/** @typedef {import('./cases.js').Cell} Cell */

const MONIT = process.env.FETTLE_MONIT || path.join(ROOT, 'build/unpacked/monit/usr/bin/monit');
const PROGRAMS = ['/usr/bin/fettle', '/usr/sbin/fettled', '/usr/sbin/fettle-gateway'];
const SOURCES = ['bench/downtime', 'bench/lib', 'bench/traffic', 'support/js', 'engines/tiny_model.js', 'engines/gguf.js'];
const SET_UP_MS = 400_000;
const BEYOND_LIMIT_MS = 1_800_000;
const PRIORITY = `echo ${ENGINE_NICE} >/proc/self/autogroup; renice -n ${ENGINE_NICE} -p $$ >/dev/null`;
const EVIDENCE = `cat /run/setup.log /run/users.log /run/nvml.state; fettle events; fettle nodes; fettle incidents 1; fettle doctor
journalctl --no-pager -o short-monotonic -n 1000 _PID=1 + _SYSTEMD_UNIT=fettled.service + _SYSTEMD_UNIT=fettle-gateway.service + _SYSTEMD_UNIT=guard.service
journalctl --no-pager -o short-monotonic -n 2000 -u engine`;

/** @type {(engine: string) => string} */
const engineProgram = (engine) => (engine === 'vllm' ? process.execPath : programOf(engine));

/** Fills the folder that each host sees at SHARED. @param {string} folder @param {Cell[]} cells */
async function share(folder, cells) {
  const missing = cells.map(({ engine }) => engine !== 'vllm' && unavailable(engine)).find(Boolean);
  if (missing) throw new Error(`the benchmark ${missing}`);
  fs.chmodSync(folder, 0o755);
  const programs = cells.some(({ guard }) => GUARDS[guard].isFettle) ? PROGRAMS.map((one) => path.join(BIN, path.basename(one))) : [];
  for (const program of programs) fs.copyFileSync(program, path.join(folder, path.basename(program)));
  if (cells.some(({ host }) => HOSTS[host].gpu)) {
    if (nvml.missing()) throw new Error(`a host with a GPU cannot run, because ${nvml.missing()}`);
    fs.cpSync(nvml.LIBRARY, path.join(folder, 'nvml', path.basename(nvml.LIBRARY)), { dereference: true });
  }
  if (process.env.FETTLE_NTFY) fs.copyFileSync(process.env.FETTLE_NTFY, path.join(folder, 'ntfy'));
  if (cells.some(({ guard }) => guard === 'monit')) fs.copyFileSync(MONIT, path.join(folder, 'monit'));
  for (const source of SOURCES) fs.cpSync(path.join(ROOT, 'tests', source), path.join(folder, 'tests', source), { recursive: true });
  writeModel(path.join(folder, path.basename(GGUF)), { continues: true });
  fs.writeFileSync(path.join(folder, 'Modelfile'), OllamaServer.modelfile(GGUF, OLLAMA_TEMPLATE));
  // The engines bring their own libstdc++.
  const flags = ['-std=c++23', '-O1', '-shared', '-fPIC', '-static-libstdc++', '-static-libgcc', '-Wl,--exclude-libs,ALL'];
  await runToEnd('g++', [...flags, '-o', path.join(folder, 'device.so'), path.join(__dirname, 'device.cc')], SET_UP_MS);
}

/** The package's units and users. @returns {Record<string, string>} */
function packagedFiles() {
  const read = (/** @type {string} */ name) => fs.readFileSync(path.join(ROOT, 'systemd', name), 'utf8');
  const unit = (/** @type {string} */ name) => [`/usr/lib/systemd/system/${name}.service`,
    read(`${name}.service.in`).replaceAll('@FETTLE_DOCS@', '/usr/share/doc/fettle').replace(/@FETTLE_\w+@/g, `/usr/sbin/${name}`)];
  return Object.fromEntries([unit('fettled'), unit('fettle-gateway'), ['/usr/lib/sysusers.d/fettle.conf', read('fettle.sysusers')]]);
}

/** @param {string} tree @param {Cell} cell */
function writeTree(tree, cell) {
  const [engine, guard] = [ENGINES[cell.engine], GUARDS[cell.guard]];
  const files = {
    '/srv/start': `#!/bin/sh
printf . >>/run/engine.starts
echo $$ >/run/engine.pid
[ -e /run/no_start ] && { echo "CUDA error: out of memory" >&2; exit 1; }
rm /run/start_hangs 2>/dev/null && exec sleep infinity
${CASES[cell.case].disturbs ? '' : PRIORITY}
exec env -u LD_LIBRARY_PATH ${engine.command(engineProgram(cell.engine), CASES[cell.case].machine)}
`,
    '/etc/systemd/system/engine.service': `[Service]\nExecStart=/srv/start\nTimeoutStopSec=20\n${guard.restart ?? 'Restart=on-failure'}
[Install]\nWantedBy=multi-user.target\n`,
    '/etc/systemd/system/fettled.service.d/nvml.conf': '[Service]\nEnvironmentFile=-/run/nvml.env\n',
    ...guard.files?.(engine),
    ...(guard.isFettle && packagedFiles()),
  };
  const place = (/** @type {string} */ file) => {
    fs.mkdirSync(path.join(tree, path.dirname(file)), { recursive: true });
    return path.join(tree, file);
  };
  for (const [file, text] of Object.entries(files)) fs.writeFileSync(place(file), text, { mode: text.startsWith('#!') ? 0o755 : 0o644 });
  for (const program of PROGRAMS) fs.symlinkSync(`${SHARED}/${path.basename(program)}`, place(program));
}

/**
 * @param {Cell} cell
 * @param {{shared: string, keep?: string, onSetUp: () => void}} options `onSetUp` is called when the costly part is over
 * @returns {Promise<object>} the figures of driver.js
 */
const runCell = (cell, { shared, keep, onSetUp }) => playScene(async (/** @type {import('../../support/js/scene.js').Scene} */ scene) => {
  const host = await SystemdHost.boot(scene, (/** @type {string} */ tree) => writeTree(tree, cell), shared);
  // Setup would otherwise find the HAProxy that the machine has for other tests.
  await host.run('sh', '-c', 'rm -rf /etc/haproxy; systemctl enable engine');
  // Linux shares the CPU out by session, so the users of all hosts must not be in one.
  const driver = host.spawn('setsid', '--wait', process.execPath, `${SHARED}/tests/bench/downtime/driver.js`, JSON.stringify(cell), engineProgram(cell.engine));
  let [output, ended] = ['', false];
  driver.stdout.on('data', (text) => {
    output += text;
    scene.bus.changed();
  });
  driver.once('close', () => {
    ended = true;
    scene.bus.changed();
  });
  await scene.bus.until('the host is set up', SET_UP_MS, () => output || ended);
  onSetUp();
  await scene.bus.until('the case ends', 1000 * cell.limit + BEYOND_LIMIT_MS, () => ended);
  if (keep) {
    const name = [cell.case, cell.engine, cell.guard, cell.host, cell.start, cell.phase].join('-');
    fs.writeFileSync(path.join(keep, `${name}.log`), await host.run('sh', '-c', EVIDENCE).catch(String));
  }
  return JSON.parse(/^\{.*/m.exec(output)?.[0] ?? '{"error": "the driver has crashed"}');
});

module.exports = { runCell, share };
