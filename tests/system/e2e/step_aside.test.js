// `fettle up --in-place` follows the engine's own file of settings, and steps aside for an engine that it cannot relay for or keep closed.
'use strict';

const assert = require('node:assert');
const fs = require('node:fs');
const path = require('node:path');
const { eventually } = require('../../support/js/eventually.js');
const { freePort } = require('../../support/js/scene.js');
const { WAIT_MS, story } = require('../../support/js/up_user.js');

/** A program named as vLLM. Its flag `--port` wins over the file. `server` is a shell command that gets `$port`. */
function addVllm(user, server) {
  fs.writeFileSync(path.join(user.home, 'vllm'), `#!/bin/sh
port=$(sed -n 's/^port: //p' config.yaml)
while [ $# -gt 0 ]; do [ "$1" != --port ] || port=$2; shift; done
exec ${server}
`, { mode: 0o755 });
}

const configure = (user, port) => fs.writeFileSync(path.join(user.home, 'config.yaml'), `host: 127.0.0.1\nport: ${port}\n`);
const statusAt = (port, route) => fetch(`http://127.0.0.1:${port}${route}`, { signal: AbortSignal.timeout(WAIT_MS) })
  .then(({ status }) => status, () => 'refused');

async function start(user, receiver) {
  return user.start(['up', '--name', 'chat', '--in-place', '--ui-port', String(await freePort()), '--receiver', receiver.url,
    '--', './vllm', 'serve', '--config', 'config.yaml']);
}

story("the gateway follows a new port in the engine's file at its next start", async (user) => {
  const [first, second, receiver] = [await freePort(), await freePort(), await user.receiver()];
  addVllm(user, `${process.execPath} engine.js $port generic`);
  configure(user, first);
  const up = await start(user, receiver);
  await up.says(/is healthy/);
  configure(user, second);
  assert.deepStrictEqual([await statusAt(first, '/v1/models'), await statusAt(second, '/v1/models')], [200, 'refused']);
  user.start(['restart', 'chat']);
  await up.says(/changed its address/);
  await eventually(async () => assert.strictEqual(await statusAt(second, '/v1/models'), 200), WAIT_MS);
  assert.strictEqual(await statusAt(first, '/v1/models'), 'refused');
  await eventually(() => user.fettle(0, ['status', '--check']), WAIT_MS);
  assert.deepStrictEqual(receiver.deliveries.filter(({ severity }) => severity === 'critical'), []);
});

story('a script that opens its moved port is refused, and once it has served it runs without Fettle', async (user) => {
  const [port, receiver] = [await freePort(), await user.receiver()];
  const listenAt = (host) => fs.writeFileSync(path.join(user.home, 'start'), `exec ${process.execPath} engine.js $2 generic host=${host}`);
  const command = ['up', '--name', 'chat', '--in-place', '--listen', String(port), '--ui-port', String(await freePort()),
    '--receiver', receiver.url, '--', 'sh', './start', '{host}', '{port}'];
  listenAt('0.0.0.0');
  assert.match(await user.fettle(1, command), /moved engine listens at 0\.0\.0\.0:178/);
  assert.deepStrictEqual(user.processes(/^\S*node engine\.js/), []);
  listenAt('$1');
  const first = user.start(command);
  await first.says(/is healthy/);
  process.kill(first.pid, 'SIGTERM');
  await first.ended();
  listenAt('0.0.0.0');
  await user.start(command).says(/runs without Fettle, at its own address\. The moved engine listens/);
  await eventually(async () => assert.strictEqual(await statusAt(port, '/v1/models'), 200), WAIT_MS);
  await eventually(() => assert.match(receiver.deliveries.map(({ text }) => text).join(), /runs without Fettle/));
  assert.deepStrictEqual(user.children('fettle-gateway'), []);
});

story('an engine whose API is unknown gets its own address back, and the operator is alerted', async (user) => {
  const [port, receiver] = [await freePort(), await user.receiver()];
  addVllm(user, `${process.execPath} -e "require('http').createServer((request, response) => {
    response.statusCode = request.url === '/llm/health' ? 200 : 404;
    response.end();
  }).listen($port, '127.0.0.1')" vllm serve`);
  configure(user, port);
  const up = await start(user, receiver);
  await up.says(/runs without Fettle, at its own address/);
  await eventually(async () => assert.strictEqual(await statusAt(port, '/llm/health'), 200), WAIT_MS);
  await eventually(() => assert.match(receiver.deliveries.map(({ text }) => text).join(), /cannot relay for the engine/));
  assert.deepStrictEqual(user.children('fettle-gateway'), []);
  assert.match(await user.fettle(3, ['status']), /is not watched since[^]*runs without Fettle/);
});
