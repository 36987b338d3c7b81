// Bad input at the command: whatever is wrong with the files, `fettle apply` exits 2, says where, and
// the revision stays; the documented examples are good.
'use strict';

const assert = require('node:assert');
const { X509Certificate } = require('node:crypto');
const fs = require('node:fs');
const http = require('node:http');
const path = require('node:path');
const { test } = require('node:test');
const { runToEnd } = require('../../support/js/processes.js');
const { FETTLE, ROOT, Scene } = require('../../support/js/scene.js');
const { Site } = require('../../support/js/site.js');
const { QUICK } = require('../../support/js/site_options.js');

const BAD = path.join(ROOT, 'tests/spec/bad');
const DATA = path.join(ROOT, 'tests/spec/data');
const TEN_MIB = 10 << 20;

/** Files of the language's own tests, each with the message that it expects first. */
function badFiles() {
  return fs
    .readdirSync(BAD)
    .filter((name) => name.endsWith('.yaml') && !name.startsWith('member_'))
    .map((name) => {
      const text = fs.readFileSync(path.join(BAD, name), 'latin1');
      return { file: path.join(BAD, name), place: /^# expect: (\d+:\d+): /m.exec(text)[1] };
    });
}

test('no bad file changes the revision; each is told with its place', { timeout: 120000 }, () =>
  Scene.play(async (scene) => {
    const site = await Site.start(scene, { ...QUICK, nodes: ['chat-a'] });
    const before = await site.until('status', (status) => status.revision === 1);

    const huge = scene.write('huge.yaml', `version: 1\n#${'x'.repeat(TEN_MIB)}\n`);
    const all = [...badFiles(), { file: huge, place: '1:1' }];
    for (const { file, place } of all) {
      await assert.rejects(
        site.fettle('apply', '-f', file),
        (error) => {
          assert.match(error.message, /: exit 2\n/, file);
          assert.ok(error.message.includes(`${file}:${place}: `), error.message);
          return true;
        },
      );
    }
    const after = await site.view('status');
    assert.strictEqual(after.revision, before.revision);
    assert.strictEqual(after.services.length, 1);
  }),
);

test('the examples of the documentation are good', { timeout: 30000 }, async () => {
  const examples = fs.readdirSync(DATA).filter((name) => name.endsWith('.yaml'));
  assert.ok(examples.length >= 4, `${examples}`);
  for (const name of examples) {
    await runToEnd(FETTLE, ['validate', '--syntax', '-f', path.join(DATA, name)]);
  }
});

test('UTF-16 files and other forms of flags give what the plain forms give', { timeout: 60000 }, () =>
  Scene.play(async (scene) => {
    const site = await Site.prepare(scene, { ...QUICK, nodes: ['chat-a'] });
    await site.startNodes();
    const text = site.spec();
    for (const file of [site.files.spec, site.files.member]) {
      fs.writeFileSync(file, `\ufeff${fs.readFileSync(file, 'utf8')}`, 'utf16le');
    }
    await site.startFettle();
    const status = await site.until('status', ({ revision }) => revision === 1);
    assert.deepStrictEqual(status.notes, []);
    assert.strictEqual((await site.view('spec')).files[0].text, text);
    assert.deepStrictEqual((await site.view('diff', '-f', site.files.spec)).changes, []);

    const said = (...args) => site.fettle(...args).catch((error) => error.message.replace(/^[^]*?: exit /, 'exit '));
    for (const [plain, other, expected] of [
      ['--output yaml spec', '--output YAML spec', /^revision: 1/],
      ['completion bash', 'completion Bash', /complete/],
      ['slo --window 90m', 'slo --window 1h30m', /./],
      ['kv lock a --ttl 2 --wait 1 -- echo held', 'kv lock a --ttl 2s --wait 0.5s -- echo held', /held/],
      ['drain nobody --timeout 90s', 'drain nobody --timeout 1m30s', /^exit 4/],
      ['rollback 1 --dry-run --prune --force restore', 'rollback 1 --dry-run --prune --force Restore', /^(?!exit)/],
      [`--server http://127.0.0.1:${site.files.api} silence list`, `--server HTTP://127.0.0.1:${site.files.api}/v1/ silence list`, /^(?!exit)/],
      [`member add m2 --role learner --address 127.0.0.1:${site.nodes[0].port}`,
        `member add m2 --role Learner --address https://127.0.0.1:${site.nodes[0].port}/`, /tls/i],
    ]) {
      const result = await said(...plain.split(' '));
      assert.match(result, expected, plain);
      assert.strictEqual(await said(...other.split(' ')), result, other);
    }
    await site.fettle('token', 'create', 'ci', '--role', 'Viewer', '--for', '1 week');
    assert.strictEqual((await site.view('token', 'list')).tokens[0].role, 'viewer');
    // These end while the flags are read.
    const node = `127.0.0.1:${site.nodes[0].port}`;
    assert.match(await said('setup', '--dry-run', '--node', `https://${node}`), /^exit 2\n[^]*says https/);
    assert.match(await said('setup', '--dry-run', '--node', `http://${node}/a`), /^exit 2\n[^]*path other than/);
    assert.match(await said('kv', 'lock', 'a', '--ttl', '1m30', '--', 'true'), /^exit 2\n[^]*not a valid duration/);
  }),
);

test('no response of another server crashes a command', { timeout: 120000 }, async () => {
  const deep = `${'['.repeat(30000)}${']'.repeat(30000)}`;
  const bodies = [
    '{"error":{"code":404,"message":"File Not Found","type":"not_found_error"}}',
    '{"error":{"code":null,"message":["a"]}}',
    '{"error":"no","data":[7,{"id":7,"status":{"args":7},"root":[]}],"role":7,"services":7}',
    `{"error":{"message":${deep},"a":1,"b":2},"c":3}`,
    '[1e999]',
    'null',
    Buffer.from('{"error":{"message":"\xff"}}', 'latin1'),
  ];
  let reply;
  const server = http.createServer((_, response) => response.writeHead(reply.status).end(reply.body));
  await new Promise((resolve) => server.listen(0, '127.0.0.1', resolve));
  const node = `127.0.0.1:${server.address().port}`;
  const endOf = (...words) => runToEnd(FETTLE, words).then(() => 'exit 0\n', (error) => error.message);
  try {
    for (reply of bodies.flatMap((body) => [200, 404].map((status) => ({ status, body })))) {
      const what = `${reply.status} ${String(reply.body).slice(0, 60)}`;
      for (const command of ['status', 'doctor', 'events']) {
        const said = await endOf('--server', `http://${node}`, command);
        assert.match(said, reply.status === 200 ? /exit 2\n.*is not Fettle's API/ : /exit 1\n/, what);
      }
      assert.match(await endOf('setup', '--dry-run', '--node', node), /exit [0-4]\n/, what);
    }
  } finally {
    server.close();
  }
});

test('a member file beside the spec is judged as one', { timeout: 30000 }, () =>
  Scene.play(async (scene) => {
    scene.write('all/fettled.yaml', 'alow: {}\ndata_dir: /var/lib/fettle\n');
    scene.write('all/spec.yaml', 'version: 1\nrecievers: []\n');
    await assert.rejects(
      runToEnd(FETTLE, ['validate', '-f', path.join(scene.folder, 'all')]),
      /exit 2\n[^]*fettled\.yaml:1:1: alow: [^]*spec\.yaml:2:1: recievers: /,
    );
  }),
);

test('init tls adds members with the CA that is there, and writes over nothing', { timeout: 30000 }, () =>
  Scene.play(async (scene) => {
    const out = path.join(scene.folder, 'tls');
    const init = (...more) => runToEnd(FETTLE, ['init', 'tls', ...more, '--out', out]);
    await assert.rejects(init('--member', 'm1'), /exit 2\n[^]*--cluster/);
    await init('--cluster', 'test', '--member', 'm1,m2');
    const before = fs.readdirSync(out).map((name) => [name, fs.readFileSync(path.join(out, name), 'utf8')]);
    await assert.rejects(init('--member', 'm1,m3'), /exit 4\n[^]*m1\.key exists already/);
    await assert.rejects(init('--member', '../m3'), /exit 2\n[^]*is not a valid name/);
    await assert.rejects(init('--cluster', 'other', '--member', 'm3'), /exit 4\n[^]*is the CA of 'test'/);
    await init('--member', 'm3', '--agent', 'lb1');
    for (const [name, text] of before) {
      assert.strictEqual(fs.readFileSync(path.join(out, name), 'utf8'), text, name);
    }
    assert.strictEqual(fs.statSync(path.join(out, 'm3.key')).mode & 0o777, 0o600);
    const ca = new X509Certificate(fs.readFileSync(path.join(out, 'ca.pem')));
    for (const [name, role] of [['m1', 'voter'], ['m3', 'voter'], ['lb1', 'agent']]) {
      const certificate = new X509Certificate(fs.readFileSync(path.join(out, `${name}.pem`)));
      assert.ok(certificate.verify(ca.publicKey), name);
      assert.strictEqual(certificate.subjectAltName, `DNS:${name}, URI:fettle://test/${role}/${name}`);
    }
    fs.renameSync(path.join(out, 'ca.key'), path.join(scene.folder, 'ca.key'));
    await assert.rejects(init('--member', 'm4'), /exit 4\n[^]*ca\.key is missing: copy it back/);
  }),
);
