// Man pages, completion and reference say what the programs accept, and the guides use only that.
'use strict';

const assert = require('node:assert');
const { spawnSync } = require('node:child_process');
const fs = require('node:fs');
const path = require('node:path');
const { test } = require('node:test');
const { runToEnd } = require('../../support/js/processes.js');
const { eventually } = require('../../support/js/eventually.js');
const { manuals } = require('../../support/js/manuals.js');
const { FETTLE, ROOT, Scene } = require('../../support/js/scene.js');
const { Site } = require('../../support/js/site.js');
const { QUICK } = require('../../support/js/site_options.js');

const page = (name) => fs.readFileSync(path.join(ROOT, 'docs', name), 'utf8');

/** The words that bash offers for Tab at the end of `fettle LINE`. */
async function offers(line) {
  const script = `set -u; source "$0"; COMP_WORDS=("$@"); COMP_CWORD=$(($# - 1))
    _fettle "$1"; echo "\${COMPREPLY[*]}"`;
  const file = path.join(ROOT, 'package/fettle.bash');
  return (await runToEnd('bash', ['-c', script, file, FETTLE, ...line.split(' ')])).trim();
}

test('the generated files are up to date', () => {
  for (const [file, text] of manuals()) {
    assert.ok(fs.readFileSync(file, 'utf8') === text, `${file} is stale: run ./dev reference`);
  }
});

test('groff formats the man pages without a warning', () => {
  for (const [file, wanted] of [
    ['fettle.1', /fettle rollout start NAME .*\[--force\]/],
    ['fettled.8', /--recover-alone CLUSTER\n/],
    ['fettle-gateway.8', /--state FILE\n/],
  ]) {
    const args = ['-k', '-man', '-ww', '-Tutf8', '-P-cbou', path.join(ROOT, 'package', file)];
    const { stdout, stderr } = spawnSync('groff', args, { encoding: 'utf8' });
    assert.strictEqual(stderr, '');
    assert.match(stdout, wanted);
  }
});

test('bash completes verbs, options and their values', async () => {
  for (const [line, wanted] of [
    ['roll', 'rollback rollout'],
    ['--output json rollout st', 'start status'],
    ['isolate chat-a --fo', '--force --for'],
    ['status --out', '--output'],
    ['status --output j', 'json'],
    ['status --output = y', 'yaml'],
    ['apply --force ', 'restore abandon'],
    ['--socket kv roll', 'rollback rollout'],
    ['freeze --reason ', ''],
    ['--socket /nowhere why ', ''],
    ['$(kill${IFS}$$) -$(kill${IFS}$$) ] rollb', 'rollback'],
  ]) {
    assert.strictEqual(await offers(line), wanted, line);
  }
});

test('bash completes the nodes of a running member', { timeout: 120000 }, () =>
  Scene.play(async (scene) => {
    const site = await Site.start(scene, { ...QUICK, nodes: ['chat-a', 'chat-b', 'other'] });
    await eventually(async () =>
      assert.strictEqual(await offers(`--socket ${site.files.socket} why ch`), 'chat-a chat-b'));
  }));

test('the guides use only verbs and options that exist', () => {
  const sections = page('reference/commands.md').matchAll(/^##+ (.*)\n((?:(?!#).*\n)*)/gm);
  const known = new Map([...sections].map(([, name, text]) => [name, text]));
  const pagesIn = (folder) => fs.readdirSync(path.join(ROOT, 'docs', folder)).map((name) => page(`${folder}/${name}`));
  const others = ['../README.md', 'reference/up.md', 'reference/setup.md', 'reference/containers.md'].map(page);
  const lines = [...['guide', 'operate'].flatMap(pagesIn), ...others].join('').match(/(?<=^|^sudo |^\w*\$ )fettled? [^#|&>\n]*/gm);
  assert.ok(lines.length > 20);
  for (const line of lines) {
    const words = line.split(' -- ')[0].trim().split(/ +/); // an engine's command follows the dashes
    const verb = words.reduce((so, word) => (known.has(`${so} ${word}`) ? `${so} ${word}` : so));
    assert.doesNotMatch(known.get(verb), / COMMAND$/m, `${line}: no such verb`);
    for (const option of words.filter((word) => word.startsWith('-'))) {
      assert.match(known.get(verb) + known.get(words[0]), new RegExp(`[\` ]${option}[\` ,]`), line);
    }
  }
});

/** The keys of the host configuration below `parents`. The parser lists them when it meets an unknown one. */
function hostKeys(scene, parents = []) {
  const document = parents.reduceRight((inner, key) => ({ [key]: inner }), { unknown: 1 });
  const file = scene.write('fettled.yaml', JSON.stringify({ zone: 'a', ...document }));
  const { stderr } = spawnSync(FETTLE, ['validate', '-f', file], { encoding: 'utf8', timeout: 30000 });
  const [, known] = /unknown key 'unknown' \(expected one of ([\w, ]+)/.exec(stderr) ?? [];
  return known ? known.split(', ').flatMap((key) => hostKeys(scene, [...parents, key])) : [parents.join('.')];
}

test('host-config.md has a row for each key of the parser, and for no other', { timeout: 120000 }, () =>
  Scene.play(async (scene) => {
    const firstCells = page('reference/host-config.md').match(/^\| `[^|]*/gm).join('');
    const documented = [...firstCells.matchAll(/`(.*?)`/g)].map(([, key]) => key);
    assert.deepStrictEqual(documented.sort(), hostKeys(scene).sort());
  }));

test('the index names every page', () => {
  const pages = fs.readdirSync(path.join(ROOT, 'docs'), { recursive: true }).filter((name) => name.endsWith('.md'));
  // The index is installed and docs/dev is not, so the index names those pages without a link.
  const entry = (name) => (name.startsWith('dev/') ? `\`${name.slice(4)}\`` : `](${name})`);
  const missing = pages.filter((name) => !page('README.md').includes(entry(name)));
  assert.deepStrictEqual(missing.filter((name) => !name.startsWith('dev/decisions/')), ['README.md']);
});
