// Real engines under `fettle up -- COMMAND`, by a user without root and without systemd: each hangs in a stream,
// and is killed in another. The stream arrives whole, the receiver is told, and no process is left.
// Each also fails to start in several ways, and the alert names the cause. A playbook restarts llama.cpp under load.
// FETTLE_ENGINE selects one engine. The user `nobody` must be able to read its files.
'use strict';

const assert = require('node:assert');
const fs = require('node:fs');
const path = require('node:path');
const { test } = require('node:test');
const { setTimeout: pause } = require('node:timers/promises');
const { MODEL, NEWEST, SERVERS, chat, unavailable } = require('../../engines/servers.js');
const { writeModel } = require('../../engines/tiny_model.js');
const { Request } = require('../../support/js/client.js');
const { eventually } = require('../../support/js/eventually.js');
const { BIN, Scene, freePort } = require('../../support/js/scene.js');
const { childrenOf } = require('../../support/js/threads.js');
const { User } = require('../../support/js/up_user.js');

const WITHIN_MS = 400000;
/** It leaves a last message of the assistant open. */
const TEMPLATE = '{{ range .Messages }}{{ if eq .Role "user" }}user: {{ .Content }}\nassistant:{{ else }}{{ .Content }}{{ end }}{{ end }}';
const treeOf = (pid) => [pid, ...childrenOf(pid).flatMap(treeOf)];
const living = (pids) => pids.filter((pid) => fs.existsSync(`/proc/${pid}`));

async function play(engine, scene, report) {
  const user = new User(scene);
  const model = engine === 'vllm' ? {} : { model: writeModel(path.join(user.home, 'tiny.gguf'), { megabytes: 16, continues: true }) };
  const server = new SERVERS[engine](scene, { name: 'only', port: await freePort(), ...model });
  fs.chmodSync(server.home, 0o777);
  const receiver = await user.receiver();
  const up = await user.up(['--receiver', receiver.url, '--', 'env', ...server.command()]);
  await up.says(/is healthy/, WITHIN_MS);
  server.supervisor = { pid: user.processes(/^engine-parent/)[0] };
  if (engine === 'ollama') await server.create(MODEL, server.model, TEMPLATE);
  const question = chat(engine === 'vllm' ? 40 : 300, { temperature: 0, messages: [{ role: 'user', content: 'Tell a long story.' }] });
  const uncut = new Request(scene.bus, { port: user.port, body: question });
  await up.until('the first response ends', () => uncut.ended, WITHIN_MS);
  await up.says(/now go on/, WITHIN_MS);

  // The hang comes first: during the back-off of a second restart, Ollama may replace its runner itself.
  // The kill hits the main process alone, so Ollama's runner and vLLM's EngineCore become orphans.
  for (const [name, fault] of Object.entries({ hang: () => server.hang(BIN), kill: () => process.kill(server.pid, 'SIGKILL') })) {
    const [old, told] = [treeOf(server.pid), receiver.deliveries.length];
    const stream = new Request(scene.bus, { port: user.port, body: question });
    await up.until('the response begins', () => stream.text.length > 20, WITHIN_MS);
    await fault();
    assert.ok(!stream.ended, 'the fault came too late');
    await up.until(`the response outlives the ${name}`, () => stream.ended, WITHIN_MS);
    assert.deepStrictEqual([stream.ok, stream.text], [true, uncut.text], stream.body.slice(-500));
    assert.deepStrictEqual(living(old), []);
    // A bridged crash gets only a notice.
    await up.until(`the receiver is told that the ${name} is over`, () => receiver.deliveries.slice(told).some((one) => one.severity === 'info'), WITHIN_MS);
    if (name === 'hang') assert.doesNotMatch(up.output, /Starting the engine again.*is healthy.*is down/s, 'the node counted as healthy during its restart');
    report(`${await server.version()}, ${name} (${old.length} processes): ${receiver.deliveries[told].text}`);
  }
  const all = treeOf(up.pid);
  process.kill(up.pid, engine === 'llamacpp' ? 'SIGINT' : 'SIGKILL');
  await eventually(() => assert.deepStrictEqual(living(all), []));
}

/** Two users ask on while a playbook restarts the engine. Returns how many responses they got. */
async function restartUnderLoad(scene, trigger) {
  const user = new User(scene);
  const model = writeModel(path.join(user.home, 'tiny.gguf'), { megabytes: 16, continues: true });
  const server = new SERVERS.llamacpp(scene, { name: 'only', port: await freePort(), model });
  fs.chmodSync(server.home, 0o777);
  const file = scene.write('own.yaml', `version: 2
playbooks: [{name: own, mode: enforce, trigger: ${trigger}, limits: {max_attempts: 2}, steps: [{id: restart, action: unit.restart}]}]\n`);
  const receiver = await user.receiver();
  const up = await user.up(['--receiver', receiver.url, '--file', file, '--', 'env', ...server.command()]);
  await up.says(/is healthy/, WITHIN_MS);
  server.supervisor = { pid: user.processes(/^engine-parent/)[0] };
  const [first, streams] = [server.pid, []];
  let isOver = false;
  const ask = async (pauseMs) => {
    while (!isOver) {
      const stream = new Request(scene.bus, { port: user.port, body: chat(60) });
      streams.push(stream);
      await up.until('a response ends', () => stream.ended, WITHIN_MS);
      await pause(pauseMs);
    }
  };
  const twoRuns = async () => assert.match(await pause(2000).then(() => user.fettle(0, ['runs'])), /(own .*succeeded[^]*){2}/);
  await Promise.all([ask(700), ask(1100), eventually(twoRuns, 2 * WITHIN_MS).then(() => pause(10000)).finally(() => (isOver = true))]);
  assert.deepStrictEqual([streams.filter((one) => !one.ok).map((one) => one.body), receiver.deliveries, living([first])], [[], [], []]);
  return streams.length;
}

