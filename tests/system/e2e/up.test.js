// `fettle up`, by a user without root: an answer outlives its server, the other commands find the
// member, its programs are kept running and end with it, and bad input gets a clear error.
'use strict';

const assert = require('node:assert');
const fs = require('node:fs');
const http = require('node:http');
const path = require('node:path');
const { test } = require('node:test');
const { ENGINE_PROGRAM } = require('../../support/js/engine/engine.js');
const { eventually } = require('../../support/js/eventually.js');
const { request } = require('../../support/js/http.js');
const { runToEnd } = require('../../support/js/processes.js');
const { BIN, Scene, freePort } = require('../../support/js/scene.js');
const { AS_USER, LIMIT, WAIT_MS, story } = require('../../support/js/up_user.js');

story('an answer goes on when its server dies, and the other commands find the member', async (user) => {
  const servers = [await user.server(), await user.server()];
  const up = await user.up([`${servers[0].url}/v1`, `${servers[1].url}/`]);
  await up.says(/Responses of reciter now go on/);
  assert.match(up.output, new RegExp(`Send requests to +http://127.0.0.1:${user.port}/v1\n`));
  assert.strictEqual((await request({ port: user.uiPort, path: '/', timeoutMs: WAIT_MS })).status, 200);
  await eventually(async () => assert.doesNotMatch(await user.fettle(0, ['doctor', '--verbose']), /BAD|`route`/));

  const chat = await user.heldChat();
  const writer = servers.find((server) => server.held.length > 0);
  writer.stop();
  await user.isWhole(chat);

  const node = `127.0.0.1-${writer.port}`;
  await up.says(new RegExp(`Saved 1 request that failed at ${node}: continued`));
  await up.says(new RegExp(`${node} is down`));
  assert.match(await user.fettle(0, ['status']), /reciter/);
  assert.match(await user.fettle(0, ['events']), new RegExp(`verdict.changed .*node=${node}.* value=down`));
  assert.match(await user.fettle(0, ['incidents']), new RegExp(node));
  assert.strictEqual(up.output.match(/restarts no node/g).length, 1);
  assert.match(await user.fettle(4, ['up', servers[0].url]), new RegExp(`runs already \\(PID ${up.pid}\\)`));
});

story('a frozen gateway is replaced', async (user) => {
  const up = await user.up([(await user.server()).url]);
  await up.says(/Ctrl-C stops/);
  process.kill(user.children('/fettle-gateway')[0], 'SIGSTOP');
  await up.says(/fettle-gateway has not responded/);
  await eventually(() => user.isWhole(user.chat('Hello')));
});

story('its programs are started again, and end with it', async (user) => {
  const server = await user.server();
  let up = await user.up([server.url]);
  await up.says(/Ctrl-C stops/);

  let chat = await user.heldChat();
  process.kill(user.children('/fettled')[0], 'SIGKILL');
  await up.says(/fettled was ended by signal 9. Starting it again/);
  await eventually(() => user.fettle(0, ['status']));
  server.release();
  await user.isWhole(chat);

  process.kill(user.children('/fettle-gateway')[0], 'SIGKILL');
  await up.says(/fettle-gateway was ended by signal 9. Starting it again/);
  await user.isWhole(user.chat('Hello')); // its port has stayed open
  await eventually(async () => assert.match(await user.fettle(0, ['incidents']), /gateway on .* crashed/));

  // A closed terminal lets the answer finish. Its second SIGHUP does not mean "at once".
  chat = await user.heldChat();
  process.kill(-up.pid, 'SIGHUP');
  await up.says(/Stopping/);
  process.kill(-up.pid, 'SIGHUP');
  await eventually(() => assert.deepStrictEqual(user.children('/fettled'), []));
  assert.strictEqual(user.children('/fettle-gateway').length, 1, 'an upgrade would fork');
  server.release();
  await user.isWhole(chat);
  assert.strictEqual((await up.ended()).end, 0);
  assert.deepStrictEqual(fs.readdirSync(user.folder), ['lock']);

  up = await user.up([server.url]);
  await up.says(/Ctrl-C stops/);
  process.kill(up.pid, 'SIGKILL');
  await eventually(() => assert.deepStrictEqual(user.children(), []));

  up = await user.up([server.url]);
  await up.says(/Ctrl-C stops/);
  chat = await user.heldChat();
  process.kill(-up.pid, 'SIGINT');
  await up.says(/Stopping/);
  process.kill(-up.pid, 'SIGINT');
  assert.strictEqual((await up.ended()).end, 0);
  await eventually(() => assert.deepStrictEqual([user.children(), chat.ended, chat.ok], [[], true, false]));
});

