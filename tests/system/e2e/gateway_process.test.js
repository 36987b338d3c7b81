// The gateway as a process: its saved list, an upgrade, a stop, and what it writes down.
'use strict';

const assert = require('node:assert');
const fs = require('node:fs');
const http = require('node:http');
const path = require('node:path');
const { describe } = require('node:test');
const { CHAT, GATEWAY, soon, story } = require('../../support/js/gateway_site.js');
const { runToEnd } = require('../../support/js/processes.js');
const { WAIT_MS } = require('../../support/js/scripted_server.js');

async function restart(site, meanwhile = () => {}) {
  await site.scene.processes.kill('gateway').exit;
  meanwhile();
  await site.start();
}

const refusesConnections = (site) =>
  soon(async () => assert.strictEqual((await site.get('/health').ended()).end, 'broken'));

describe('the saved list', { concurrency: 4 }, () => {
  story('serves after a kill, with states, weights and the proof', { servers: 'abc' }, async (site) => {
    await site.set('a', { admin: 'maint' });
    await site.set('b', { weight: 7 });
    await restart(site);
    assert.ok((await site.identity()).after_crash);
    assert.deepStrictEqual((await site.status()).servers.map((one) => [one.admin, one.weight]),
      [['maint', 100], ['ready', 7], ['ready', 100]]);
    const [client, first] = await site.stream(['1']);
    first.server.die();
    (await site.next()).say('2').finish();
    await client.isAnswer('12');
    assert.strictEqual(site.servers.a.seen.length, 0);
  });

  story('follows no crash after an upgrade, a restart or a stop', {}, async (site) => {
    for (const signal of ['SIGHUP', 'SIGUSR2', 'SIGTERM']) {
      const before = await site.identity();
      if (signal === 'SIGHUP') {
        process.kill(site.process.pid, signal);
      } else {
        await site.scene.processes.kill('gateway', signal).exit;
        await site.start();
      }
      await soon(async () => assert.notStrictEqual((await site.identity()).process, before.process));
      assert.strictEqual((await site.identity()).after_crash, false, signal);
    }
  });

  for (const [what, text] of [['cut off', '{"services":[{"na'], ['of another form', '[1]\n'], ['binary', '\0\xff\0']]) {
    story(`that is ${what} is named in the log, and the gateway waits for a new one`, {}, async (site) => {
      await restart(site, () => fs.writeFileSync(site.stateFile, text));
      assert.ok(site.log.includes(site.stateFile), site.log);
      await site.configure();
      await site.serves();
    });
  }

  story('is not touched by a second process, which refuses to start', {}, async (site) => {
    await assert.rejects(runToEnd(GATEWAY, ['--socket', site.socket, '--state', site.stateFile]), /exit [1-9][^]*control\.sock/);
    assert.strictEqual(fs.statSync(site.socket).mode & 0o777, 0o660);
    await site.status();
    await site.serves();
  });
});

