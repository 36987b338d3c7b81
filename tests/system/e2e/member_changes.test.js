// Takeover, promotion and a change of address, with real daemons in network namespaces and without systemd.
// second_month.test.js does the same on booted hosts, under load.
'use strict';

const assert = require('node:assert');
const fs = require('node:fs');
const { test } = require('node:test');
const { eventually } = require('../../support/js/eventually.js');
const { FETTLED, Scene } = require('../../support/js/scene.js');
const { Wan } = require('../../support/js/wan.js');
const { Host, skip } = require('../../support/js/wan_host.js');

/** @typedef {{a: Host, b: Host, c: Host}} Hosts */

const SPEC = `version: 1  # ours
services:
  - name: chat
    probes: [{name: port, kind: tcp}]
    nodes:
      - {name: on-a, address: "10.78.0.1:8000", host: a}
      - {name: on-b, address: "10.78.0.2:8000", host: b}
`;

const read = (/** @type {Host} */ host, name) => fs.readFileSync(host.file(name), 'utf8');
const change = (/** @type {Host} */ host, line) => host.fettle(line, '--config', host.config, '--yes');
const stop = (/** @type {Host} */ host) => host.scene.processes.kill(host.name).exit;
const doctor = async (/** @type {Host} */ host) => (await host.fettle('doctor', '--verbose').catch((error) => error.message)).replace(/\s+/g, ' ');

const untilMembers = (/** @type {Host} */ host, ...wanted) => eventually(async () => assert.deepStrictEqual(
  (await host.json('members')).members.map(({ name, role, address }) => `${name} ${role} ${address ?? ''}`.trim()).sort(), wanted));

async function whileStopped(/** @type {Host} */ host, work) {
  await stop(host);
  await work();
  host.launch();
  await host.ready();
}

async function renumber(/** @type {Host} */ host, address) {
  await stop(host);
  await host.run('sh', '-ec', `ip address flush dev eth0; ip address add ${address}/24 dev eth0`);
  host.address = address;
}

async function agentTakesOver(/** @type {Hosts} */ { a, b }) {
  const tls = a.file('tls');
  await a.fettle(`init tls --cluster test --member a --out ${tls}`);
  a.scene.write('a/data/new-group', '');
  fs.writeFileSync(a.config, `name: a
spec:
- ${a.scene.write('a/chat.yml', SPEC)}
- ${a.scene.write('a/added-later.yaml', 'version: 1\n')}
listen:
  cluster: ${a.address}:7701
  api: ${a.address}:7700
cluster: {name: test, election_timeout: 1s}
tls: {ca: ${tls}/ca.pem, ca_key: ${tls}/ca.key, cert: ${tls}/a.pem, key: ${tls}/a.key}
`);
  await a.start();
  await b.join(await a.fettle('member invite b --role agent'));
  fs.writeFileSync(b.config, read(b, 'fettled.yaml').replace('\ncluster:\n', '$&  election_timeout: 1s\n'));
  await assert.rejects(change(b, 'takeover'), /exit 4.*the cluster has a leader/s);
  await b.start();
  await a.fettle('kv put key "confidential"');
  await a.fettle('freeze --reason new-driver');
  await eventually(() => assert.ok(read(b, 'data/takeover-copy').includes('new-driver')));
  assert.ok(!read(b, 'data/takeover-copy').includes('confidential'));
  await whileStopped(b, async () => {
    const outdated = b.scene.write('b/outdated.yaml', read(b, 'fettled.yaml').replace(a.address, b.address));
    await assert.rejects(b.fettle(`takeover --yes --config ${outdated}`), /the cluster has a leader/);
  });

  await stop(a);
  await eventually(async () => assert.match(await change(b, 'takeover --dry-run'), /Kept.*\(chat\).*Lost.*tokens.*A new CA/s));
  await assert.rejects(change(b, 'takeover'), /exit 4.*fettled still runs/s);
  fs.chmodSync(b.config, 0o640);
  await whileStopped(b, async () => {
    fs.writeFileSync(b.file('conf.d'), 'in the way');
    await assert.rejects(change(b, 'takeover'), /conf.d.*run this command again/s);
    assert.match(await b.run('sh', '-c', '"$0" --check --config "$1" 2>&1; true', FETTLED, b.config), /takeover was interrupted/);
    fs.rmSync(b.file('conf.d'));
    await change(b, 'takeover');
    await change(b, 'takeover'); // the old voter must still be notified
  });
  await untilMembers(b, 'b voter 10.78.0.2:7701');
  assert.strictEqual(read(b, 'conf.d/1-chat.yaml'), SPEC);
  assert.strictEqual(fs.statSync(b.config).mode & 0o777, 0o640);
  assert.match(await b.fettle('status'), /new-driver/);
}

