// SystemdHost: a real systemd in namespaces of its own (systemd_host.sh), with the files that a test
// adds. Ended with its scene.
'use strict';

const assert = require('assert');
const fs = require('fs');
const path = require('path');
const { spawn } = require('child_process');
const { eventually } = require('./eventually.js');
const { runToEnd } = require('./processes.js');
const { BIN, ROOT } = require('./scene.js');

const SCRIPT = path.join(__dirname, '../systemd_host.sh');
const BUILD = path.dirname(BIN);
const BOOT_MS = 200000;
const PACK_MS = 120000;
const END_MS = 60000;
const COMMAND_MS = 60000;
const LOOK_EVERY_MS = 100;
const TOOL = '/usr/local/bin/fettle-stop-thread';

let booted = 0;

/** Where a host has its copy of a file under tests/. Each host has tests/support/js. Other words stay as they are. */
const inHost = (word) => word.replace(path.join(ROOT, 'tests/'), '/opt/tests/');

/** Copies a file or folder under tests/ to its place `inHost`. */
const addTestFiles = (tree, from) => fs.cpSync(from, path.join(tree, inHost(from)), { recursive: true, dereference: true });

/** Writes texts by their paths. A script becomes executable. */
function addFiles(tree, files) {
  for (const [file, text] of Object.entries(files)) {
    fs.mkdirSync(path.join(tree, path.dirname(file)), { recursive: true });
    fs.writeFileSync(path.join(tree, file), text, { mode: String(text).startsWith('#!') ? 0o755 : 0o644 });
  }
}

/** Installs what was built, as a package would: `tree` is DESTDIR. */
function install(tree, prefix) {
  const args = [`DESTDIR=${tree}`, 'cmake', '--install', BUILD, '--prefix', prefix];
  return runToEnd('env', args, COMMAND_MS);
}

/** Packs what is built, as `./dev package` does, and gives the file. `more`: for cpack. */
const pack = (folder, ...more) => packBuild(BUILD, folder, more);

async function packBuild(build, folder, more) {
  const config = path.join(build, 'CPackConfig.cmake');
  await runToEnd('cpack', ['--config', config, '-B', folder, ...more], PACK_MS);
  const made = fs.readdirSync(folder).filter((name) => name.endsWith('.deb'));
  if (made.length !== 1) throw new Error(`cpack made: ${made}`);
  return path.join(folder, made[0]);
}

/** The same as `version`, without the slow search for the libraries that it depends on. */
const packQuickly = (folder, version, build = BUILD) => packBuild(build, folder, ['-R', version,
  '-D', 'CPACK_DEBIAN_PACKAGE_SHLIBDEPS=OFF', '-D', 'CPACK_DEBIAN_COMPRESSION_TYPE=none']);

/** Adds the program that `stopThread` runs. */
function addStopThread(tree) {
  fs.mkdirSync(path.join(tree, path.dirname(TOOL)), { recursive: true });
  fs.copyFileSync(path.join(BIN, 'fettle-stop-thread'), path.join(tree, TOOL));
}

/** By path, what `systemctl start user@UID` needs. */
const userManagerFiles = {
  // The host has no logind, whose PAM module would set this.
  'etc/systemd/system/user@.service.d/folder.conf': '[Service]\nEnvironment=XDG_RUNTIME_DIR=/run/user/%i\n',
  'etc/systemd/system/user-runtime-dir@.service': '[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=install -d -m 700 -o %i /run/user/%i\n',
};

class SystemdHost {
  /**
   * `prepare(tree)` puts into `tree` what the host has beyond the machine's own files. `shared`: a
   * folder that is too large to copy; the host can read it at /opt/shared.
   */
  static async boot(scene, prepare, shared = '') {
    const host = new SystemdHost();
    booted += 1;
    const name = `host-${process.pid}-${booted}`;
    const tree = path.join(scene.folder, `tree-${booted}`);
    host.folder = path.join(scene.folder, name);
    await prepare(tree);
    addTestFiles(tree, __dirname);
    scene.atEnd(async () => {
      await scene.processes.kill(name).exit;
      await runToEnd(SCRIPT, ['clear', host.folder], END_MS);
    });
    scene.processes.start(name, SCRIPT, ['run', host.folder, tree, shared]);
    await host.#untilUp();
    return host;
  }

