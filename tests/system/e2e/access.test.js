// A group grows from one host by `fettle join`, and people use it from another host with tokens.
// Each host is a network namespace: m1, m2, m3, the agent a1, and a person's laptop.
'use strict';

const assert = require('node:assert');
const fs = require('node:fs');
const path = require('node:path');
const { test } = require('node:test');
const { runToEnd } = require('../../support/js/processes.js');
const { ROOT, Scene } = require('../../support/js/scene.js');
const { Wan } = require('../../support/js/wan.js');
const { Host, skip } = require('../../support/js/wan_host.js');

const HOSTS = ['m1', 'm2', 'm3', 'a1', 'laptop'];

async function hostsJoin({ m1, m2, m3, a1, laptop }) {
  const tls = m1.file('tls');
  await m1.fettle(`init tls --cluster test --member m1 --out ${tls}`);
  fs.writeFileSync(m1.config, `name: m1
listen:
  cluster: ${m1.address}:7701
  api: ${m1.address}:7700
cluster: {name: test, election_timeout: 2s}
tls: {ca: ${tls}/ca.pem, ca_key: ${tls}/ca.key, cert: ${tls}/m1.pem, key: ${tls}/m1.key}
`);
  m1.scene.write('m1/data/new-group', '');
  await m1.start();
  await m1.until('the mark is used up', () => !fs.existsSync(m1.file('data/new-group')));
  for (const [host, role] of [[a1, 'agent'], [m2, 'voter'], [m3, 'voter']]) {
    const invitation = await m1.fettle(`member invite ${host.name} --role ${role}`);
    const otherPin = invitation.replace(/_[0-9a-f]{64}/, `_${'0'.repeat(64)}`);
    await assert.rejects(host.join(otherPin), /certificate is refused/);
    await assert.rejects(host.join(invitation.slice(0, -2)), /111 characters, not 112/);
    await host.join(invitation);
    await assert.rejects(laptop.join(invitation), /another host has used this invitation/);
    await assert.rejects(host.join(invitation), /set up already/);
    const written = fs.readFileSync(host.config, 'utf8'); // a busy machine is to cause no election
    fs.writeFileSync(host.config, written.replace('\ncluster:\n', '$&  election_timeout: 2s\n'));
    await host.start();
    await m1.until(`${host.name} is a member`, async () =>
      (await m1.json('members')).members.some((one) => one.name === host.name && one.role === role));
    assert.strictEqual(await m1.fettle(`member invite ${host.name} --role ${role}`), 'true\n');
  }
  await assert.rejects(m1.fettle('member invite m2 --role agent'), /m2 is a member already/);
  await assert.rejects(m2.fettle('member invite m4 --role voter'), /m2 signs no certificates/);
}

