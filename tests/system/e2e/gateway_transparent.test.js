// The gateway in an engine's place: WebSockets, headers, addresses, and the real engines' own checks.
'use strict';

const assert = require('node:assert');
const { once } = require('node:events');
const path = require('node:path');
const { describe, test } = require('node:test');
const { OllamaServer, SERVERS, unavailable } = require('../../engines/servers.js');
const { GatewaySite, soon, story } = require('../../support/js/gateway_site.js');
const { request } = require('../../support/js/http.js');
const { runToEnd } = require('../../support/js/processes.js');
const { Scene, freePort } = require('../../support/js/scene.js');
const { WAIT_MS } = require('../../support/js/scripted_server.js');

const TRANSPARENT = { servers: 'a', keys: { transparent: true } };
const UPGRADE = 'Connection: Upgrade\r\nUpgrade: websocket\r\n';
const HANDSHAKE = `GET /ws HTTP/1.1\r\nHost: x\r\n${UPGRADE}\r\n`;

/** @type {(site: GatewaySite, target?: string) => Promise<[import('../../support/js/gateway_clients.js').Wire, import('node:net').Socket]>} */
async function openWebSocket(site, target = '/ws') {
  const wire = site.wire().send(HANDSHAKE.replace('/ws', target));
  const [, socket] = await once(site.servers.a.listener, 'upgrade');
  socket.on('error', () => {}).write(`HTTP/1.1 101 Switching Protocols\r\n${UPGRADE}\r\nhello`);
  await wire.sees('\r\n\r\nhello');
  assert.ok(wire.text.includes(UPGRADE), wire.text);
  return [wire, socket];
}

describe('a WebSocket', { concurrency: true }, () => {
  story('passes at the pace of its reader, is no running request, and ends with its node', TRANSPARENT, async (site) => {
    const [wire, socket] = await openWebSocket(site);
    assert.deepStrictEqual((await site.status()).running, []);
    const bytes = '\x00\xff\r\n'.repeat(10 << 20);
    wire.text = '';
    socket.pipe(socket);
    wire.send(bytes).socket.pause();
    await site.quiet();
    wire.socket.resume();
    await site.bus.until('all comes back', WAIT_MS, () => wire.text.length === bytes.length);
    assert.ok(wire.text === bytes);
    site.servers.a.die();
    await wire.ended();
    await site.counts({});
  });

  story('passes at an added path, and ends with its client', { servers: 'a', keys: { paths: ['/ws'] } }, async (site) => {
    const [wire, socket] = await openWebSocket(site);
    wire.socket.end();
    await soon(() => assert.ok(socket.resume().destroyed || socket.readableEnded));
  });

  story('that the node refuses opens no way to a closed path', { servers: 'a', keys: { paths: ['/ws'] } }, async (site) => {
    const wire = site.wire().send(`${HANDSHAKE}GET /sleep HTTP/1.1\r\nHost: x\r\n\r\n`);
    (await site.next()).respond(400);
    assert.deepStrictEqual((await wire.sees('path_not_allowed')).statuses, [400, 403]);
  });

  story('passes at /v1/realtime by default', { servers: 'a' }, async (site) => {
    await openWebSocket(site, '/v1/realtime?model=m');
  });

  story('outlasts a reload and delays no drain, but ends at a stop', TRANSPARENT, async (site) => {
    const [wire, socket] = await openWebSocket(site);
    const idle = site.wire();
    await once(idle.socket, 'connect');
    const before = await site.identity();
    process.kill(site.process.pid, 'SIGHUP');
    await idle.ended();
    await soon(async () => {
      const now = await site.identity();
      assert.ok(now.process !== before.process && !now.older_runs);
    });
    socket.write('again');
    await wire.sees('again');
    process.kill(site.process.pid, 'SIGTERM');
    await wire.ended();
  });
});

describe('a transparent service', { concurrency: true }, () => {
  story('keeps Host and the headers of a local proxy, and adds only the client, at each address', TRANSPARENT, async (site) => {
    await site.configure({ transparent: true, also_listen: [`127.0.0.2:${site.port}`] });
    const headers = { host: 'gpu1', 'x-real-ip': 'a', 'x-forwarded-proto': 'https' };
    for (const host of ['127.0.0.1', '127.0.0.2']) {
      site.begin({ host, localAddress: '127.0.0.9', method: 'GET', path: '/files/a%2Fb', headers }).request.end();
      const { url, headers: got } = (await site.next()).request;
      assert.deepStrictEqual([url, got], ['/files/a%2Fb', { ...headers, 'x-forwarded-for': '127.0.0.9' }]);
    }
  });

  story('passes the events of an unknown path unread', TRANSPARENT, async (site) => {
    const client = site.post('/api/pull', {});
    const call = (await site.next()).open('application/x-ndjson');
    await client.begun();
    call.write('{"error":"no such model"}\n');
    await client.sees('no such model');
    call.response.end();
    assert.strictEqual((await client.ended()).end, 'whole');
    await site.counts({});
  });

  story('takes an upload of any size', TRANSPARENT, async (site) => {
    site.begin({ path: '/api/blobs/x', headers: { 'content-length': 2 ** 36 } }).request.write(Buffer.alloc(2 << 20));
    await site.bus.until('the upload arrives', WAIT_MS, () => site.servers.a.seen.length === 1);
  });
});

