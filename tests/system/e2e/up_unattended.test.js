// `fettle up -- COMMAND` when nobody reads its output: its own alerts, names, changes of the script
// and of the file, and the loss of its folder. up_month.test.js has real engines under systemd.
'use strict';

const assert = require('node:assert');
const {spawnSync} = require('node:child_process');
const fs = require('node:fs');
const path = require('node:path');
const {setTimeout: pause} = require('node:timers/promises');
const {eventually} = require('../../support/js/eventually.js');
const {freePort} = require('../../support/js/scene.js');
const {WAIT_MS, story} = require('../../support/js/up_user.js');

/** @typedef {import('../../support/js/up_user.js').User} User */
/** @typedef {import('../../support/js/receiver.js').Receiver} Receiver */

const ENGINE = /^\S*node engine\.js/;
const SCRIPT = ['--', 'sh', './start'];
/** @type {(port: number | string, more?: string) => string} */
const engine = (port, more = '') => `${process.execPath} engine.js ${port} generic ${more}`;
/** @type {(user: User, text: string, name?: string) => void} */
const write = (user, text, name = 'start') => fs.writeFileSync(path.join(user.home, name), text);
/** @type {(user: User) => boolean} */
const killEngine = (user) => process.kill(user.processes(ENGINE)[0], 'SIGKILL');
/** @type {(user: User, args: string[], pattern: RegExp) => Promise<void>} */
const shows = (user, args, pattern) =>
    eventually(async () => assert.match(await user.fettle(0, args), pattern));
/** @type {(receiver: Receiver, pattern: RegExp, ms?: number) => Promise<void>} */
const hears = (receiver, pattern, ms) => eventually(
    () => assert.match(
        receiver.deliveries.map((one) => `${one.severity} ${one.text}`).join('\n'), pattern),
    ms);

story(
    'failing starts are one alert, a good one resolves it, and only an end without an order alerts',
    async (user) => {
      const receiver = await user.receiver();
      const run = () => user.up(['--receiver', receiver.url, ...SCRIPT]);
      write(user, 'echo torch.OutOfMemoryError: CUDA out of memory $$; exit 7');
      for (let i = 0; i < 3; i += 1) assert.strictEqual((await (await run()).ended()).end, 7);
      assert.match(
          await user.fettle(3, ['why']), /^Your `fettle up` does not run.*exit code 7.*out of memory/);
      await hears(
          receiver, /^critical inference on .*exit code 7. The GPU ran out of memory.*$/);
      write(user, `exec ${engine(await freePort())}`);
      for (const signal of ['SIGHUP', 'SIGKILL', 'SIGTERM']) {
        const up = await run();
        await up.says(/An alert was sent/);
        process.kill(up.pid, signal);
        await up.ended();
      }
      await hears(
          receiver,
          /^.*\ninfo .*again.*\ncritical .*terminal was closed.*\ninfo .*\ncritical .*was killed.*\ninfo .*$/);
      assert.strictEqual(
          new Set(receiver.deliveries.map((one) => one.id.split('/')[1])).size, 3,
          'each is resolved by its own ID');
    });

story(
    'a named command keeps its history, and is tried again after a start that fails',
    async (user) => {
      const receiver = await user.receiver();
      const run = () => user.up(
          ['--name', 'chat', '--in-place', '--receiver', receiver.url, ...SCRIPT, '{port}']);
      write(
          user, `[ -e away ] && { echo error: CUDA out of memory; exit 1; }; exec ${engine('$1')}`);
      const first = await run();
      await first.says(/is healthy/);
      process.kill(first.pid, 'SIGTERM');
      await first.ended();
      for (const args of [['status'], ['why', 'chat'], ['restart', '--name', 'chat']]) {
        assert.match(
            await user.fettle(3, args),
            /^chat does not run\. .*stopped it\.\nStart it: fettle up --name chat/);
      }
      assert.match(
          await user.fettle(3, ['status', '--name', 'code']),
          /No `fettle up --name code` of yours runs/);
      write(user, '', 'away');
      await run();
      await hears(receiver, /critical .*GPU ran out.*fettle --name chat incidents \d/, 2 * WAIT_MS);
      const waiting = user.chat('hello');
      fs.rmSync(path.join(user.home, 'away'));
      await user.isWhole(waiting);
      await shows(user, ['slo', '--output', 'json'], /"outages": ?[12]\b/);
    });

