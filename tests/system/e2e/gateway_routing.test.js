// The gateway alone: which server and which service gets a request.
'use strict';

const assert = require('node:assert');
const net = require('node:net');
const { describe } = require('node:test');
const { CHAT, story } = require('../../support/js/gateway_site.js');
const { freePort } = require('../../support/js/scene.js');
const { event } = require('../../support/js/scripted_server.js');

const SYSTEM = { role: 'system', content: 'Be brief. '.repeat(1000) };

/** The body of a later turn of a conversation. All have the same long system prompt. */
function turn(conversation, turns = 0) {
  const later = Array.from({ length: 2 * turns }, (_, i) => ({ role: i % 2 ? 'user' : 'assistant', content: `Turn ${i}` }));
  return { messages: [SYSTEM, { role: 'user', content: `Topic ${conversation}` }, ...later] };
}

/** The server of each of so many conversations, asked one after another. */
async function placesOf(site, count, turns = 0) {
  const places = [];
  for (let i = 0; i < count; i += 1) places.push(await site.serves(turn(i, turns)));
  return places;
}

const distinct = (names) => [...new Set(names)].sort().join('');

describe('a conversation', { concurrency: 4 }, () => {
  story('stays with its server, moves if that is out, and then stays at the new one', { servers: 'abc' }, async (site) => {
    const homes = await placesOf(site, 40);
    assert.strictEqual(distinct(homes), 'abc');
    assert.deepStrictEqual(await placesOf(site, 40, 1), homes);
    await site.set('a', { admin: 'drain' });
    const meanwhile = await placesOf(site, 40, 2);
    assert.strictEqual(distinct(meanwhile), 'bc');
    assert.deepStrictEqual(meanwhile.map((place, i) => (homes[i] === 'a' ? 'a' : place)), homes);
    await site.set('a', { admin: 'ready' });
    assert.deepStrictEqual(await placesOf(site, 40, 3), meanwhile);
  });

  story('does not pile up at one server', { servers: 'abc' }, async (site) => {
    for (let i = 0; i < 60; i += 1) await site.stream(['one'], turn(0));
    const loads = Object.values(site.servers).map((server) => server.running.length);
    assert.ok(Math.max(...loads) <= 30, `${loads}`);
  });

  story('passes over a full server, unless all are full', {}, async (site) => {
    const home = await site.serves(turn(0));
    await site.suspect({ full: [home] });
    assert.notStrictEqual(await site.serves(turn(0)), home);
    await site.suspect({ full: ['a', 'b'] });
    await site.serves(turn(0));
  });
});

describe('a server', { concurrency: 4 }, () => {
  story('gets its share by weight, of conversations and of other requests', {}, async (site) => {
    await site.set('a', { weight: 20 });
    for (const server of Object.values(site.servers)) server.script = (call) => call.respond(200);
    for (const ask of [() => site.chat(), () => site.post('/v1/embeddings', { input: 'x' })]) {
      let share = 0;
      for (let i = 0; i < 180; i += 1) share += (await ask().ended()).json.by === 'a';
      assert.ok(share >= 5 && share <= 60, `${share} of 180, where 30 are due`);
    }
  });

  story('of weight 0 gets requests only when no other is left', {}, async (site) => {
    await site.set('a', { weight: 0 });
    assert.strictEqual(distinct(await placesOf(site, 12)), 'b');
    site.servers.b.die();
    assert.strictEqual(await site.serves(), 'a');
  });

  for (const [what, change] of [
    ['drains', (site) => site.set('a', { admin: 'drain' })],
    ['is in maintenance', (site) => site.set('a', { admin: 'maint' })],
    ['has left the list', (site) => site.configure({ servers: [site.entry('b')] })],
  ]) {
    story(`that ${what} gets no new request, and finishes its stream`, {}, async (site) => {
      const [client, call] = await site.at('a', () => site.stream(['1']));
      await change(site);
      assert.strictEqual(distinct(await placesOf(site, 12)), 'b');
      call.say('2').finish();
      await client.isAnswer('12');
    });
  }

  story('keeps its state and weight in a new list, and a new one starts as it is told', { servers: 'abc' }, async (site) => {
    await site.configure({ servers: [site.entry('a'), site.entry('b')] });
    await site.set('a', { admin: 'drain', weight: 7 });
    await site.configure({ servers: [...'abc'].map((name) => site.entry(name, { starts_as: 'maint' })) });
    assert.deepStrictEqual((await site.status()).servers.map((one) => [one.name, one.admin, one.weight]),
      [['a', 'drain', 7], ['b', 'ready', 100], ['c', 'maint', 100]]);
  });

  story('with a new address gets its next request there', {}, async (site) => {
    await site.configure({ servers: [site.entry('a')] });
    assert.strictEqual(await site.serves(), 'a');
    await site.configure({ servers: [site.entry('b', { name: 'a', host: 'localhost' })] });
    assert.strictEqual(await site.serves(), 'b');
  });

  for (const stream of [false, true]) {
    story(`gets what refers to a ${stream ? 'streamed' : 'whole'} response that it has stored`, { servers: 'abc' }, async (site) => {
      for (let i = 0; i < 6; i += 1) {
        const id = `resp_${i}`;
        const client = site.post('/v1/responses', { input: `Topic ${i}`, stream });
        const maker = await site.next();
        const named = (type) => `event: ${type}\n${event({ type, response: { id, object: 'response' } })}`;
        if (stream) maker.write(named('response.created')).response.end(named('response.completed'));
        else maker.respond(200, { id, object: 'response' });
        await client.ended();
        for (const ask of [() => site.post('/v1/responses', { input: 'More', previous_response_id: id }), () => site.get(`/v1/responses/${id}`)]) {
          const follower = ask();
          (await site.next()).respond(200);
          assert.strictEqual((await follower.ended()).json.by, maker.server.name);
        }
      }
    });
  }
});