story('servers join when they are up, with a key, TLS and another model', async (user) => {
  const [key, cert] = ['key.pem', 'cert.pem'].map((name) => path.join(user.scene.folder, name));
  await runToEnd('openssl', ['req', '-x509', '-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:prime256v1', '-nodes',
    '-subj', '/CN=localhost', '-addext', 'subjectAltName=DNS:localhost', '-keyout', key, '-out', cert]);
  fs.chmodSync(cert, 0o644);
  const tls = { key: fs.readFileSync(key), cert: fs.readFileSync(cert) };
  const first = await user.server({ later: true, key: 'sk-secret' });
  const second = await user.server({ later: true, key: 'sk-secret', model: 'org/Coder', tls });
  const up = await user.up(['--tls-ca', cert, first.url, second.url], { FETTLE_API_KEY: 'sk-secret' });
  await up.says(/is not up yet: nothing listens at that port.*Waiting for the first node/s);
  await first.start();
  await up.says(/serves reciter.*Ctrl-C stops/s);
  await second.start();
  await up.says(/localhost serves org\/Coder.*Responses of coder now go on/s);

  const headers = { authorization: 'Bearer sk-secret' };
  for (const server of [first, second]) {
    const chat = user.chat('Hello', { model: server.model, headers });
    await user.isWhole(chat);
    assert.match(chat.body, new RegExp(`chat-${server.port}`));
  }
  assert.strictEqual(user.children().length, 2);
  for (const pid of user.children()) {
    for (const file of ['cmdline', 'environ']) {
      assert.doesNotMatch(fs.readFileSync(`/proc/${pid}/${file}`, 'utf8'), /sk-secret/);
    }
  }

  const other = { FETTLE_UP_DIR: `${user.folder}-2` };
  const ports = ['--listen', String(await freePort()), '--ui-port', String(await freePort())];
  assert.match(await user.fettle(2, ['up', ...ports, second.url], other), /was not verified.*--tls-ca/);
  assert.match(await user.fettle(2, ['up', ...ports, `127.0.0.1:${user.port}`], other), /is a Fettle gateway/);
});

story('its ports are taken while it waits for its first server', async (user) => {
  const { url } = await user.server({ later: true });
  const up = await user.up([url]);
  await up.says(/Waiting for the first node/);
  const other = { FETTLE_UP_DIR: `${user.folder}-2` };
  const free = await freePort();
  for (const [listen, ui, option] of [[user.port, free, 'listen'], [free, user.uiPort, 'ui-port']]) {
    const output = await user.fettle(4, ['up', '--listen', String(listen), '--ui-port', String(ui), url], other);
    assert.match(output, new RegExp(`the port is in use. Choose another with --${option}`));
  }
});

story('a server that ends between two questions is described only once it is back', async (user) => {
  const port = await freePort();
  let asked = 0;
  const server = http.createServer((_, response) => {
    if (++asked === 1) server.close(() => setTimeout(() => server.listen(port, '127.0.0.1').unref(), 1000));
    response.setHeader('connection', 'close').end('{}');
  }).listen(port, '127.0.0.1').unref();
  const up = await user.up([`http://127.0.0.1:${port}`]);
  await up.says(/a failing GET \/health/, 20_000);
  assert.doesNotMatch(up.output, /no health path responds/);
});