async function peopleUseTokens({ m1, m2, a1, laptop }) {
  const ca = ['--cacert', m1.file('tls/ca.pem')];
  assert.strictEqual(await laptop.status(`${m2.url}/metrics`, ...ca), '200');
  assert.strictEqual(await laptop.status(`${m2.url}/v1/status`, ...ca), '401');
  const onLoopback = () => a1.status('http://localhost:7700/v1/status');
  assert.strictEqual(await onLoopback(), '200');

  const token = await m2.fettle('token create anna --role operator');
  fs.writeFileSync(laptop.file('token'), token);
  const anna = (line, url = m2.url) =>
    laptop.fettle(line, '--server', url, '--token-file', laptop.file('token'));
  await anna('freeze --reason works');
  assert.match(await anna('status', m1.url), /anna/);
  await assert.rejects(anna('member remove m3'), /needs the role admin/);
  await assert.rejects(anna('status', `http://${m2.address}:7700`), /others could read the token/);
  await a1.until('the agent shows nothing', async () => (await onLoopback()) === '401');

  const [{ id }] = (await m1.json('token list')).tokens;
  const { who, from, member, token: by, what, why } = (await m1.json('audit')).audit.at(-1);
  assert.deepStrictEqual([who, from, member, by, what, why],
    ['anna', laptop.address, 'm2', id, 'freeze --for 1h', 'works']);
  for (const text of [m1.log(), await anna('events')]) assert.match(text, /audit\.write.*anna \(from/);
  assert.match(await anna('audit'), /root +local +m2 +- +token create anna --role operator/);
  const secret = token.split('_')[1];
  await assert.rejects(runToEnd('grep', ['-r', secret, m2.file('data'), m2.process.log]), /exit 1/);

  await m1.fettle('token revoke anna');
  await assert.rejects(anna('status'), /revoked/);
}

/** The example's job as it is shipped, and an agent as docs/reference/metrics.md tells. */
async function membersAreScraped({ m1, m2, a1, laptop }) {
  const { scene } = laptop;
  const example = (name) => fs.readFileSync(path.join(ROOT, 'etc/prometheus', name), 'utf8');
  scene.write('fettle.rules.yml', example('fettle.rules.yml'));
  const config = scene.write('prometheus.yml', example('prometheus.yml')
    .replace('/etc/prometheus/fettle-ca.pem', m1.file('tls/ca.pem'))
    .replace(/targets: .*/, `targets: ["${m2.address}:7700"]`)
    .replace('15s', '1s'));
  const [command, ...args] = [...laptop.inside, 'prometheus', `--config.file=${config}`,
    `--storage.tsdb.path=${laptop.file('prometheus')}`, '--web.listen-address=127.0.0.1:9090'];
  scene.processes.start('prometheus', command, args);
  const query = 'http://127.0.0.1:9090/api/v1/query?query=fettle_member_info';
  await laptop.until('Prometheus has scraped over TLS', async () =>
    (await laptop.run('curl', '-s', '--noproxy', '*', query).catch(() => '')).includes('"member":"m2"'));
  await scene.processes.kill('prometheus').exit;

  await scene.processes.kill('a1').exit;
  const text = fs.readFileSync(a1.config, 'utf8');
  fs.writeFileSync(a1.config, text.replace('listen:\n', `$&  api: ${a1.address}:7700\n`));
  a1.launch();
  await a1.ready();
  assert.strictEqual(await laptop.status('https://a1:7700/metrics', '--cacert', m1.file('tls/ca.pem'),
    '--resolve', `a1:7700:${a1.address}`), '200');
}

async function wrongFilesAreNamed({ m1, m2, m3 }) {
  const count = (host, words) => host.log().split(words).length - 1;
  const put = (file, text) => {
    fs.writeFileSync(`${file}.new`, text, { mode: 0o600 });
    fs.renameSync(`${file}.new`, file);
  };
  const caKeyBecomes = async (text) => {
    const before = count(m1, 'certificate.loaded');
    put(m1.file('tls/ca.key'), text);
    await m1.until('it takes the files', () => count(m1, 'certificate.loaded') > before);
  };
  const read = (host, name) => fs.readFileSync(host.file(`tls/${name}`));
  const [caKey, pem, key] = [read(m1, 'ca.key'), read(m3, 'member.pem'), read(m3, 'member.key')];

  put(m3.file('tls/member.pem'), read(m2, 'member.pem'));
  await m3.until('it names the key', () => count(m3, 'certificate.ignored tls.key') > 0);
  put(m3.file('tls/member.key'), read(m2, 'member.key'));
  const other = "certificate.ignored tls.cert names 'fettle://test/voter/m2'";
  await m3.until('it names the other member', () => count(m3, other) > 0);

  await caKeyBecomes(key);
  await assert.rejects(m1.fettle('member invite m4 --role voter'), /do not belong together.*ca\.key/);
  await caKeyBecomes(caKey);

  assert.strictEqual(count(m3, other), 1, 'm3 has looked again meanwhile');
  put(m3.file('tls/member.pem'), pem);
  put(m3.file('tls/member.key'), key);
}

async function certificateIsRenewed({ m1, m3, laptop }) {
  const pem = m3.file('tls/member.pem');
  fs.writeFileSync(pem, await runToEnd('openssl', ['req', '-new', '-days', '13', '-subj', '/CN=m3',
    '-key', m3.file('tls/member.key'), '-addext', 'subjectAltName=DNS:m3,URI:fettle://test/voter/m3',
    '-CA', m1.file('tls/ca.pem'), '-CAkey', m1.file('tls/ca.key')]));
  const incident = async () => (await m1.json('incidents')).incidents
    .find(({ reason }) => reason.includes('the certificate of m3 ends'));
  const shown = () => laptop.run('sh', '-c', `openssl s_client -connect ${m3.address}:7700 </dev/null`);
  await m1.until('an incident opens', incident);
  await m3.fettle(`cert renew --config ${m3.config}`);
  await m1.until('it is over', async () => (await incident()).resolved_at);
  assert.ok((await shown()).includes(fs.readFileSync(pem, 'utf8')));
  assert.match(await m1.fettle(`cert renew --config ${m1.config}`), /is valid until/);
}

async function stolenAgentIsKeptOut({ m1, a1, laptop }) {
  const [cert, key] = [a1.file('tls/member.pem'), a1.file('tls/member.key')];
  const impostor = a1.scene.processes.start('impostor', 'ip', [...a1.inside.slice(1),
    'openssl', 's_server', '-www', '-accept', '7800', '-cert', cert, '-key', key, '-CAfile', a1.file('tls/ca.pem')]);
  await a1.until('it listens', () => fs.readFileSync(impostor.log, 'utf8').includes('ACCEPT'));
  await assert.rejects(
    laptop.fettle(`status --server https://${a1.address}:7800 --token-file ${laptop.file('token')}`),
    /certificate is refused: uns\w+ certificate purpose/);

  const thief = () => laptop.status(`${m1.url}/v1/status`, '-k', '--cert', cert, '--key', key);
  assert.strictEqual(await thief(), '200');
  await m1.fettle('cert revoke a1');
  assert.strictEqual(await thief(), '401');
  await a1.until('it is refused', () => /link\.refused_by.*revoked/.test(a1.log()));
  await assert.rejects(a1.fettle(`cert renew --config ${a1.config}`), /no voter gave/);
  assert.match(await m1.fettle('cert list'), /a1 +revoked/);
}

async function firstVoterLosesItsData({ m1, m2 }) {
  await m1.fettle('member transfer m2');
  await m1.scene.processes.kill('m1').exit;
  fs.rmSync(m1.file('data'), { recursive: true });
  m1.launch();
  await m1.until('it founds no second group', () => m1.log().includes('this member has no data'));
  await m2.until('it is removed', () => m2.fettle('member remove m1').catch(() => false));
  await m2.fettle(`member add m1 --address ${m1.address}:7701`);
  await m1.ready();
  assert.match(await m1.fettle('cert list'), /a1 +revoked/);
}

test('hosts join, people use tokens, certificates are renewed and revoked', { timeout: 240000, skip }, () =>
  Scene.play(async (scene) => {
    const wan = await Wan.make(scene, HOSTS.length, []);
    const hosts = Object.fromEntries(HOSTS.map((name, i) => [name, new Host(scene, name, wan.hosts[i])]));
    await hostsJoin(hosts);
    await peopleUseTokens(hosts);
    await membersAreScraped(hosts);
    await wrongFilesAreNamed(hosts);
    await certificateIsRenewed(hosts);
    await stolenAgentIsKeptOut(hosts);
    await firstVoterLosesItsData(hosts);
  }),
);