story('wrong options alert only at a name that has run before', async (user) => {
  const receiver = await user.receiver();
  const named = ['--name', 'chat', '--file', 'own.yaml'];
  write(user, `exec ${engine(await freePort())}`);
  fs.mkdirSync(path.join(user.home, 'secrets'));
  write(user, receiver.url, 'secrets/hook');
  write(
      user,
      'version: 2\nreceivers: [{name: own, kind: webhook, url_secret: hook}]\nroute: {receiver: own}\n',
      'own.yaml');
  assert.match(await user.fettle(2, ['up', ...named, '--in-place', ...SCRIPT]), /cannot move it/);
  assert.deepStrictEqual(receiver.deliveries, []);
  assert.match(await user.fettle(2, ['up', ...named, ...SCRIPT, '{port}']), /needs --in-place/);
  const first = await user.up([...named, ...SCRIPT]);
  await first.says(/is healthy/);
  process.kill(first.pid, 'SIGTERM');
  await first.ended();
  write(user, 'version: 2\nmode: observ\n', 'own.yaml');
  await user.fettle(2, ['up', ...named, ...SCRIPT]);
  await hears(receiver, /^critical chat on .*own.yaml:2:7.*$/);
});

story('--in-place says that a script ignores {port}', async (user) => {
  const port = await freePort();
  write(user, `exec ${engine(port)}`);
  const up = await user.up(['--in-place', ...SCRIPT, '{port}']);
  await up.says(new RegExp(`listens at port ${port}, but --in-place gave it`));
});

