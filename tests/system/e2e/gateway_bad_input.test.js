// The gateway alone, with requests, responses and orders that are malformed, ambiguous, oversized or endless.
// A stream runs beside each, and must go on.
'use strict';

const assert = require('node:assert');
const { describe } = require('node:test');
const { CHAT, sendLine, story } = require('../../support/js/gateway_site.js');
const { WAIT_MS, event } = require('../../support/js/scripted_server.js');

const START = `POST ${CHAT} HTTP/1.1\r\nHost: x\r\n`;
const OK = 'HTTP/1.1 200 OK\r\n';
const STREAM = `${OK}Content-Type: text/event-stream\r\n\r\n`;
const FLOOD_BYTES_MAX = 256 << 20;

const beside = (title, options, body) =>
  story(title, options, async (site) => {
    const [client, call] = await site.stream(['before']);
    await body(site);
    call.say(' after').finish();
    await client.isAnswer('before after');
    await site.serves();
  });

/** Writes `piece` again and again, as fast as it is read. `bytes` counts; `stop` ends it. */
function flood(stream, piece) {
  const bytes = Buffer.from(piece.repeat(Math.ceil(65536 / piece.length)));
  const state = { bytes: 0, stop: false };
  const write = (error) => {
    if (error || state.stop || state.bytes >= FLOOD_BYTES_MAX) return;
    state.bytes += bytes.length;
    stream.write(bytes, (failed) => setImmediate(write, failed));
  };
  write();
  return state;
}

/** Waits until the flood makes no progress, and checks that the gateway has not just swallowed it. */
async function untilStuck(site, state) {
  for (let before = -1; before !== state.bytes;) {
    before = state.bytes;
    await site.bus.pass(300);
  }
  assert.ok(state.bytes < FLOOD_BYTES_MAX, 'the gateway read without a bound');
}