story('lists, a key file from Windows, and a web UI beyond loopback', async (user) => {
  const servers = [await user.server({ key: 'sk-1' }), await user.server({ key: 'sk-1' })];
  const [port, uiPort] = [await freePort(), await freePort()];
  const key = user.scene.write('key', Buffer.from('\ufeffsk-1\r\n', 'utf16le'));
  const up = user.start(['up', '--listen', String(port), '--ui-listen', `:${uiPort}`, '--api-key-file', key,
    '--gateway-memory', '0.5 GiB', `${servers[0].url}/v1/chat/completions,${servers[1].port}`]);
  await up.says(/Responses of reciter now go on/);
  const [, ca] = await up.says(/its CA is +(.*)/);
  const get = (where, ...more) => runToEnd('curl', ['-s', '--noproxy', '*', '--cacert', ca, '-w', ' %{http_code}', ...more,
    `https://127.0.0.1:${uiPort}${where}`]);
  assert.match(await get('/'), /<title>[^]* 200$/);
  assert.match(await get('/v1/status'), / 401$/);
  const [token] = /fettle_\w+/.exec(await user.fettle(0, ['token', 'create', 'browser', '--role', 'operator']));
  await eventually(async () => assert.match(await get('/v1/status', '-H', `Authorization: Bearer ${token}`), /"healthy":2/));
});

test('a host without a port is looked for at the usual ports', { ...LIMIT, skip: AS_USER.length === 0 && 'needs root' }, () =>
  Scene.play(async (scene) => {
    const script = `ip link set lo up; export FETTLE_UP_DIR=$3
      "$1" up 0.0.0.0 2>&1
      "$0" "$2" 11434 generic & until curl -s --noproxy '*' -o /dev/null 127.0.0.1:11434/v1/models; do sleep 0.1; done
      "$1" up 0.0.0.0 | { grep -m 1 serves; kill $$; }`;
    const output = await runToEnd('unshare', ['--net', '--pid', '--fork', '--kill-child', '--mount-proc', 'sh', '-c',
      `trap 'exit 0' TERM; (${script}) & wait`, process.execPath, path.join(BIN, 'fettle'),
      ENGINE_PROGRAM, path.join(scene.folder, 'up')], WAIT_MS);
    assert.match(output, /The port of '127.0.0.1' is missing, and no inference server responds at 1234, (\d+, )*8000, /);
    assert.match(output, /serves reciter .*http:\/\/127.0.0.1:11434/);
  }));

story('bad input gets a clear error', async (user) => {
  const { url, port } = await user.server();
  const [free, uiPort] = [String(await freePort()), String(await freePort())];
  for (const [code, args, wanted] of [
    [2, [], /A URL or a command is required/],
    [2, [`${url}/engines/v1`], /is not a server's URL: .* cannot reach a server under a prefix/],
    [2, ['--listen', 'gpu1', url], /--listen 'gpu1' is not valid/],
    [2, ['--listen', free, `http://localhost:${free}`], /where the gateway itself would listen/],
    [2, ['--listen', free, '--ui-port', uiPort, `https://127.0.0.1:${port}`], /speaks plain HTTP, write http:/],
    [2, ['--api-key-file', `${user.folder}.key`, url], /--api-key-file: .*up.key/],
    [4, ['--listen', String(port), `127.0.0.1:${free}`], /the port is in use. Choose another with --listen/],
    [4, ['--listen', free, '--ui-port', String(port), url], /the port is in use. Choose another with --ui-port/],
  ]) {
    assert.match(await user.fettle(code, ['up', ...args]), wanted);
  }
  fs.chmodSync(user.folder, 0o755);
  assert.match(await user.fettle(2, ['up', '--listen', free, url]), /must be a folder of yours with mode 700/);
});
