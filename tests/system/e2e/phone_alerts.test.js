// Alerts on their way to a phone. Each mock refuses what its product's documentation refuses.
'use strict';

const assert = require('node:assert/strict');
const fs = require('node:fs');
const http = require('node:http');
const path = require('node:path');
const { text: textOf } = require('node:stream/consumers');
const { eventually } = require('../../support/js/eventually.js');
const { freePort } = require('../../support/js/scene.js');
const { story } = require('../../support/js/up_user.js');

const fits = (text, most) => typeof text === 'string' && text.length > 0 && text.length <= most;
/** By the first part of the path: the status and body of the response. */
const PRODUCTS = {
  ntfy: ({ body }) => (Buffer.byteLength(body) < 4096 ? [200, {}] : [400, { error: 'attachments not allowed' }]),
  discord: ({ json }) => (fits(json.content, 2000) ? [200, {}] : [400, { message: 'Invalid Form Body' }]),
  bot1: ({ json, url }) => (fits(json.text, 4096) && url.endsWith('/sendMessage?chat_id=7') ? [200, { ok: true }]
    : [400, { ok: false, description: 'Bad Request' }]),
  teams: ({ body, json }) => [Buffer.byteLength(body) < 28000 && json.attachments[0].content.type === 'AdaptiveCard' ? 202 : 400, ''],
  own: ({ json, headers }) => [json.n === 5 && headers['x-team'] === 'ml' && headers.authorization ? 200 : 400, ''],
  bot2: () => [429, { ok: false, description: 'Too Many Requests', parameters: { retry_after: 60 } }],
  ping: () => [200, 'OK (not found)'],
};

async function products(user) {
  const heard = [];
  const server = http.createServer(async (request, response) => {
    const { url, headers } = request;
    const body = await textOf(request);
    heard.push({ url, headers, body, json: headers['content-type'] === 'application/json' && JSON.parse(body) });
    const [status, said] = PRODUCTS[url.split(/[/?]/)[1]](heard.at(-1));
    response.writeHead(status).end(typeof said === 'string' ? said : JSON.stringify(said));
    user.scene.bus.changed();
  });
  const port = await freePort();
  server.listen(port, '127.0.0.1');
  user.scene.atEnd(() => server.close().closeAllConnections());
  return { heard, url: `http://127.0.0.1:${port}` };
}

story('each receiver takes the longest alert, or the test says why not', async (user) => {
  const { heard, url } = await products(user);
  fs.writeFileSync(path.join(user.home, 'own.yaml'), `version: 2
playbooks: [{name: say, trigger: manual, steps: [{id: a, action: notify.send, input: {receiver: oncall, text: hello}}]}]
receivers:
  - {name: ntfy, kind: ntfy, url: "${url}/ntfy/"}
  - {name: discord, kind: discord, url: "${url}/discord"}
  - {name: teams, kind: teams, url: "${url}/teams"}
  - {name: own, kind: webhook, url: "${url}/own", headers: {X-Team: ml}, secret_headers: {Authorization: oncall_url},
     body: {n: 5, lines: ['"\${title}"', "\${text}"]}}
  - {name: small, kind: webhook, url: "${url}/ntfy"}
  - {name: mistaken, kind: webhook, url: "${url}/discord"}
  - {name: limited, kind: telegram, url: "${url}/bot2?chat_id=7"}
  - {name: ping, kind: webhook, url: "${url}/ping"}
`);
  const up = await user.up(['--receiver', `${url}/bot1/sendMessage?chat_id=7`, '--file', 'own.yaml', (await user.server()).url]);
  await up.says(/is healthy/);
  assert.deepEqual(user.processes(/chat_id/), [], 'the URL is a secret');
  const tested = (code, name) => user.fettle(code, ['alert', 'test', name]);
  for (const name of ['oncall', 'ntfy', 'discord', 'teams', 'own']) {
    assert.doesNotMatch(await tested(0, name), /short form/);
    assert.ok(heard.at(-1).body.length > 1800, name);
  }
  assert.deepEqual([heard[1].url, heard[1].headers.priority], ['/ntfy', 'low']);
  assert.deepEqual([heard[2].url, heard[2].json.allowed_mentions], ['/discord?wait=true', { parse: [] }]);
  assert.match(heard[4].json.lines.join(), /^"Fettle: a test",.*"a" <b> & `c` \\ ü/);

  assert.match(await tested(0, 'small'), /only in a short form: .*attachments not allowed/);
  assert.equal(heard.at(-1).json.shortened, true);
  assert.match(await tested(1, 'mistaken'), /400: Invalid Form Body/);
  assert.match(await tested(1, 'ping'), /OK \(not found\)/);
  for (let i = 0; i < 2; ++i) assert.match(await tested(1, 'limited'), /Too Many Requests.*no request until/);
  assert.equal(heard.filter((one) => one.url.startsWith('/bot2')).length, 1);
});

story('a bridged crash is a notice, and a failed start an alert with its cause', async (user) => {
  const { heard, url } = await products(user);
  const script = `if cat broken 2>/dev/null; then exit 1; fi; ${process.execPath} engine.js ${await freePort()} generic
    echo "CUDA error: out of memory near a diary"; exit 1`;
  const up = await user.up(['--receiver', `${url}/ntfy`, '--receiver-kind', 'ntfy', '--', 'sh', '-c', script]);
  const crash = () => process.kill(user.processes(/^\S*node engine\.js/)[0], 'SIGKILL');
  await up.says(/now go on/);
  crash();
  await up.until('the notice comes', () => heard.length > 0);
  assert.equal(heard[0].headers.priority, 'low', heard[0].body);
  assert.match(heard[0].body, /crashed: .* serves again .* The GPU ran out/);
  assert.doesNotMatch(heard[0].body, /diary/);
  const [, incident] = /fettle incidents (\d+)/.exec(heard[0].body);
  await eventually(async () => assert.match(await user.fettle(0, ['incidents', incident]), /error:\n.*near a diary/));

  fs.writeFileSync(path.join(user.home, 'broken'), 'error: invalid argument: @everyone\nto show complete usage, run with -h\n');
  crash();
  const { headers, body } = await up.until('the cause is named', () => heard.find((one) => /command line/.test(one.body)));
  assert.match(headers.title, /^inference on (?!fettle-up)\S+ is down: action needed$/);
  assert.equal(headers.priority, 'urgent');
  assert.match(body, /To do: correct the flag.*Error: "error: invalid argument: @\u200beveryone"/);
});