async function oldVoterJoins(/** @type {Hosts} */ { a, b }) {
  a.launch();
  await eventually(async () => assert.match(await a.fettle('status'), /b has taken over.*member invite a/s));
  const invitation = await b.fettle('member invite a --role agent');
  await assert.rejects(a.join(invitation), /set up already.*--replace/);
  await assert.rejects(a.join(`${(await b.fettle('member invite c --role voter')).trim()} --replace`), /This host is a. The token is for c/);
  await whileStopped(a, () => a.join(`${invitation.trim()} --replace`));
  await untilMembers(b, 'a agent', 'b voter 10.78.0.2:7701');
}

async function onlyVoterMoves(/** @type {Hosts} */ { a, b }) {
  const move = 'member move b --address 10.78.0.22';
  await assert.rejects(change(b, move), /exit 2.*not an IP address of this host/s);
  await assert.rejects(change(b, 'member move a --address 10.78.0.2'), /exit 4.*is the address of on-b on b/s);
  await renumber(b, '10.78.0.22');
  await whileStopped(b, () => change(b, move));
  assert.match(await change(b, move), /On each agent/);
  await whileStopped(a, () => change(a, move));
  await untilMembers(a, 'a agent', 'b voter 10.78.0.22:7701');
  assert.strictEqual((await a.json('nodes on-b')).address, '10.78.0.22:8000');
  assert.match(await b.run('openssl', 'x509', '-text', '-in', b.file('tls/member.pem')), /IP Address:10.78.0.22/);
}

async function agentMovesAndIsPromoted(/** @type {Hosts} */ { a, b, c }) {
  await renumber(a, '10.78.0.11');
  await assert.rejects(change(a, 'member move a --address 10.78.0.11'), /exit 4.*run on a voter/s);
  await change(b, 'member move a --address 10.78.0.11');
  assert.strictEqual((await b.json('nodes on-a')).address, '10.78.0.11:8000');

  const { join } = await b.json('member promote a');
  await assert.rejects(c.join(join.replace(' --replace', '')), /a is a member already/);
  await whileStopped(a, async () => assert.match(await a.join(join), /Add a third voter/));
  await untilMembers(a, 'a voter 10.78.0.11:7701', 'b voter 10.78.0.22:7701');
  await eventually(async () => assert.match(await doctor(a), /has two voters.*key is only on b/));
}

async function voterSurvivesVoter(/** @type {Hosts} */ { a, b }) {
  await stop(b);
  await whileStopped(a, () => change(a, 'takeover'));
  await untilMembers(a, 'a voter 10.78.0.11:7701');
  b.launch();
  await eventually(async () => assert.match(await b.fettle('status').catch((error) => error.message), /a has taken over/));
}

async function voterWithoutFilesAdmits(/** @type {Hosts} */ { a, c }) {
  const invitation = (await a.fettle('member invite c --role voter')).trim();
  await c.join(invitation);
  const offer = { servers: [{ address: `${c.address}:8000` }], service: 'chat' };
  assert.strictEqual(await c.status(`https://${a.address}:7700/v1/join/nodes`, '--json', JSON.stringify(offer), '--oauth2-bearer', invitation.split(' ').at(-1),
    '--cacert', c.file('tls/ca.pem'), '--cert', c.file('tls/member.pem'), '--key', c.file('tls/member.key')), '200');
  assert.match(await a.fettle('spec'), /# ours.*c-8000/s);
}

async function repeatedJoinKeepsLog(/** @type {Hosts} */ { a, b, c }) {
  const join = `${(await a.fettle('member invite b --role voter')).trim()} --replace`;
  await whileStopped(b, () => b.join(join));
  await c.start();
  await untilMembers(a, 'a voter 10.78.0.11:7701', 'b voter 10.78.0.22:7701', 'c voter 10.78.0.3:7701');
  await whileStopped(b, async () => {
    await eventually(() => b.join(join));
    assert.ok(fs.existsSync(b.file('data/group.db')));
  });
}

test('members change their roles and addresses', { timeout: 300000, skip }, (t) =>
  Scene.play(async (scene) => {
    const wan = await Wan.make(scene, 3, []);
    const [a, b, c] = ['a', 'b', 'c'].map((name, i) => new Host(scene, name, wan.hosts[i]));
    for (const [title, story] of [
      ['an agent takes over with the spec and a freeze, also after an interrupted try', agentTakesOver],
      ['the old voter says how to join, and joins', oldVoterJoins],
      ['the only voter moves with its node and certificate', onlyVoterMoves],
      ['an agent moves, and only its own host can use its promotion', agentMovesAndIsPromoted],
      ["one of two voters takes over without the CA's key", voterSurvivesVoter],
      ["a voter without spec files adds a host's server", voterWithoutFilesAdmits],
      ['the old voter joins as a voter, and keeps its log if that is repeated', repeatedJoinKeepsLog],
    ]) {
      let done;
      await t.test(title, () => (done = story({ a, b, c })));
      await done;
    }
  }),
);