story('two names run side by side, one of them without a gateway', async (user) => {
  const port = await freePort();
  const bare = user.start([
    'up', '--name', 'bare', '--no-gateway', '--ui-port', String(await freePort()), '--', 'sh', '-c',
    `exec ${engine(port)}`
  ]);
  await bare.says(/is healthy/);
  assert.deepStrictEqual(user.processes(/fettle-gateway/), []);
  killEngine(user);
  await bare.says(/Starting the engine again[^]*is healthy/);
  write(user, `exec ${engine(await freePort())}`);
  await (await user.up(['--name', 'chat', ...SCRIPT])).says(/is healthy/);
  await shows(
      user, ['status'],
      new RegExp(`^bare is [^]*:${port}/v1[^]*\nchat is [^]*:${
          user.port}/v1. Model: reciter. Command: .sh ./start`));
  assert.match(await user.fettle(2, ['incidents']), /Add --name bare or --name chat/);
  await shows(user, ['--name', 'bare', 'incidents'], /bare-/);
  await shows(user, ['why', 'bare'], /^bare is /);
  await shows(user, ['nodes', 'chat'], /^chat-\S+ of chat at /);
  await shows(user, ['why', '--name', 'chat'], /^chat is /);
  assert.match(
      await user.fettle(4, ['up', '--name', 'chat', ...SCRIPT]),
      /^chat runs already.*Stop it first/);
  assert.match(await user.fettle(2, ['up', '--name', '../x', ...SCRIPT]), /is not valid/);
  assert.match(await user.fettle(2, ['up', '--name', 'new']), /Nothing is installed as new/);
  assert.match(await user.fettle(2, ['up', '--install', ...SCRIPT]), /needs --name/);
  const volatile = fs.mkdtempSync('/dev/shm/fettle-test-');
  fs.chmodSync(volatile, 0o755);
  fs.writeFileSync(`${volatile}/serve`, '');
  assert.match(await user.fettle(2, ['up', '--name', 'new', '--install', '--', 'sh', `${volatile}/serve`])
      .finally(() => fs.rmSync(volatile, {recursive: true})), /is in a folder that a reboot empties/);
  if (process.getuid() === 0) {
    const {stderr} = spawnSync(
        path.join(user.bin, 'fettle'), ['status', '--name', 'chat'], {env: user.env, encoding: 'utf8'});
    assert.ok(
        stderr.includes(`env XDG_STATE_HOME=${user.env.XDG_STATE_HOME} fettle status --name bare`), stderr);
  }

  process.kill(bare.pid, 'SIGKILL');
  await bare.ended();
  await eventually(() => assert.deepStrictEqual(user.processes(/fettled .*\/bare\//), []));
  const data = path.join(user.env.XDG_STATE_HOME, 'fettle/bare/data');
  const files = () => fs.readdirSync(data).filter((name) => name.startsWith('group.db')).map(
      (name) => [name, fs.readFileSync(path.join(data, name))]);
  const before = files();
  const stored = (/** @type {string[]} */ ...args) => user.fettle(3, [...args, '--name', 'bare']);
  assert.match(await user.fettle(3, ['why', 'bare']), /^bare does not run. It was killed/);
  const list = await stored('incidents');
  for (const part of [/STORED: .* ago/, /^1 +bare/m]) assert.match(list, part);
  assert.match(await stored('incidents', '1', '--output', 'markdown'), /# Incident 1/);
  assert.match(await stored('incidents', '99'), /no incident 99/);
  assert.match(await stored('events'), /incident\.opened/);
  assert.match(await user.fettle(3, ['slo', 'bare']), /^bare +30d/m);
  assert.deepStrictEqual(files(), before);
});

story('status hides no name, beside a `fettle up` without one', async (user) => {
  write(user, `exec ${engine('$1')}`);
  const start = async (/** @type {string[]} */ more) => user.start(
      ['up', ...more, '--no-gateway', '--ui-port', `${await freePort()}`, ...SCRIPT, `${await freePort()}`]);
  for (const more of [[], ['--name', 'chat']]) await (await start(more)).says(/is healthy/);
  const stopped = path.join(user.env.XDG_STATE_HOME, 'fettle/code');
  const {uid, gid} = fs.statSync(user.home);
  fs.mkdirSync(stopped, {mode: 0o700});
  fs.chownSync(stopped, uid, gid);
  fs.writeFileSync(path.join(stopped, 'installed.json'), '{}');

  await shows(user, ['status'], /^inference is healthy[^]*^chat is healthy/m);
  await shows(user, ['status'], /code is installed, and does not run/);
  await shows(user, ['status', '--check'], /This leaves out chat\. For that, add --name chat/);
  assert.doesNotMatch(await user.fettle(0, ['--name', 'chat', 'status']), /code|inference/);
  assert.doesNotMatch(await user.fettle(0, ['nodes']), /chat/);
});

story('uninstall prints the plain command, and leaves no variable or key', async (user) => {
  const folder = path.join(user.env.XDG_STATE_HOME, 'fettle/plain');
  const {uid, gid} = fs.statSync(user.home);
  fs.mkdirSync(folder, {recursive: true});
  fs.chmodSync(folder, 0o700);
  fs.chownSync(folder, uid, gid);
  const secret = 'it\'s $HOME\n';
  fs.writeFileSync(path.join(folder, 'installed.json'), JSON.stringify({
    command: ['sh', '-c', 'echo "$PWD $WORD $0"', '{port}', '--api-key', 'hidden'],
    folder: user.home, environment: {WORD: secret}, in_place: true, listen: '8001'}));
  for (const file of ['engine.sh', 'engine.json']) fs.writeFileSync(path.join(folder, file), secret);
  Object.assign(user.env, {HOME: user.home, XDG_RUNTIME_DIR: user.home});  // no systemd is there
  const uninstall = ['uninstall', '--name', 'plain'];
  assert.match(await user.fettle(2, uninstall), /Pass --yes/);
  const said = await user.fettle(0, [...uninstall, '--yes']);
  assert.match(said, /without Fettle: cd .* 8001 --api-key[^]*needs: WORD/);
  assert.doesNotMatch(said, /hidden|HOME/);
  assert.deepStrictEqual(fs.readdirSync(folder).filter((file) => !file.endsWith('lock')), []);
  assert.match(await user.fettle(4, uninstall), /Nothing is installed as plain/);
});

story('a stop outlasts `fettle up` and alerts nobody, and the log is kept', async (user) => {
  const receiver = await user.receiver();
  write(user, `echo >>starts; echo "start $(wc -l <starts)"; exec ${engine(await freePort())}`);
  const args = ['--name', 'chat', '--receiver', receiver.url, ...SCRIPT];
  const up = await user.up(args);
  await up.says(/is healthy/);
  assert.match(await user.fettle(4, ['logs', '--previous']), /no output of an earlier start/);
  assert.match(await user.fettle(2, ['stop', '--for', 'soon']), /not a valid duration/);
  assert.match(await user.fettle(0, ['stop', '--for', '1h']), /chat is stopped. Fettle starts it at/);
  assert.deepStrictEqual(user.processes(ENGINE), []);
  process.kill(up.pid, 'SIGTERM');
  await up.ended();
  const log = await user.fettle(0, ['logs']);
  assert.match(log, /^start 1$/m);
  assert.doesNotMatch(log, /fettle:/);
  const file = path.join(user.env.XDG_STATE_HOME, 'fettle/chat/output.log');
  assert.strictEqual(fs.statSync(file).mode & 0o077, 0);

  await user.up(args);
  await shows(user, ['status'], /chat is stopped on purpose[^]*stopped by .* until .*[^]*fettle start chat/);
  const refused = await fetch(`http://127.0.0.1:${user.port}/v1/chat/completions`, {method: 'POST', body: '{}'});
  assert.deepStrictEqual([refused.status, (await refused.json()).error.code], [503, 'stopped']);
  assert.ok(Number(refused.headers.get('retry-after')) > 3000);
  await user.fettle(0, ['start']);
  await user.isWhole(user.chat('hello'));
  assert.match(await user.fettle(0, ['logs', 'chat']), /^start 2$/m);
  assert.match(await user.fettle(0, ['logs', '--previous']), /^start 1$/m);
  assert.deepStrictEqual(receiver.deliveries, []);
});

story('the log has a bound on its size', async (user) => {
  write(user, 'for i in 1 2 3 4 5 6 7 8 9 10; do seq 200000; sleep 0.2; done; echo the end; exit 3');
  await user.fettle(3, ['up', '--name', 'loud', ...SCRIPT]);
  const folder = path.join(user.env.XDG_STATE_HOME, 'fettle/loud');
  const sizes = fs.readdirSync(folder).filter((name) => name.includes('output')).map((name) => fs.statSync(path.join(folder, name)).size);
  assert.deepStrictEqual(sizes.map((size) => size <= 4 << 20), [true, true]);
  assert.strictEqual(await user.fettle(0, ['logs', '-n', '1']), 'the end\n');
});

story('a new model and key are learned, and an edited file is reloaded', async (user) => {
  const port = await freePort();
  write(user, `exec ${engine(port)}`);
  write(user, 'version: 2\nmode: observe\n', 'own.yaml');
  const up = await user.up(['--file', 'own.yaml', ...SCRIPT]);
  await up.says(/does not restart it[^]*is healthy/);
  await user.isWhole(user.chat('hello'));
  const first = user.processes(ENGINE);
  write(user, 'version: 2\nmode: enforc\n', 'own.yaml');
  await shows(user, ['status'], /only observes[^]*last good file stays in force. own.yaml:2:/);
  write(user, 'version: 2\n', 'own.yaml');
  await eventually(
      async () => assert.doesNotMatch(await user.fettle(0, ['status']), /observes|last good/));
  assert.deepStrictEqual(user.processes(ENGINE), first);

  write(user, `export VLLM_API_KEY=sk-new; exec ${engine(port, 'key=sk-new model=second')}`);
  await user.fettle(0, ['restart', 'inference']);
  await shows(user, ['status'], /inference is healthy[^]*Model: second/);
  await user.isWhole(
      user.chat('hello', {model: 'second', headers: {authorization: 'Bearer sk-new'}}));
  await eventually(() => user.fettle(0, ['doctor']));
});

story(
    'a script\'s clean end is no crash, its second server is named, and so is the lack of a GPU',
    async (user) => {
      const [receiver, port, second] = [await user.receiver(), await freePort(), await freePort()];
      write(user, `echo warning: no usable GPU found; ${engine(port, '-ngl 99')} &
    until [ -e go ]; do sleep 0.1; done; ${engine(second, 'model=embed')} &`);
      const up = await user.up(['--receiver', receiver.url, ...SCRIPT]);
      await up.says(/is healthy/);
      const [pid] = user.processes(ENGINE);
      write(user, '', 'go');
      await up.says(new RegExp(`now watches process ${pid}`));
      await shows(user, ['doctor'], new RegExp(`also\\s+serves\\s+http://127.0.0.1:${second}`));
      await hears(receiver, /^warning .*runs on the CPU: -ngl asks for a GPU.*$/);
      assert.doesNotMatch(up.output, /is down|engine again/);
      process.kill(pid, 'SIGKILL');
      await user.isWhole(user.chat('hello'));
    });

story('no restart is promised for a port that the command does not own', async (user) => {
  const server = await user.server({later: true});
  const up = await user.up([server.url, '--', 'sleep', '600']);
  await up.says(/Waiting for the engine/);
  await server.start();
  await up.says(/No process of the command owns[^]*does not restart it/);
});

story('a killed engine\'s shared memory is freed', async (user) => {
  const [tracked, mapped, model] =
      ['own-', 'sgl_shm_', 'model-'].map((prefix) => `/dev/shm/${prefix}${process.pid}`);
  user.scene.atEnd(
      () => [tracked, mapped, model].forEach((file) => fs.rmSync(file, {force: true})));
  write(user, `import mmap, os, subprocess
from multiprocessing.shared_memory import SharedMemory
held = [SharedMemory("${path.basename(tracked)}", True, 8)]
for name in "${mapped}", "${model}":
    file = os.open(name, os.O_CREAT | os.O_RDWR)
    os.ftruncate(file, 8)
    held.append(mmap.mmap(file, 8))
print("mapped", flush=True)
subprocess.run(["sleep", "600"])`);
  const up = await user.up(['--', '/usr/bin/python3', './start']);
  await up.says(/mapped/);
  await pause(11000);  // nothing announces the readings of its maps, which are 5 s apart
  process.kill(user.processes(/python3 \.\/start/)[0], 'SIGKILL');
  await up.ended();
  assert.deepStrictEqual([tracked, mapped, model].filter((file) => fs.existsSync(file)), [model]);
});

story('a removed folder cuts no stream, and repairs go on', async (user) => {
  write(user, `exec ${engine(await freePort())}`);
  const up = await user.up(SCRIPT);
  await up.says(/now go on/);
  const chat = await user.heldChat();
  // `fettle up` makes the folder anew at once, so a removal file by file would race with that.
  fs.renameSync(user.folder, `${user.folder}.old`);
  fs.rmSync(`${user.folder}.old`, {recursive: true});
  await up.says(/made anew[^]*is healthy/);
  await shows(user, ['status'], /inference is healthy/);
  killEngine(user);
  await user.isWhole(chat);
});

story('a crash of the session stops no engine and undoes no edit, even if no file can be written', async (user) => {
  write(user, `exec ${engine(await freePort())}`);
  write(user, 'version: 2\nmode: observe\n', 'own.yaml');
  const up = await user.up(['--file', 'own.yaml', ...SCRIPT], {FETTLE_API_KEY: 'sk-any'});
  await up.says(/is healthy/);
  const first = user.processes(ENGINE);
  write(user, 'version: 2\n', 'own.yaml');
  await up.says(/Reloading/);
  write(user, 'version: 2\nmode: enforc\n', 'own.yaml');
  await shows(user, ['status'], /last good file/);
  const secrets = path.join(user.folder, 'run/secrets');
  fs.chmodSync(secrets, 0o500);
  process.kill(Math.min(...user.processes(/^fettle session/)), 'SIGKILL');
  await up.says(/has crashed[^]*Permission denied/);
  await eventually(() => user.isWhole(user.chat('hello')));
  fs.chmodSync(secrets, 0o700);
  write(user, 'version: 2\nmode: observ\n', 'own.yaml');
  await shows(user, ['status'], /last good file.*observ\b/);
  assert.doesNotMatch(fs.readFileSync(path.join(user.folder, 'run/file.yaml'), 'utf8'), /mode/);
  assert.deepStrictEqual(user.processes(ENGINE), first);
});

story('a removed package is named, and its programs are still started again', async (user) => {
  write(user, `exec ${engine(await freePort())}`);
  const up = await user.up(SCRIPT);
  await up.says(/is healthy/);
  fs.rmSync(user.bin, {recursive: true});
  await up.says(/upgraded or removed/);
  process.kill(user.children('/fettled')[0], 'SIGKILL');
  killEngine(user);
  await user.isWhole(user.chat('hello'));
});

story('a long pause ends nothing, and a frozen fettled is replaced', async (user) => {
  write(user, `exec ${engine(await freePort())}`);
  const up = await user.up(SCRIPT);
  await up.says(/now go on/);
  const all = user.processes();
  for (const pid of all) process.kill(pid, 'SIGSTOP');
  await pause(35000);
  for (const pid of all) process.kill(pid, 'SIGCONT');
  await user.isWhole(user.chat('hello'));
  await shows(user, ['status'], /inference is healthy/);
  assert.doesNotMatch(up.output, /again/);
  process.kill(user.children('/fettled')[0], 'SIGSTOP');
  killEngine(user);
  await up.says(/fettled has not responded[^]*Starting the engine again/, 2 * WAIT_MS);
});

story('an idle first start is reported, and one that works is not', async (user) => {
  const receiver = await user.receiver();
  const run = async (/** @type {string} */ name, /** @type {string} */ script) => user.start([
    'up', '--name', name, '--ui-port', String(await freePort()), '--receiver', receiver.url, '--',
    'sh', '-c', script
  ]);
  await (await run(
             'works',
             'while :; do dd if=/dev/zero of=model bs=1M count=8 conv=fsync 2>&-; sleep 10; done'))
      .says(/Waiting/);
  await run('idles', 'sleep 600');
  await hears(receiver, /^critical idles on .*are idle.*$/, 3 * WAIT_MS);
});
