// The gateway alone: rescue spreads no fatal request and overloads no peer, and requests wait for a server.
'use strict';

const assert = require('node:assert');
const { describe } = require('node:test');
const { CHAT, story } = require('../../support/js/gateway_site.js');
const { WAIT_MS } = require('../../support/js/scripted_server.js');

const MANY = 1000;
// Of gateway/rules/bounds.h, the times a little shorter.
const RESCUES_AT_ONCE = 8;
const RESCUES_DOUBLE_MS = 240;

const FATAL = { messages: [{ role: 'user', content: 'This ends a server' }] };

/** So many streams at one server. @returns {Promise<any[]>} their clients */
const streamsAt = (site, name, count, tokens) =>
  site.at(name, async () => {
    const clients = [];
    for (let i = 0; i < count; i += 1) clients.push((await site.stream(tokens))[0]);
    return clients;
  });

/** Kills servers, and waits until the gateway knows. */
async function kill(site, names) {
  for (const name of names) site.servers[name].die();
  await site.untilStatus(({ servers }) => servers.every((one) => !names.includes(one.name) || one.check_fails));
}

describe('a fatal request', { concurrency: 4 }, () => {
  async function assertRefused(site) {
    const again = site.chat(FATAL);
    await again.isError('refused');
    assert.deepStrictEqual([again.status, again.headers['x-should-retry']], [422, 'false']);
    assert.strictEqual(site.calls.length, 0);
  }

  story('ends two servers, and is then refused while others pass', { servers: 'abc' }, async (site) => {
    const client = site.chat(FATAL, { headers: { 'user-agent': 'culprit/1' } });
    const first = await site.next();
    first.server.die();
    (await site.next()).server.die();
    await client.isError('fatal');
    assert.deepStrictEqual([client.status, client.headers['x-should-retry']], [422, 'false']);
    const { result, agent, bytes, client: address } = await site.report('rescue');
    assert.deepStrictEqual([result, agent, bytes, address], [{ lost: 'fatal' }, 'culprit/1', first.body.length, '127.0.0.1']);
    await assertRefused(site);
    await site.serves();
    await site.counts({ lost: { fatal: 1, refused: 1 } });
  });

  story('ends two servers whose engines die behind an error', { servers: 'abc' }, async (site) => {
    const client = site.chat(FATAL);
    for (let i = 0; i < 2; i += 1) {
      const call = await site.next();
      call.server.health = 500;
      call.fail();
    }
    await client.isError('fatal');
    await assertRefused(site);
  });

  story('hangs two servers and no third', { servers: 'abcde' }, async (site) => {
    const client = site.chat(FATAL);
    const hanging = [];
    for (let i = 0; i < 2; i += 1) {
      hanging.push((await site.next()).server.name);
      await site.suspect({ hanging });
    }
    await site.quiet(2500);
    for (const server of hanging) await site.order({ end_attempts: { service: 'chat', server } });
    await client.isError('fatal');
    await assertRefused(site);
  });

  story('that its client gives up and repeats hangs no third server', { servers: 'abcde' }, async (site) => {
    const client = site.chat(FATAL);
    const hanging = [];
    for (let i = 0; i < 2; i += 1) {
      hanging.push((await site.next()).server.name);
      await site.suspect({ hanging });
    }
    await site.untilStatus(({ running }) => running.every((one) => one.age_us > 1e6));
    client.leave();
    await site.untilStatus(({ running }) => running.length === 0);
    const repeat = site.chat(FATAL);
    await site.quiet();
    await site.suspect({ dead: hanging });
    await repeat.isError('fatal');
    await assertRefused(site);
  });

  story('is not assumed of a stream that had tokens: it fails after two deaths, and may come again', { servers: 'abc' }, async (site) => {
    const [client, first] = await site.stream(['one'], FATAL);
    first.server.die();
    const second = (await site.next()).say('two');
    await client.sees('two');
    second.server.die();
    await client.isError('two_deaths');
    await site.serves(FATAL);
  });

  story('is not assumed where the servers live on', { servers: 'abc' }, async (site) => {
    const client = site.chat(FATAL);
    for (let i = 0; i < 2; i += 1) (await site.next()).cut();
    (await site.next()).say('one').finish();
    await client.isAnswer('one');
  });

  story('is known again as an upload with another boundary', { servers: 'abc' }, async (site) => {
    const upload = (boundary) => site.post('/v1/audio/transcriptions',
      `--${boundary}\r\nContent-Disposition: form-data; name="file"\r\n\r\nnoise\r\n--${boundary}--\r\n`,
      { headers: { 'content-type': `multipart/form-data; boundary=${boundary}` } });
    const client = upload('boundary-111');
    for (let i = 0; i < 2; i += 1) (await site.next()).server.die();
    await client.isError('fatal');
    await upload('boundary-222').isError('refused');
  });

  story('is not assumed of one that meets a kept connection as it closes', { servers: 'a', keys: { last_node: false } }, async (site) => {
    await site.serves();
    const client = site.chat();
    const call = await site.next();
    const isKept = call.socket === site.servers.a.seen[0].socket;
    if (isKept) call.cut();
    (isKept ? await site.next() : call).say('one').finish();
    await client.isAnswer('one');
  });

  story('ends a single server twice, and not a third time', { servers: 'a' }, async (site) => {
    await site.suspect({ recovering: true });
    const client = site.chat(FATAL);
    for (let i = 0; i < 2; i += 1) {
      await site.next();
      await kill(site, 'a');
      await site.servers.a.start();
    }
    await client.isError('fatal');
    await assertRefused(site);
  });
});

