// The gateway alone: the bounds that take ten seconds or more to reach.
'use strict';

const assert = require('node:assert');
const { describe } = require('node:test');
const { setImmediate } = require('node:timers/promises');
const { CHAT, story } = require('../../support/js/gateway_site.js');
const { WAIT_MS, event } = require('../../support/js/scripted_server.js');

const START = `POST ${CHAT} HTTP/1.1\r\nHost: x\r\n`;
const LONG_MS = 3 * WAIT_MS;

describe('in the end', { concurrency: true }, () => {
  story('a head that trickles is refused', {}, async (site) => {
    const wire = site.wire().send(`${START}X-A: `);
    const trickle = setInterval(() => wire.send('a'), 700);
    site.scene.atEnd(() => clearInterval(trickle));
    assert.deepStrictEqual((await wire.ended()).statuses, [408]);
  });

  story('a body that stands still is refused', {}, async (site) => {
    const wire = site.wire().send(`${START}Content-Length: 100\r\n\r\n{`);
    assert.deepStrictEqual((await wire.ended(LONG_MS)).statuses, [408]);
  });

  story('a connection without a request is closed', {}, async (site) => {
    await site.wire().ended(LONG_MS);
  });

  story('a client that does not read is dropped, and its work ends', {}, async (site) => {
    const [client, call] = await site.stream(['one']);
    client.response.pause();
    const chunk = Buffer.from(event({ choices: [{ delta: { content: 'x'.repeat(100000) } }] }));
    for (let i = 0; i < 400; i += 1) {
      call.write(chunk);
      await setImmediate(); // this process is every story's servers, and the gateway leaves one whose health path stands
    }
    await site.bus.until('the request is closed', LONG_MS, () => call.closed);
    await site.quiet();
  });

  story('a long silence of a server that nobody suspects ends nothing', {}, async (site) => {
    const [[begun, first], [fresh, second]] = [await site.stream(['1']), await site.stream()];
    await site.quiet(70000);
    for (const call of [first, second]) call.say('2').finish();
    await Promise.all([begun.isAnswer('12'), fresh.isAnswer('2')]);
  });

  story('a stream that waits for a server gets a comment', { servers: 'a' }, async (site) => {
    await site.suspect({ recovering: true });
    const [client] = await site.stream(['1']);
    site.servers.a.die();
    await client.sees('\n\n: ');
    await site.servers.a.start();
    (await site.next()).say('2').finish();
    await client.isAnswer('12');
  });

  story('a suspicion is forgotten when fettled is away', {}, async (site) => {
    await site.order({ suspicions: { service: 'chat', hanging: ['a'] } });
    await site.bus.pass(12000);
    await site.at('a', () => site.stream(['1']));
    await site.quiet(2500);
  });

  story('SIGTERM ends a stream with an error', {}, async (site) => {
    const [client] = await site.stream(['1']);
    const stopped = site.scene.processes.kill('gateway', 'SIGTERM');
    await client.ended(LONG_MS);
    await client.isError('shutdown');
    await stopped.exit;
    assert.strictEqual(stopped.how, 'exit code 0');
  });
});
