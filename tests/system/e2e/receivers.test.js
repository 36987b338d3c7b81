// People are told by the real programs: a mail server that wants TLS and a login, and Prometheus'
// Alertmanager, which tells a webhook in turn. A fault and its end are one thing to both.
'use strict';

const assert = require('node:assert');
const fs = require('node:fs');
const http = require('node:http');
const path = require('node:path');
const { test } = require('node:test');
const { request, untilAnswers } = require('../../support/js/http.js');
const { Scene, READY_MS, freePort } = require('../../support/js/scene.js');
const { MailServer } = require('../../support/js/mail_server.js');
const { Site } = require('../../support/js/site.js');
const { QUICK } = require('../../support/js/site_options.js');

const TOLD_MS = 20000;

/** Looks again and again: a mail in a folder tells nobody that it is there. */
async function until(scene, what, look) {
  const end = performance.now() + TOLD_MS;
  for (;;) {
    if (scene.bus.failure) throw scene.bus.failure;
    const fact = await look();
    if (fact) return fact;
    if (performance.now() > end) throw new Error(`not within ${TOLD_MS / 1000} s: ${what}`);
    await new Promise((resolve) => setTimeout(resolve, 50));
  }
}

/** A member that watches two nodes and tells the first of these receivers. */
function startTelling(scene, receivers) {
  const spec = `receivers:
${Object.entries(receivers).map(([name, keys]) => `  - {name: ${name}, ${keys}}\n`).join('')}\
route: {receiver: oncall, warn_after: 0s}
`;
  scene.write('secrets/mail_password', `${MailServer.PASSWORD}\n`);
  return Site.start(scene, { ...QUICK, spec, config: { secrets: path.join(scene.folder, 'secrets') } });
}

test('mails of one fault stand together, and a test says what is wrong', { timeout: 120000 }, () =>
  Scene.play(async (scene) => {
    const server = new MailServer();
    await server.start(scene);
    const mail = (port, to) =>
      `kind: email, server: "127.0.0.1:${port}", from: fettle@example.com, to: ${to}, ` +
      `ca: ${server.ca}, user: ${MailServer.USER}, password_secret: mail_password`;
    const site = await startTelling(scene, {
      oncall: mail(server.port, '[anna@example.com, nobody@example.com]'),
      backup: `${mail(server.tlsPort, 'ben@example.com')}, tls: tls`,
      nobody: mail(server.port, 'nobody@example.com'),
      stranger: mail(server.port, 'ben@example.com').replace(`ca: ${server.ca}, `, ''),
    });
    const tested = (name) => site.fettle('alert', 'test', name);
    assert.match(await tested('oncall'), /oncall took the test message/);
    assert.match(await tested('backup'), /backup took the test message/);
    await assert.rejects(tested('nobody'), /responded 550 no such user/);
    await assert.rejects(tested('stranger'), /certificate is refused: self-signed certificate/);
    await until(scene, 'the test mails', () => of(server, /A test by/).length === 2);

    await site.nodes[0].stop();
    const [down] = await until(scene, 'a mail of the fault', () => of(server, /chat-a is down/));
    await site.nodes[0].start();
    const [over] = await until(scene, 'a mail of its end', () => of(server, /The fault lasted/));
    assert.match(down.headers.subject, /^\[(warning|critical)\] chat has lost a node: action needed/);
    assert.match(over.headers.subject, /^\[resolved\] /);
    assert.strictEqual(down.headers.to, 'anna@example.com, nobody@example.com');
    assert.strictEqual(down.headers.references, over.headers.references);
    assert.notStrictEqual(down.headers['message-id'], over.headers['message-id']);

    fs.writeFileSync(path.join(scene.folder, 'secrets/mail_password'), 'another\n');
    site.reload();
    await until(scene, 'the wrong password is told', () =>
      tested('oncall').then(() => false, (error) => /responded 535/.test(error.message)));
  }),
);

const of = (server, pattern) => {
  const found = server.received().filter((mail) => pattern.test(mail.text));
  return found.length > 0 && found;
};

/** Keeps what Alertmanager tells people. */
async function listenToPeople(scene) {
  const told = [];
  const server = http.createServer((asked, answer) => {
    let text = '';
    asked.on('data', (part) => (text += part));
    asked.on('end', () => {
      told.push(...JSON.parse(text).alerts);
      answer.end();
    });
  });
  const port = await freePort();
  await new Promise((resolve) => server.listen(port, '127.0.0.1', resolve));
  scene.atEnd(() => {
    server.closeAllConnections();
    return new Promise((resolve) => server.close(resolve));
  });
  return { told, port };
}

async function startAlertmanager(scene, hook) {
  const port = await freePort();
  const config = scene.write(
    'alertmanager.yml',
    `route: {receiver: people, group_by: [cause], group_wait: 0s, group_interval: 1s, repeat_interval: 1h}
receivers: [{name: people, webhook_configs: [{url: "http://127.0.0.1:${hook}/", send_resolved: true}]}]
`,
  );
  scene.processes.start('alertmanager', 'prometheus-alertmanager', [
    `--config.file=${config}`,
    `--storage.path=${path.join(scene.folder, 'alertmanager')}`,
    `--web.listen-address=127.0.0.1:${port}`,
    '--cluster.listen-address=',
  ]);
  await untilAnswers(scene.bus, 'Alertmanager answers', READY_MS, { port, path: '/-/ready' });
  return port;
}

test('Alertmanager tells people once that a fault began and once that it ended', { timeout: 120000 }, () =>
  Scene.play(async (scene) => {
    const { told, port: hook } = await listenToPeople(scene);
    const port = await startAlertmanager(scene, hook);
    const site = await startTelling(scene, {
      oncall: `kind: alertmanager, url: "http://127.0.0.1:${port}/"`,
    });
    const active = async () =>
      JSON.parse((await request({ port, path: '/api/v2/alerts?active=true' })).body);

    const firing = () => told.filter((one) => one.status === 'firing');
    const ended = () => told.filter((one) => one.status === 'resolved');

    await site.nodes[0].stop();
    await until(scene, 'an alert', () => firing().length > 0);
    const [alert] = await active();
    assert.strictEqual(alert.labels.alertname, 'Fettle');
    assert.strictEqual(alert.labels.service, 'chat');
    assert.match(alert.annotations.summary, /^chat-a is down/);
    const hours = (new Date(alert.endsAt) - Date.now()) / 3600000;
    assert.ok(hours > 24, `it would end by itself after ${hours} hours`);
    assert.deepStrictEqual(ended(), [], 'nothing ends that has not begun');

    await site.nodes[0].start();
    await until(scene, 'its end', () => ended().length > 0);
    assert.deepStrictEqual(ended()[0].labels, alert.labels);
    assert.match(ended()[0].annotations.summary, /The fault lasted/);
    assert.strictEqual(new Set(firing().map((one) => one.fingerprint)).size, 1);
    assert.deepStrictEqual(await active(), []);
  }),
);