describe('a bad request', { concurrency: 4 }, () => {
  const malformed = {
    'no HTTP': '\x16\x03\x01\x02\x00\x01\x00\r\n\r\n',
    'HTTP/2': 'PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n',
    'no version': `POST ${CHAT}\r\n\r\n`,
    'both lengths': `${START}Content-Length: 5\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n`,
    'both lengths, the other way': `${START}Transfer-Encoding: chunked\r\nContent-Length: 5\r\n\r\n0\r\n\r\n`,
    'two lengths': `${START}Content-Length: 2\r\nContent-Length: 3\r\n\r\n{} `,
    'a list of lengths': `${START}Content-Length: 2, 2\r\n\r\n{}`,
    'a negative length': `${START}Content-Length: -2\r\n\r\n{}`,
    'a length that overflows': `${START}Content-Length: 18446744073709551618\r\n\r\n{}`,
    'a length of a terabyte': `${START}Content-Length: ${2 ** 40}\r\n\r\n`,
    'an unknown coding': `${START}Transfer-Encoding: xchunked\r\n\r\n0\r\n\r\n`,
    'a coding beside chunks': `${START}Transfer-Encoding: gzip, chunked\r\n\r\n0\r\n\r\n`,
    'a folded header': `${START}X-A: 1\r\n Content-Length: 2\r\n\r\n`,
    'a blank before the colon': `${START}Content-Length : 2\r\n\r\n{}`,
    'a bare line feed': `${START}X-A: 1\nContent-Length: 2\r\n\r\n{}`,
    'a bare carriage return': `${START}X-A: 1\rContent-Length: 2\r\n\r\n{}`,
    'a NUL in a header': `${START}X-A: 1\x002\r\n\r\n`,
    'a wrong chunk size': `${START}Transfer-Encoding: chunked\r\n\r\nzz\r\n{}\r\n0\r\n\r\n`,
    'a chunk longer than its size': `${START}Transfer-Encoding: chunked\r\n\r\n2\r\n{}xx0\r\n\r\n`,
    'a huge header': `${START}X-A: ${'a'.repeat(200000)}\r\n\r\n`,
    'a huge target': `GET /v1/models?${'a'.repeat(200000)} HTTP/1.1\r\nHost: x\r\n\r\n`,
    'a flood of headers': `${START}${'X-A: 1\r\n'.repeat(30000)}\r\n`,
  };
  for (const [what, text] of Object.entries(malformed)) {
    beside(`with ${what} is refused, and reaches no server`, { servers: 'a' }, async (site) => {
      const wire = site.wire().send(text);
      await site.bus.until('a refusal', WAIT_MS, () => wire.closed || site.calls.length > 0);
      assert.strictEqual(site.servers.a.seen.length, 1);
      assert.match(wire.text, /^HTTP\/1\.1 (4\d\d|501|505) [^]*"message":/);
    });
  }

  const endless = {
    'empty lines': ['', '\r\n'],
    'a header': [`${START}X-A: `, 'a'],
    'blanks before a value': [`${START}X-A:`, ' '],
    'a chunk extension': [`${START}Transfer-Encoding: chunked\r\n\r\n2;`, 'a'],
    trailers: [`${START}Transfer-Encoding: chunked\r\n\r\n2\r\n{}\r\n0\r\n`, 'X-A: 1\r\n'],
  };
  for (const [what, [start, piece]] of Object.entries(endless)) {
    beside(`with no end of ${what} is closed`, {}, async (site) => {
      const wire = site.wire().send(start);
      flood(wire.socket, piece);
      await wire.ended();
      assert.ok(wire.statuses.every((status) => status >= 400 && status !== 408), wire.text);
    });
  }

  beside('cannot hide a second request by naming its length in Connection', {}, async (site) => {
    const hidden = 'POST /sleep HTTP/1.1\r\nHost: x\r\n\r\n';
    site.wire().send(`${START}Connection: Content-Length, Host\r\nContent-Length: ${hidden.length}\r\n\r\n${hidden}`);
    const call = await site.next();
    assert.strictEqual(call.body.toString(), hidden);
    call.respond(400);
  });

  beside('to a closed path does not have its body read as a request', {}, async (site) => {
    const hidden = `${START}Content-Length: 2\r\n\r\n{}`;
    const wire = site.wire().send(`POST /sleep HTTP/1.1\r\nHost: x\r\nContent-Length: ${hidden.length}\r\n\r\n${hidden}`);
    await wire.sees('path_not_allowed');
    await site.quiet();
  });

  beside('whose body is no JSON, or nested without end, is left to the engine', {}, async (site) => {
    for (const body of ['', '{"model":', '\xff\xfe', '['.repeat(1 << 20), `{"messages":${'[{"content":'.repeat(100000)}`]) {
      const client = site.post(CHAT, body);
      const call = await site.next();
      assert.ok(call.body.equals(Buffer.from(body)));
      call.respond(400);
      assert.strictEqual((await client.ended()).status, 400);
    }
  });

  beside('that stops halfway holds no server, however many do so', { servers: 'a' }, async (site) => {
    for (let i = 0; i < 200; i += 1) site.wire().send(i % 2 ? START : `${START}Content-Length: 100\r\n\r\n{`);
    await site.serves();
    assert.strictEqual(site.servers.a.seen.length, 2);
  });

  beside('that is sent ahead without end is not read without end', {}, async (site) => {
    const wire = site.wire();
    wire.socket.pause();
    await untilStuck(site, flood(wire.socket, 'GET /health HTTP/1.1\r\nHost: x\r\n\r\n'));
    await site.serves();
  });

  beside('with an endless body is read no faster than its server reads', { servers: 'a' }, async (site) => {
    const state = flood(site.wire().send(`${START}Content-Length: ${2 * FLOOD_BYTES_MAX}\r\n\r\n`).socket, 'a');
    const call = await site.bus.until('the upload begins', WAIT_MS, () => site.servers.a.seen[1]);
    call.request.pause();
    await untilStuck(site, state);
  });
});

describe('a client that does not read', { concurrency: 4 }, () => {
  const token = event({ id: '1', choices: [{ index: 0, delta: { content: 'x'.repeat(4000) } }] });

  beside('holds its server back, is not taken for a hang, and gets all when it reads', {}, async (site) => {
    const [client, call] = await site.stream(['one']);
    client.response.pause();
    const state = flood(call.response, token);
    await untilStuck(site, state);
    await site.untilStatus(({ running }) => running.some((one) => one.client_paced));
    await site.serves();
    state.stop = true;
    const before = client.body.length;
    call.response.end('data: [DONE]\n\n');
    client.response.resume();
    await client.ended();
    assert.deepStrictEqual([client.end, client.body.length], ['whole', before + state.bytes + 14]);
  });
});

