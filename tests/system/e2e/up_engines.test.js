// Real engines under `fettle up -- COMMAND`, by a user without root and without systemd: each hangs in a stream,
// and is killed in another. The stream arrives whole, the receiver is told, and no process is left.
// FETTLE_ENGINE selects one engine. The user `nobody` must be able to read its files.
'use strict';

const assert = require('node:assert');
const fs = require('node:fs');
const path = require('node:path');
const { test } = require('node:test');
const { MODEL, SERVERS, chat, unavailable } = require('../../engines/servers.js');
const { writeModel } = require('../../engines/tiny_model.js');
const { ChatStream } = require('../../support/js/chat_stream.js');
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
  const uncut = new ChatStream(scene.bus, user.port, question);
  await up.until('the first response ends', () => uncut.ended, WITHIN_MS);
  await up.says(/now go on/, WITHIN_MS);

  // The hang comes first: during the back-off of a second restart, Ollama may replace its runner itself.
  // The kill hits the main process alone, so Ollama's runner and vLLM's EngineCore become orphans.
  for (const [name, fault] of Object.entries({ hang: () => server.hang(BIN), kill: () => process.kill(server.pid, 'SIGKILL') })) {
    const [old, told] = [treeOf(server.pid), receiver.deliveries.length];
    const stream = new ChatStream(scene.bus, user.port, question);
    await up.until('the response begins', () => stream.text.length > 20, WITHIN_MS);
    await fault();
    assert.ok(!stream.ended, 'the fault came too late');
    await up.until(`the response outlives the ${name}`, () => stream.ended, WITHIN_MS);
    assert.deepStrictEqual([stream.whole, stream.text], [true, uncut.text], stream.body.slice(-500));
    assert.deepStrictEqual(living(old), []);
    // The all-clear of a repeated failure may wait until the node has stayed up.
    const awaited = name === 'hang' ? 'resolved' : 'firing';
    await up.until(`the receiver is told of the ${name}`, () => receiver.deliveries.slice(told).some((one) => one.status === awaited), WITHIN_MS);
    report(`${await server.version()}, ${name} (${old.length} processes): ${receiver.deliveries[told].text}`);
  }
  const all = treeOf(up.pid);
  process.kill(up.pid, engine === 'llamacpp' ? 'SIGINT' : 'SIGKILL');
  await eventually(() => assert.deepStrictEqual(living(all), []));
}

for (const engine of process.env.FETTLE_ENGINE ? [process.env.FETTLE_ENGINE] : Object.keys(SERVERS)) {
  test(`${engine} is killed and hangs under fettle up`, { skip: unavailable(engine), timeout: 3 * WITHIN_MS },
    (t) => Scene.play((scene) => play(engine, scene, (line) => t.diagnostic(line))));
}
