// `fettle test` without a daemon: the playbooks that people copy do what their own tests say, the examples of the
// documentation are right, and the exit code tells a failed test from a bad file.
'use strict';

const assert = require('node:assert');
const fs = require('node:fs');
const path = require('node:path');
const { test } = require('node:test');
const { runToEnd } = require('../../support/js/processes.js');
const { FETTLE, ROOT, Scene } = require('../../support/js/scene.js');
const { examples, wrongWith } = require('../playbooks/examples.js');
const { names, playTests } = require('../playbooks/library.js');

function services(scene) {
  return scene.write('services.yaml', fs.readFileSync(path.join(ROOT, 'etc/conf.d/chat.yaml'), 'utf8'));
}

test('the playbooks that people copy do what their tests say beside each other', { timeout: 120000 }, async () => {
  const said = await playTests(FETTLE);
  for (const name of names()) assert.match(said, new RegExp(`^note: ${name}`, 'm'));
  assert.match(said, /^(\d+) of \1 tests passed$/m);
});

for (const example of examples()) {
  test(`the example at ${example.at} is right`, { timeout: 60000 }, () =>
    Scene.play(async (scene) => {
      assert.strictEqual(await wrongWith(example, FETTLE, (text) => scene.write('example.yaml', text)), '');
    }),
  );
}

test('every command has its section in docs/reference/commands.md', { timeout: 60000 }, async () => {
  const page = fs.readFileSync(path.join(ROOT, 'docs/reference/commands.md'), 'utf8');
  const [, listed] = (await runToEnd(FETTLE, ['--help-all'])).split('\nGet started:\n');
  const commands = [...listed.matchAll(/^ {2}([a-z]+) /gm)].map(([, name]) => name);
  assert.ok(commands.includes('status'));
  assert.doesNotMatch(listed, /Other commands/, 'each command has a task in verbs_help.cc');
  const help = await runToEnd(FETTLE, ['silence', 'add', '--help']);
  for (const text of [help, page]) assert.match(text, /Examples:\s+fettle silence add chat-a/);
  assert.deepStrictEqual(commands.filter((name) => !page.includes(`\n### fettle ${name}\n`)), []);
});

test('--help lists only the commands for one host, and says how to list the rest', { timeout: 60000 }, async () => {
  const help = await runToEnd(FETTLE, ['--help']);
  assert.strictEqual(help.match(/(?<=^ {2})[a-z]+(?= {2})/gm).join(' '),
    'up setup uninstall status why logs incidents doctor restart stop start alert silence');
  assert.match(help, /fettle --help-all$/m);
});

test('validate counts the files, and says what checks the rest', { timeout: 60000 }, () =>
  Scene.play(async (scene) => {
    const member = scene.write('fettled.yaml', 'spec: [/etc/fettle/conf.d/*.yaml]\n');
    const said = (...files) => runToEnd(FETTLE, ['validate', ...files.flatMap((file) => ['-f', file])]);
    assert.match(await said(services(scene)), /^1 file is good\. .*: fettled --check\n$/);
    const both = await said(services(scene), member);
    assert.ok(/^2 files are good\. /.test(both) && both.endsWith(`: fettled --check --config ${member}\n`), both);
  }),
);

test('validate knows the receiver of fettle up only in files without a service', { timeout: 60000 }, () =>
  Scene.play(async (scene) => {
    const own = scene.write('own.yaml', `version: 2
playbooks:
  - {name: say, trigger: manual, steps: [{id: say, action: notify.send, input: {receiver: oncall, text: Hello}}]}
`);
    const service = scene.write('service.yaml', 'version: 2\nservices: [{name: chat, engine: vllm, nodes: [{name: a, address: "127.0.0.1:8000"}]}]\n');
    assert.match(await runToEnd(FETTLE, ['validate', '-f', own]), /^1 file is good/);
    await assert.rejects(runToEnd(FETTLE, ['validate', '-f', own, '-f', service]), /no receiver named 'oncall'/);
  }),
);

test('a test that fails says what happened instead, and exits 1', { timeout: 60000 }, () =>
  Scene.play(async (scene) => {
    const tests = (action) =>
      `tests: [{name: hang, sees: {0s: {chat-a: timeout}}, expect: [{within: 1m, action: ${action}}]}]\n`;
    const run = (file, ...more) => runToEnd(FETTLE, ['test', services(scene), file, ...more]);

    const late = scene.write('late.yaml', tests('traffic.restore'));
    await assert.rejects(run(late), (error) => {
      assert.match(error.message, /exit 1\n/);
      assert.match(error.message, /FAILED +hang\n.*late\.yaml:1: traffic\.restore did not begin within 1m\n/);
      assert.match(error.message, /\d s +traffic\.isolate of chat-a begins/);
      return true;
    });
    const good = scene.write('good.yaml', tests('traffic.isolate'));
    const { ok, tests: [one] } = JSON.parse(await run(good, '--output', 'json'));
    assert.strictEqual(ok, true);
    assert.ok(one.timeline.some((line) => line.what === 'act' && line.action === 'traffic.isolate'));

    const ofUp = 'version: 2\ntests: [{name: crash, sees: {0s: {engine: refused}}, expect: [{within: 1m, action: unit.restart}]}]\n';
    for (const own of ['', 'receivers: [{name: oncall, kind: webhook, url: "http://127.0.0.1:9"}]\n']) {
      assert.match(await runToEnd(FETTLE, ['test', scene.write('up.yaml', ofUp + own)]), /^1 of 1 tests passed$/m);
    }

    await assert.rejects(run(scene.write('bad.yaml', tests('traffic.isolat'))), /exit 2\n.*bad\.yaml:1:/);
    await assert.rejects(run(scene.write('none.yaml', 'version: 1\n')), /exit 2\n.*there is no test in/);
  }),
);
