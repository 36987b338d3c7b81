// Request IDs and the access log, at the real gateway.
'use strict';

const assert = require('node:assert/strict');
const fs = require('node:fs');
const path = require('node:path');
const { describe } = require('node:test');
const { soon, story } = require('../../support/js/gateway_site.js');

const OWN_ID = /^req_[0-9a-f]{16}$/;
const listed = async (site, query = {}) => (await site.order({ list_requests: query })).requests.map(JSON.parse);
const linesOf = (file) => fs.readFileSync(file, 'utf8').split('\n').slice(0, -1).map((line) => JSON.parse(line));
const logsTo = (name) => ({ prepare: (site) => (site.flags = ['--access-log', path.join(site.scene.folder, name)]) });

describe('a request can be followed', { concurrency: 2 }, () => {
  story('its ID is the client\'s, else the server\'s, else the gateway\'s', {}, async (site) => {
    const idOf = async (clients, servers) => {
      const client = site.chat({ stream: false }, { headers: clients ? { 'X-Request-ID': clients } : {} });
      const call = await site.next();
      assert.equal(call.request.headers['x-request-id'], clients);
      call.respond(200, {}, servers ? { 'x-request-id': servers } : {});
      await client.ended();
      const id = client.headers['x-request-id'];
      assert.equal((await listed(site, { id })).length, 1, id);
      return id;
    };
    assert.equal(await idOf('"mine" <b>', 'theirs'), '"mine" <b>');
    assert.equal(await idOf(undefined, 'theirs'), 'theirs');
    assert.match(await idOf(), OWN_ID);
    assert.match(await idOf('x'.repeat(201)), OWN_ID);
  });

  story('the gateway\'s own responses have one too, and its refusals are listed', {}, async (site) => {
    for (const target of ['/health', '/closed?key=secret']) {
      const client = site.get(target);
      await client.ended();
      assert.match(client.headers['x-request-id'], OWN_ID);
    }
    site.wire().send('no HTTP\r\n\r\n');
    await soon(async () => assert.deepEqual((await listed(site)).map((one) => [one.result, one.reason, one.status, one.path]),
      [['refused', 'bad_request', 400, ''], ['refused', 'path_not_allowed', 403, '/closed']]));
  });

  story('the access log has the same records, through a rotation and an upgrade', logsTo('access.log'), async (site) => {
    const file = site.flags[1];
    const client = site.chat({ messages: [{ role: 'user', content: 'secret' }] }, { headers: { authorization: 'Bearer secret' } });
    (await site.next()).role().say('secret').finish();
    await client.ended();
    await soon(async () => assert.deepEqual(linesOf(file), await listed(site)));
    assert.equal(linesOf(file)[0].result, 'ok');
    assert.doesNotMatch(fs.readFileSync(file, 'utf8'), /secret/);

    fs.renameSync(file, `${file}.1`);
    const [older, call] = await site.stream(['one']);
    process.kill(site.process.pid, 'SIGHUP');
    await soon(async () => assert.ok((await site.identity()).older_runs));
    await site.serves();
    call.finish();
    await older.ended();
    await soon(() => assert.deepEqual(linesOf(file).map((one) => one.result), ['ok', 'ok']));
  });

  story('a log that cannot be written is reported, and costs no request', logsTo('missing/access.log'), async (site) => {
    await site.serves();
    await soon(() => assert.match(site.log, /the access log is not written: open .*missing\/access.log: No such file/));
    fs.mkdirSync(path.dirname(site.flags[1]));
    await soon(() => assert.equal(linesOf(site.flags[1]).length, 1));
  });
});