describe('the requests of a dead server', { concurrency: 4 }, () => {
  story('all move to one peer if they had no token', { servers: 'abcd' }, async (site) => {
    const clients = await streamsAt(site, 'a', 6, []);
    site.servers.a.die();
    const peers = new Set();
    for (let i = 0; i < clients.length; i += 1) peers.add((await site.next()).say('one').server);
    assert.strictEqual(peers.size, 1);
  });

  story('spread over the peers if they had tokens', { servers: 'abcd' }, async (site) => {
    const clients = await streamsAt(site, 'a', 12, ['one']);
    site.servers.a.die();
    const peers = new Set();
    for (let i = 0; i < clients.length; i += 1) peers.add((await site.next()).say('two').server);
    assert.strictEqual(peers.size, 3);
  });

  story('move to the last server at a growing pace if they had no token', {}, async (site) => {
    const clients = await streamsAt(site, 'a', 4, []);
    const diedAt = performance.now();
    site.servers.a.die();
    const calls = [];
    for (const doublings of [0, 1, 2, 2]) {
      calls.push(await site.next());
      assert.ok(performance.now() - diedAt >= doublings * RESCUES_DOUBLE_MS);
    }
    for (const call of calls) call.say('one').finish();
    for (const client of clients) await client.isAnswer('one');
  });

  story('spare the last server with last_node: false, unless they had tokens', { keys: { last_node: false, wait_us: 1e6 } }, async (site) => {
    const [[suspect], [begun]] = [await streamsAt(site, 'a', 1, []), await streamsAt(site, 'a', 1, ['1'])];
    site.servers.a.die();
    (await site.next()).say('2').finish();
    await begun.isAnswer('12');
    await suspect.isError('no_server');
    assert.strictEqual(site.servers.b.seen.length, 1);
  });

  story('wait for a peer that is full, however often it says so', {}, async (site) => {
    const [client] = await streamsAt(site, 'a', 1, ['1']);
    site.servers.a.die();
    for (let i = 0; i < 3; i += 1) (await site.next()).respond(429);
    (await site.next()).say('2').finish();
    await client.isAnswer('12');
  });

  story('reach a peer no faster than it begins to answer them', {}, async (site) => {
    const clients = await streamsAt(site, 'a', 100, ['1']);
    const diedAt = performance.now();
    site.servers.a.die();
    await site.bus.until('more than the first rescues', WAIT_MS, () => site.calls.length > RESCUES_AT_ONCE);
    const turns = Math.ceil((performance.now() - diedAt) / RESCUES_DOUBLE_MS);
    assert.ok(site.calls.length <= RESCUES_AT_ONCE * turns, `${site.calls.length} in ${turns} turns`);
    for (let i = 0; i < clients.length; i += 1) (await site.next()).say('2').finish();
    for (const client of clients) await client.isAnswer('12');
    await site.counts({ saved: { continued: clients.length } });
  });
});