describe('a bad response', { concurrency: 4 }, () => {
  const malformed = {
    'no HTTP': 'SSH-2.0-OpenSSH\r\n',
    'both lengths': `${OK}Content-Length: 5\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n`,
    'two lengths': `${OK}Content-Length: 2\r\nContent-Length: 3\r\n\r\n{} `,
    'a folded header': `${OK}X-A: 1\r\n X-B: 2\r\nContent-Length: 2\r\n\r\n{}`,
    'a wrong chunk size': `${OK}Content-Type: application/json\r\nTransfer-Encoding: chunked\r\n\r\nzz\r\n`,
    'a huge header': `${OK}X-A: ${'a'.repeat(200000)}\r\nContent-Length: 0\r\n\r\n`,
    'another protocol': 'HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n',
  };
  const endless = {
    'no end of its headers': [OK, 'X-A: 1\r\n'],
    'no end of interim responses': ['', 'HTTP/1.1 103 Early Hints\r\n\r\n'],
    'no end of its first event': [`${STREAM}data: `, 'a'],
  };
  for (const [what, [start, piece]] of [...Object.entries(malformed).map(([key, text]) => [key, [text]]), ...Object.entries(endless)]) {
    beside(`with ${what} is closed, and the request moves`, {}, async (site) => {
      const [client, call] = await site.stream();
      call.socket.write(start);
      if (piece) flood(call.socket, piece);
      await call.untilClosed();
      (await site.next()).role().say('whole').finish();
      await client.isAnswer('whole');
    });
  }

  beside('with bytes after its end gives them to no other request', { servers: 'a' }, async (site) => {
    const client = site.post(CHAT, {});
    (await site.next()).socket.write(`${OK}Content-Length: 4\r\n\r\nmine${OK}Content-Length: 5\r\n\r\nstray`);
    assert.strictEqual((await client.ended()).text, 'mine');
  });

  for (const status of [200, 500]) {
    beside(`with the status ${status} and an endless body is not read without end`, {}, async (site) => {
      const wire = site.wire().send(`${START}Content-Length: 2\r\n\r\n{}`);
      wire.socket.pause();
      const call = await site.next();
      call.response.writeHead(status, { 'content-type': 'application/json' });
      await untilStuck(site, flood(call.response, 'a'));
      wire.socket.destroy();
      await call.untilClosed();
      for (const moved of site.calls.splice(0)) moved.cut();
    });
  }
});

describe('a bad order', { concurrency: 4 }, () => {
  beside('gets an error that names the cause, and changes nothing', {}, async (site) => {
    const service = { name: 'chat', listen: `127.0.0.1:${site.port}`, servers: [site.entry('a')] };
    const orders = [
      ['no JSON', /JSON/],
      ['['.repeat(100000), /JSON/],
      [{ dance: {} }, /not known/],
      [{ set: { service: 'chat', server: 'a', weight: -1 } }, /weight/],
      [{ set: { service: 'chat', server: 'nobody', weight: 1 } }, /nobody/],
      [{ survey: { service: 'nothing' } }, /nothing/],
      [{ configure: { ...service, listen: 'somewhere' } }, /listen/],
      [{ configure: { ...service, name: '' } }, /name/],
      [{ configure: { ...service, servers: [site.entry('a'), site.entry('a')] } }, /\ba\b/],
      [{ configure: { ...service, health_path: '/x HTTP/1.1\r\n\r\nPOST /sleep' } }, /health/],
    ];
    for (const [order, cause] of orders) {
      const line = typeof order === 'string' ? order : JSON.stringify(order);
      assert.match((await sendLine(site.socket, line)).error, cause, line.slice(0, 200));
    }
    assert.deepStrictEqual((await site.status()).servers.map((one) => one.name), ['a', 'b']);
  });
});