/** @type {(port: number) => Promise<string[]>} The results for each kind of Host and Origin. */
async function checksAt(port) {
  const results = [];
  for (const host of ['127.0.0.1:80', 'localhost:80', 'gpu1.example:80', 'gpu1.local', '10.0.0.1:80']) {
    for (const origin of ['', `http://${host}`, `https://${host}`, 'http://localhost:3000', 'http://other.example']) {
      for (const method of ['GET', 'OPTIONS']) {
        const got = await request({ port, method, path: '/v1/models', headers: { host, ...(origin && { origin }) }, timeoutMs: WAIT_MS });
        results.push(`${method} ${host} ${origin}: ${got.status} ${got.headers['access-control-allow-origin']}`);
      }
    }
  }
  return results;
}

/** @type {(scene: Scene, engine: string, host: string) => Promise<void>} */
async function compareWithEngine(scene, engine, host) {
  const port = await freePort();
  const before = new SERVERS[engine](scene, { name: 'before', port, flags: ['--host', host], env: [`OLLAMA_HOST=${host}:${port}`] });
  await before.start();
  const expected = await checksAt(port);
  await before.kill();

  const moved = new SERVERS[engine](scene, { name: 'moved', port: await freePort() });
  const site = new GatewaySite(scene);
  await Promise.all([moved.start(), site.start()]);
  const servers = [{ name: 'a', host: '127.0.0.1', port: moved.port }];
  await site.configure({ transparent: true, engine, host_check: engine === 'ollama' ? 'listener' : 'connection', listen: `${host}:${site.port}`, servers });
  assert.deepStrictEqual(await checksAt(site.port), expected);
  if (engine !== 'ollama') return;
  assert.ok(expected.some((line) => line.includes(': 403')));
  for (const words of [['create', 'b', '-f', path.join(moved.home, 'Modelfile')], ['cp', 'b', 'c'], ['rm', 'b', 'c']]) {
    await runToEnd('env', OllamaServer.command({ ...moved, port: site.port }, words), WAIT_MS);
  }
}

// An engine may listen on every address only in a network that has nothing but loopback.
const IS_ISOLATED = Object.keys(require('node:os').networkInterfaces()).join() === 'lo';
for (const engine of ['ollama', 'llamacpp']) {
  for (const host of ['127.0.0.1', '0.0.0.0']) {
    const skip = unavailable(engine) || (host === '0.0.0.0' && !IS_ISOLATED && 'needs a network of its own');
    test(`${engine} at ${host} checks Host and Origin as before`, { skip }, () => Scene.play((scene) => compareWithEngine(scene, engine, host)));
  }
}

test('a remote client reaches the node from an address beyond loopback, and shares no connection with a local one', { skip: !IS_ISOLATED && 'needs a network of its own' }, () => Scene.play(async (scene) => {
  await runToEnd('sh', ['-ec', 'for a in 10.77.0.1 10.77.0.2 10.77.0.3 fd77::1; do ip address replace $a dev lo; done'], WAIT_MS);
  const site = new GatewaySite(scene);
  await Promise.all([site.addServer('a'), site.start()]);
  await site.configure({ transparent: true, listen: `[::]:${site.port}` });
  const ways = [['127.0.0.1', '127.0.0.1', '127.0.0.1'], ['10.77.0.3', '10.77.0.2', '10.77.0.2'], ['::1', '::1', '127.0.0.1'], ['fd77::1', 'fd77::1', '10.77.0.1']];
  for (const [localAddress, host, seen] of [...ways, ...ways]) {
    const client = site.post('/v1/embeddings', {}, { host, localAddress });
    const call = await site.next();
    assert.strictEqual(call.request.socket.remoteAddress, seen, localAddress);
    call.respond(200);
    await client.ended();
  }

  const wire = require('node:net').connect({ host: '10.77.0.2', port: site.port }).on('error', () => {});
  scene.atEnd(() => wire.destroy());
  wire.write(HANDSHAKE);
  const [, socket] = await once(site.servers.a.listener, 'upgrade');
  assert.strictEqual(socket.remoteAddress, '10.77.0.2');
  socket.destroy();
}));