describe('a listener', { concurrency: 4 }, () => {
  async function share(site, modelsOfB) {
    await site.configure({ models: ['small'], servers: [site.entry('a')] });
    await site.configure({ name: 'other', models: modelsOfB, servers: [site.entry('b')] });
  }

  story('that services share chooses by the model', {}, async (site) => {
    await share(site, ['large', 'larger']);
    for (const [model, server] of [['small', 'a'], ['large', 'b'], ['larger', 'b']]) {
      assert.strictEqual(await site.serves({ padding: 'x'.repeat(200000), model }), server);
    }
    const late = site.post(CHAT, { messages: [{ role: 'user', content: 'x'.repeat(9 << 20) }], model: 'large' });
    (await site.next()).respond(200);
    assert.deepStrictEqual((await late.ended()).json, { by: 'b' });
    const unknown = site.chat({ model: 'huge' });
    await unknown.isError('model_not_found');
    assert.strictEqual(unknown.status, 404);
  });

  story('gives an unknown model to the service that lists none', {}, async (site) => {
    await share(site, []);
    assert.deepStrictEqual([await site.serves({ model: 'small' }), await site.serves({ model: 'huge' })], ['a', 'b']);
  });

  story('that services share lists all their models', {}, async (site) => {
    await share(site, ['large']);
    for (const [name, id] of [['a', 'small'], ['b', 'large']]) {
      site.servers[name].script = (call) => call.respond(200, { object: 'list', data: [{ id, object: 'model' }] });
    }
    const { json } = await site.get('/v1/models').ended();
    assert.deepStrictEqual([json.object, json.data.map((one) => one.id).sort()], ['list', ['large', 'small']]);
  });

  story('moves no request to another service', { keys: { wait_us: 0 } }, async (site) => {
    await share(site, []);
    await site.configure({ models: ['small'], wait_us: 0, servers: [site.entry('a')] });
    const [client] = await site.stream([], { model: 'small' });
    site.servers.a.die();
    await client.isError('no_server');
    assert.strictEqual(site.servers.b.seen.length, 0);
  });

  story('closes with its last service, whose stream runs to its end', {}, async (site) => {
    const [client, call] = await site.stream(['1']);
    await site.order({ keep_only: { services: [] } });
    assert.strictEqual((await site.get('/health').ended()).end, 'broken');
    call.say('2').finish();
    await client.isAnswer('12');
  });

  story('whose port is taken says so, and opens once it is free', {}, async (site) => {
    site.port = await freePort();
    const other = net.createServer();
    site.scene.atEnd(() => other.close());
    await new Promise((resolve) => other.listen(site.port, '127.0.0.1', resolve));
    await site.configure();
    assert.match((await site.status()).listen_fails, /in use/);
    other.close();
    await site.untilStatus((status) => status.listen_fails === '');
    await site.serves();
  });
});