describe('an upgrade', { concurrency: 4 }, () => {
  async function upgrade(site) {
    const before = (await site.identity()).process;
    site.scene.processes.signal('gateway', 'SIGHUP');
    await soon(async () => assert.notStrictEqual((await site.identity()).process, before));
  }

  const olderHasEnded = (site) => soon(async () => assert.strictEqual((await site.identity()).older_runs, false));

  story('keeps the services whose saved list was removed', {}, async (site) => {
    await soon(() => fs.rmSync(site.stateFile));
    await upgrade(site);
    await site.serves();
  });

  story('cuts no stream, also twice in a row, and the older processes end', {}, async (site) => {
    const streams = [];
    for (let i = 0; i < 2; i += 1) {
      streams.push(await site.stream(['1']));
      await upgrade(site);
      await site.serves();
    }
    for (const [client, call] of streams) {
      assert.strictEqual((await site.identity()).older_runs, true);
      call.say('2').finish();
      await client.isAnswer('12');
    }
    await olderHasEnded(site);
    const { pid } = site.process;
    await soon(() => assert.strictEqual(fs.readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8'), ''));
  });

  story('leaves an old stream its rescue', {}, async (site) => {
    const [client, first] = await site.stream(['1']);
    await upgrade(site);
    first.server.die();
    (await site.next()).say('2').finish();
    await client.isAnswer('12');
  });

  story('lets an old stream be rescued from a hang, also to a server with a new host name, and reports that', {}, async (site) => {
    const [client] = await site.at('a', () => site.stream(['1']));
    await upgrade(site);
    await site.follow();
    await site.configure({ servers: [site.entry('a'), site.entry('b', { host: 'localhost' })] });
    await site.suspect({ hanging: ['a'] });
    (await site.next()).say('2').finish();
    await client.isAnswer('12');
    assert.deepStrictEqual((await site.report('rescue')).result, { saved: 'continued' });
  });

  story('lets an old client that leaves end its work', {}, async (site) => {
    const [client, call] = await site.stream(['1']);
    await upgrade(site);
    client.leave();
    await call.untilClosed();
    await olderHasEnded(site);
  });

  story('loses no request that is half sent', {}, async (site) => {
    const wire = site.wire().send(`POST ${CHAT} HTTP/1.1\r\nHost: x\r\nContent-Le`);
    await site.serves();
    await upgrade(site);
    wire.send('ngth: 2\r\n\r\n{}');
    (await site.next()).respond(200, 'done');
    await wire.sees('done');
  });

  story('loses no request that waits for a server which fettled then restores', { servers: 'a' }, async (site) => {
    await site.suspect({ recovering: true });
    await site.set('a', { admin: 'maint' });
    const client = site.chat();
    await site.untilStatus(({ waiting }) => waiting === 1);
    await upgrade(site);
    await site.set('a', { admin: 'ready' });
    (await site.next()).say('1').finish();
    await client.isAnswer('1');
  });

  for (const keepAlive of [false, true]) {
    story(`fails none of many requests on ${keepAlive ? 'kept' : 'new'} connections`, {}, async (site) => {
      for (const server of Object.values(site.servers)) server.script = (call) => call.say('1', '2').finish();
      const agent = new http.Agent({ keepAlive });
      site.scene.atEnd(() => agent.destroy());
      let [served, goOn] = [0, true];
      const users = Array.from({ length: 4 }, async () => {
        for (; goOn; served += 1) await site.chat({}, { agent }).isAnswer('12');
      }).map((user) => user.catch((error) => site.bus.fail(error)));
      try {
        for (let i = 0; i < 10; i += 1) {
          await upgrade(site);
          const enough = served + 10;
          await site.bus.until('more responses', WAIT_MS, () => served >= enough);
        }
      } finally {
        goOn = false;
        await Promise.all(users);
      }
      assert.ifError(site.bus.failure);
    });
  }

  const ownCopy = (site) => {
    site.program = path.join(site.scene.folder, 'fettle-gateway');
    fs.copyFileSync(GATEWAY, site.program);
  };
  const programs = {
    'is missing': null,
    'is no program': 'garbage',
    'exits at once': '#!/bin/sh\nexit 1\n',
  };
  for (const [what, text] of Object.entries(programs)) {
    story(`to a file that ${what} changes nothing, and a later one works`, { prepare: ownCopy }, async (site) => {
      const [client, call] = await site.stream(['1']);
      const [{ process: before }, logged] = [await site.identity(), site.log.length];
      fs.rmSync(site.program);
      if (text) fs.writeFileSync(site.program, text, { mode: 0o755 });
      site.scene.processes.signal('gateway', 'SIGHUP');
      await soon(() => assert.ok(site.log.slice(logged).includes(site.program), site.log));
      await site.serves();
      assert.strictEqual((await site.identity()).process, before);
      fs.rmSync(site.program, { force: true });
      ownCopy(site);
      await upgrade(site);
      call.say('2').finish();
      await client.isAnswer('12');
    });
  }
});

describe('SIGTERM', { concurrency: 4 }, () => {
  story('closes the listener, lets a stream finish, and waits for no idle connection', {}, async (site) => {
    const idle = await site.wire().send('GET /health HTTP/1.1\r\nHost: x\r\n\r\n').sees('200');
    const [client, call] = await site.stream(['1']);
    const stopped = site.scene.processes.kill('gateway', 'SIGTERM');
    await refusesConnections(site);
    await idle.ended();
    call.say('2').finish();
    await client.isAnswer('12');
    await stopped.exit;
    assert.strictEqual(stopped.how, 'exit code 0');
  });

  story('a second time ends the requests with an error', {}, async (site) => {
    const clients = [(await site.stream(['1']))[0], (await site.stream())[0]];
    const stopped = site.scene.processes.kill('gateway', 'SIGTERM');
    await refusesConnections(site);
    site.scene.processes.kill('gateway', 'SIGTERM');
    for (const client of clients) await client.isError('shutdown');
    await stopped.exit;
    assert.strictEqual(stopped.how, 'exit code 0');
  });
});

describe("users' text and keys", () => {
  story('reach no log, file, report or survey', { servers: 'abcd' }, async (site) => {
    const options = { path: `${CHAT}?key=SECRET`, headers: { authorization: 'Bearer SECRET', cookie: 'SECRET' } };
    const ask = (keys) => site.chat({ messages: [{ role: 'user', content: 'SECRET' }], user: 'SECRET', ...keys }, options);
    const saved = ask();
    (await site.next()).say('SECRET').write('data: {"SECRET').cut();
    const survey = JSON.stringify(await site.status());
    (await site.next()).fail('SECRET');
    await saved.ended();
    const fatal = ask({ model: 'SECRET' });
    (await site.next()).socket.end('SECRET / HTTP\r\n\r\n');
    for (let i = 0; i < 2; i += 1) (await site.next()).server.die();
    await fatal.ended();
    await site.wire().send('POST /sleep?SECRET HTTP/1.1\r\nSECRET\r\n\r\n').ended();
    await site.report('rescue', (one) => one.result.lost && !one.had_begun);
    const files = fs.readdirSync(site.scene.folder).map((name) => path.join(site.scene.folder, name));
    const stored = files.filter((file) => fs.statSync(file).isFile()).map((file) => fs.readFileSync(file, 'utf8'));
    assert.ok(stored.length > 0);
    assert.doesNotMatch([site.log, survey, JSON.stringify(site.reports), ...stored].join('\n'), /SECRET/);
  });
});