describe('with no server left', { concurrency: 4 }, () => {
  story('running and new requests wait for a restart', { servers: 'a' }, async (site) => {
    await site.suspect({ recovering: true });
    assert.strictEqual((await site.get('/health').ended()).status, 200);
    const [begun] = await site.stream(['1']);
    await kill(site, 'a');
    const fresh = site.chat();
    await site.untilStatus(({ waiting }) => waiting === 2);
    assert.strictEqual((await site.get('/health').ended()).status, 503);
    site.servers.a.script = (call) => call.role().say('2').finish();
    await site.servers.a.start();
    await Promise.all([begun.isAnswer('12'), fresh.isAnswer('2')]);
    await site.counts({ saved: { continued: 1, waited: 1 } });
  });

  story('requests wait while a restarted server still loads', { servers: 'a' }, async (site) => {
    await site.suspect({ recovering: true });
    site.servers.a.die();
    const client = site.chat();
    await site.untilStatus(({ servers }) => servers[0].check_fails);
    site.servers.a.health = 503;
    await site.servers.a.start();
    await site.quiet(1500);
    site.servers.a.health = 200;
    (await site.next()).say('one').finish();
    await client.isAnswer('one');
  });

  story('a request waits for a standby', {}, async (site) => {
    await site.suspect({ recovering: true });
    for (const name of 'ab') await site.set(name, { admin: 'maint' });
    const client = site.chat();
    await site.untilStatus(({ waiting }) => waiting === 1);
    await site.set('b', { admin: 'ready' });
    (await site.next()).say('one').finish();
    await client.isAnswer('one');
  });

  story('a request that has waited in vain gets 503, or an error event', { servers: 'a', keys: { wait_us: 500000, wait_is_fixed: true } }, async (site) => {
    await site.suspect({ recovering: true });
    const [begun] = await site.stream(['1']);
    await kill(site, 'a');
    const fresh = site.chat();
    await Promise.all([begun.isError('no_server'), fresh.isError('no_server')]);
    assert.strictEqual(fresh.status, 503);
    assert.match(fresh.headers['retry-after'], /^[1-9]\d*$/);
    await site.counts({ lost: { no_server: 2 } });
  });

  story('a thousand requests that wait leave room for the next', { servers: 'a' }, async (site) => {
    await site.suspect({ recovering: true });
    await site.set('a', { admin: 'maint' });
    for (let i = 0; i < MANY; i += 1) site.wire().send(`POST ${CHAT} HTTP/1.1\r\nHost: x\r\nContent-Length: 2\r\n\r\n{}`);
    await site.untilStatus(({ waiting }) => waiting === MANY);
    site.chat();
    await site.untilStatus(({ waiting }) => waiting === MANY + 1);
  });

  story('a request whose client has left is not sent later', { servers: 'a' }, async (site) => {
    await site.suspect({ recovering: true });
    await site.set('a', { admin: 'maint' });
    const client = site.chat();
    await site.untilStatus(({ waiting }) => waiting === 1);
    client.leave();
    await site.counts({ lost: { client_left: 1 } });
    await site.set('a', { admin: 'ready' });
    await site.quiet();
  });
});