for (const trigger of ['{schedule: every 1m}', '{when: process.memory > 10MiB, for: 20s}']) {
  test(`a playbook's restart loses no request and alerts nobody: ${trigger}`, { skip: unavailable('llamacpp'), timeout: 3 * WITHIN_MS },
    (t) => Scene.play(async (scene) => t.diagnostic(`${await restartUnderLoad(scene, trigger)} responses`)));
}

const NO_SLOTS = unavailable('ollama') || (!NEWEST && 'needs Ollama 0.30 or later: run ./dev engines --newest --ollama PROGRAM');
test("a hung runner is replaced, and Ollama's other model loses nothing", { skip: NO_SLOTS, timeout: 3 * WITHIN_MS }, () => Scene.play(async (scene) => {
  const user = new User(scene);
  const server = new SERVERS.ollama(scene, { name: 'only', port: await freePort() });
  fs.chmodSync(server.home, 0o777);
  const up = await user.up(['--', 'env', ...server.command()]);
  await up.says(/is healthy/, WITHIN_MS);
  server.supervisor = { pid: user.processes(/^engine-parent/)[0] };
  /** @type {(model: string) => Request} */
  const begin = (model) => new Request(scene.bus, { port: user.port, body: chat(300, { model }) });
  /** @type {(model: string) => Promise<void>} */
  const isServed = async (model) => {
    const stream = begin(model);
    await up.until(`a response of ${model} ends`, () => stream.ended, WITHIN_MS);
    assert.ok(stream.ok, stream.body.slice(-500));
  };
  const runners = new Set();
  for (const [model, megabytes] of [['hangs', 16], ['other', 8]]) {
    await server.create(model, writeModel(path.join(user.home, `${model}.gguf`), { megabytes, continues: true }), TEMPLATE);
    await eventually(() => isServed(model));
    for (const pid of server.runners()) runners.add(pid);
  }
  const [hung, other] = runners;
  await up.says(/now go on/, WITHIN_MS);
  // Ollama itself replaces a frozen runner that has no request.
  const stream = begin('hangs');
  await up.until('the response begins', () => stream.text.length > 20, WITHIN_MS);
  process.kill(hung, 'SIGSTOP');
  assert.ok(!stream.ended, 'the fault came too late');
  const end = Date.now() + WITHIN_MS;
  while (Date.now() < end && !/is down[^]*is healthy/.test(up.output)) await isServed('other');
  assert.deepStrictEqual(living([hung, other]), [other], up.output.replace(/^(?!fettle).*\n/gm, ''));
  await isServed('hangs');
  assert.match(await user.fettle(0, ['runs', '1']), /ended only the runner of hangs/);
}));

/** [further arguments, what the alert must say, a command before it]. The port is taken where the cause says so. */
const FAILED_STARTS = {
  llamacpp: [['--no-such-flag', /The engine rejects.*no-such-flag/], ['-m /gone.gguf', /The model is missing.*gone/],
    ['', /Its port is taken/], ['-c 100000000 -np 1', /The host ran out/, 'ulimit -v 4000000'],
    ['-m /etc/passwd', /^(?!.*To do: (?!read)).*Error: ".*magic/]],
  ollama: [['--no-such-flag', /The engine rejects.*no-such-flag/], ['', /Its port is taken/]],
  vllm: [['--no-such-flag', /The engine rejects.*no-such-flag/], ['', /Its port is taken/],
    ['--tokenizer /no/such/model', /The model is missing/], ['--max-model-len 99999999', /^(?!.*To do: (?!read)).*Error: ".*max_model_len/]],
};

/** A stand-in serves first, and the real engine takes its place at the restart. */
async function failToStart(engine, scene, [more, expected, before = '']) {
  const user = new User(scene);
  const model = engine === 'vllm' ? {} : { model: writeModel(path.join(user.home, 'tiny.gguf'), { megabytes: 16 }) };
  const port = /port is/.test(expected.source) ? (await user.server()).port : await freePort();
  const server = new SERVERS[engine](scene, { name: 'only', port, ...model });
  fs.chmodSync(server.home, 0o777);
  const quoted = server.command().map((word) => `'${String(word).replaceAll('\'', '\'\\\'\'')}'`).join(' ');
  const script = (text) => fs.writeFileSync(path.join(user.home, 'start'), text);
  script(`exec ${process.execPath} engine.js ${await freePort()} generic`);
  const receiver = await user.receiver();
  const up = await user.up(['--receiver', receiver.url, '--', 'sh', './start']);
  await up.says(/is healthy/, WITHIN_MS);
  script(`${before}\nexec env ${quoted} ${more}`);
  process.kill(user.processes(/node engine\.js/)[0], 'SIGKILL');
  const { text } = await up.until('an alert quotes the error', () => receiver.deliveries.find((one) => /Error: "|did not help/.test(one.text)), WITHIN_MS);
  assert.match(text, expected, `${text}\n${up.output.slice(-3000)}`);
  return text;
}

for (const engine of process.env.FETTLE_ENGINE ? [process.env.FETTLE_ENGINE] : Object.keys(SERVERS)) {
  for (const start of FAILED_STARTS[engine]) {
    test(`a failed start of ${engine} is named: ${start[0] || 'its port'}`, { skip: unavailable(engine), timeout: 2 * WITHIN_MS },
      (t) => Scene.play(async (scene) => t.diagnostic(await failToStart(engine, scene, start))));
  }
  test(`${engine} is killed and hangs under fettle up`, { skip: unavailable(engine), timeout: 3 * WITHIN_MS },
    (t) => Scene.play((scene) => play(engine, scene, (line) => t.diagnostic(line))));
}