  async #untilUp() {
    await runToEnd(SCRIPT, ['wait', this.folder], BOOT_MS);
    this.pid = fs.readFileSync(path.join(this.folder, 'init.pid'), 'utf8').trim();
  }

  /** An orderly shutdown, and a new boot from the same files. /run, /tmp, the journal and the network begin anew. */
  async reboot() {
    await runToEnd('bash', ['-c', `kill -s RTMIN+5 ${this.pid}`]); // from outside, because the shutdown could end a `systemctl reboot`
    await eventually(() => assert.ok(!fs.existsSync(`/proc/${this.pid}`), 'the host has not shut down'), BOOT_MS);
    await this.#untilUp();
  }

  /** Joins hosts by a switch in the first one. Each gets an `address`. */
  static async connect(hosts) {
    const [first] = hosts;
    await first.run('ip', 'link', 'add', 'eth0', 'address', '02:00:00:00:00:01', 'type', 'bridge');
    for (const [i, host] of hosts.entries()) {
      [host.port, host.address] = [`port${i}`, `10.77.0.${i + 1}`];
      await host.#plugInto(first);
    }
  }

  async #plugInto(first) {
    if (this !== first) {
      await runToEnd('nsenter', ['-t', first.pid, '-n', 'ip', 'link', 'add', this.port, 'up',
        'master', 'eth0', 'type', 'veth', 'peer', 'name', 'eth0', 'netns', this.pid]);
    }
    await this.run('sh', '-ec', `ip address add ${this.address}/24 dev eth0; ip link set eth0 up`);
  }

  /** Its processes end, and no peer hears of that. `first` has the switch. */
  async powerOff(first) {
    fs.writeFileSync(path.join(this.folder, 'off'), '');
    await first.run('ip', 'link', 'delete', this.port);
    process.kill(Number(this.pid), 'SIGKILL');
  }

  async powerOn(first) {
    fs.rmSync(path.join(this.folder, 'off'));
    await this.#untilUp();
    await this.#plugInto(first);
  }

  run(...command) {
    return runToEnd(SCRIPT, ['exec', this.folder, ...command], COMMAND_MS);
  }

  /** Starts a command in it; its stdin and stdout are ours. */
  spawn(...command) {
    return spawn(SCRIPT, ['exec', this.folder, ...command], { stdio: ['pipe', 'pipe', 'inherit'] });
  }

  /** Says how to get a shell in the host, and waits until the developer lets the test go on. */
  async hold() {
    const file = path.join(this.folder, 'hold');
    fs.writeFileSync(file, '');
    console.error(`The host is held. A shell in it: ${SCRIPT} exec ${this.folder} bash\nTo go on: rm ${file}`);
    while (fs.existsSync(file)) await new Promise((resolve) => setTimeout(resolve, LOOK_EVERY_MS));
  }

  async put(file, text) {
    await this.run('sh', '-c', 'printf %s "$2" > "$1"', 'put', file, text);
  }

  /** Properties of the unit as systemd shows them. */
  async show(...names) {
    const wanted = names.flatMap((one) => ['-p', one]);
    const text = await this.run('systemctl', 'show', 'fettled', ...wanted);
    return Object.fromEntries(
      text
        .trim()
        .split('\n')
        .map((line) => /^([^=]*)=(.*)$/.exec(line).slice(1)),
    );
  }

  /** Looks until the unit's properties are as wanted, and gives them. */
  async until(what, timeoutMs, names, wanted) {
    const end = performance.now() + timeoutMs;
    for (;;) {
      const shown = await this.show(...names);
      if (wanted(shown)) return shown;
      if (performance.now() > end) {
        const said = `${JSON.stringify(shown)}\n${await this.journal()}`;
        throw new Error(`not within ${timeoutMs} ms: ${what}: ${said}`);
      }
      await new Promise((resolve) => setTimeout(resolve, LOOK_EVERY_MS));
    }
  }

  journal() {
    return this.run('journalctl', '-u', 'fettled', '--no-pager', '-o', 'cat');
  }

  /** The threads of a process: {tid, name}. */
  async threads(pid) {
    const text = await this.run('sh', '-c', 'cd "/proc/$1/task" && grep "" */comm', 'threads', pid);
    return [...text.matchAll(/^(\d+)\/comm:(.*)$/gm)].map(([, tid, name]) => ({ tid, name }));
  }

  /** Holds a thread still; the answer's `gone` is kept when the thread was killed so. */
  async stopThread(tid) {
    const child = this.spawn(TOOL, tid);
    let said = '';
    const gone = new Promise((resolve, reject) => {
      child.once('error', reject);
      child.once('close', (code) => {
        if (code === 0 && said === 'stopped\ngone\n') return resolve();
        reject(new Error(`fettle-stop-thread: exit ${code}: ${said}`));
      });
    });
    gone.catch(() => {});
    await new Promise((resolve, reject) => {
      child.stdout.on('data', (data) => {
        said += data;
        if (said.startsWith('stopped\n')) resolve();
      });
      gone.catch(reject);
    });
    return { gone };
  }
}

/** Why the tests of this file are skipped, which is said aloud; false for root. */
function skipWithoutRoot(file) {
  if (process.getuid() === 0) return false;
  const why = 'needs root for its namespaces; CI is root';
  console.error(`${path.basename(file)}: SKIPPED: ${why}`);
  return why;
}

module.exports = {
  SystemdHost, addFiles, addStopThread, addTestFiles, inHost, install, pack, packQuickly, skipWithoutRoot, userManagerFiles,
};
