// User: somebody without root who runs `fettle up` and the other commands.
'use strict';

const assert = require('node:assert');
const { spawn } = require('node:child_process');
const fs = require('node:fs');
const path = require('node:path');
const { test } = require('node:test');
const { Request } = require('./client.js');
const { ENGINE_PROGRAM, Engine } = require('./engine/engine.js');
const { HELD_AT, HOLD, TEXT } = require('./engine/model.js');
const { eventually } = require('./eventually.js');
const { startReceiver } = require('./receiver.js');
const { BIN, Scene, freePort } = require('./scene.js');

const WAIT_MS = 60000;
const LIMIT = { timeout: 5 * WAIT_MS };
const NOBODY = 65534;
const AS_USER = process.getuid() === 0 ? [`--reuid=${NOBODY}`, `--regid=${NOBODY}`, '--clear-groups'] : [];

class User {
  /** The programs are linked or copied, because the build may lie where that user cannot read. */
  constructor(scene) {
    this.scene = scene;
    fs.chmodSync(scene.folder, 0o755);
    this.bin = path.join(scene.folder, 'bin');
    const home = path.join(scene.folder, 'home');
    for (const folder of [this.bin, home]) fs.mkdirSync(folder, { mode: 0o755 });
    if (AS_USER.length > 0) fs.chownSync(home, NOBODY, NOBODY);
    for (const name of ['fettle', 'fettled', 'fettle-gateway']) {
      const [from, to] = [fs.realpathSync(path.join(BIN, name)), path.join(this.bin, name)];
      try {
        fs.linkSync(from, to);
      } catch {
        fs.copyFileSync(from, to);
      }
    }
    fs.cpSync(path.dirname(ENGINE_PROGRAM), home, { recursive: true }); // for `node engine.js PORT`
    this.home = home;
    this.folder = path.join(home, 'up');
    this.env = { PATH: process.env.PATH, FETTLE_UP_DIR: this.folder, XDG_STATE_HOME: `${this.folder}-state` };
    // The programs of a killed `fettle up` take a moment to end, and would write to the folder while it is removed.
    scene.atEnd(() => eventually(() => {
      for (const pid of this.children()) process.kill(pid, 'SIGKILL');
      assert.deepStrictEqual(this.children(), []);
    }));
  }

  /** `wrapper`: a command of root's that runs it. */
  start(args, env = {}, wrapper = []) {
    const { bus } = this.scene;
    const command = [...wrapper, 'setpriv', ...AS_USER, '--pdeathsig', 'KILL', path.join(this.bin, 'fettle'), ...args];
    const child = spawn(command[0], command.slice(1), { env: { ...this.env, ...env }, cwd: this.home, detached: true });
    const run = { pid: child.pid, output: '', end: undefined };
    for (const stream of [child.stdout, child.stderr]) {
      stream.on('data', (part) => {
        run.output += part;
        bus.changed();
      });
    }
    child.on('close', (code, signal) => {
      run.end = code ?? signal;
      bus.changed();
    });
    this.scene.atEnd(() => child.kill('SIGKILL'));
    const until = (what, look, ms = WAIT_MS) => bus.until(what, ms, look).catch((error) => {
      throw new Error(`${error.message}\n${run.output}`);
    });
    run.says = (pattern, ms) => until(`it prints ${pattern}`, () => pattern.exec(run.output), ms);
    run.until = until;
    run.ended = () => until('it ends', () => run.end !== undefined).then(() => run);
    return run;
  }

  /** A command that ends with this code. Returns its output. */
  async fettle(code, args, env) {
    const { end, output } = await this.start(args, env).ended();
    assert.strictEqual(end, code, output);
    return output;
  }

  async server(options) {
    const port = await freePort();
    const server = new Engine({ generic: true, name: `chat-${port}`, port, ...options });
    server.url = `${options?.tls ? 'https://localhost' : 'http://127.0.0.1'}:${server.port}`;
    this.scene.atEnd(() => server.stop());
    if (!options?.later) await server.start();
    return server;
  }

  async up(args, env) {
    this.port ??= await freePort();
    this.uiPort ??= await freePort();
    return this.start(['up', '--listen', String(this.port), '--ui-port', String(this.uiPort), ...args], env);
  }

  /** The processes of the user's programs whose arguments name the folder. */
  children(name = '') {
    return fs.readdirSync('/proc').filter((pid) => {
      try {
        const words = fs.readFileSync(`/proc/${pid}/cmdline`, 'utf8').split('\0');
        return words[0].endsWith(name) && words.some((word) => word.startsWith(this.folder));
      } catch {
        return false;
      }
    }).map(Number);
  }

  /** All that the user's commands have started, by the variable that they inherit. */
  processes(pattern = /./) {
    return fs.readdirSync('/proc').filter((pid) => {
      try {
        const read = (file) => fs.readFileSync(`/proc/${pid}/${file}`, 'utf8').split('\0');
        return read('environ').includes(`FETTLE_UP_DIR=${this.folder}`) && pattern.test(read('cmdline').join(' '));
      } catch {
        return false;
      }
    }).map(Number);
  }

  receiver() {
    return startReceiver(this.scene);
  }

  chat(prompt, { model = 'reciter', headers } = {}) {
    return new Request(this.scene.bus, { port: this.port, model, prompt, headers });
  }

  async heldChat() {
    const chat = this.chat(HOLD);
    await this.scene.bus.until('the answer begins', WAIT_MS, () => chat.text === HELD_AT || chat.ended);
    assert.strictEqual(chat.text, HELD_AT, chat.body);
    return chat;
  }

  async isWhole(chat) {
    await this.scene.bus.until('the answer ends', WAIT_MS, () => chat.ended);
    assert.deepStrictEqual([chat.text, chat.ok], [TEXT, true], chat.body);
  }
}

const story = (title, body) => test(title, LIMIT, () => Scene.play((scene) => body(new User(scene))));

module.exports = { AS_USER, LIMIT, NOBODY, User, WAIT_MS, story };
