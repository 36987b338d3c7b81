// The lint step in a small repository without history: each tool fails on a bad new file, and old
// files are left alone.
'use strict';

const assert = require('node:assert');
const { execFileSync, spawnSync } = require('node:child_process');
const fs = require('node:fs');
const os = require('node:os');
const path = require('node:path');
const test = require('node:test');

const ROOT = path.join(__dirname, '../../..');
const LIST = 'tests/repo/lint/old_files.txt';
const BAD_HEADER = '#pragma once\ninline int* nothing() { return 0; }\n';
const BAD_SHELL = '#!/bin/sh\nrm $1\n';
const UNTYPED_JS = 'export const twice = (n) => 2 * n;\n';
const UNTYPED_PYTHON = 'def twice(n):\n    return 2 * n\n';

function repository(t, files, old = []) {
  const cwd = fs.mkdtempSync(path.join(os.tmpdir(), 'fettle-lint-'));
  t.after(() => fs.rmSync(cwd, { recursive: true }));
  const git = (...args) => execFileSync('git', ['-c', 'user.name=t', '-c', 'user.email=t@localhost', ...args], { cwd });
  git('init', '--quiet', '--initial-branch=main');
  for (const name of ['.clang-format', '.clang-tidy']) fs.copyFileSync(path.join(ROOT, name), path.join(cwd, name));
  const flags = `-xc++\n-std=c++23\n-I${cwd}/lib\n`;
  for (const [name, text] of Object.entries({ [LIST]: old.join('\n'), 'build/lint/compile_flags.txt': flags, ...files })) {
    fs.mkdirSync(path.dirname(path.join(cwd, name)), { recursive: true });
    fs.writeFileSync(path.join(cwd, name), text);
  }
  const lint = (...args) => spawnSync(process.execPath, [path.join(__dirname, 'lint.js'), ...args], { cwd, encoding: 'utf8' });
  return { cwd, git, lint };
}

function assertFails({ status, stdout }, tool, finding) {
  assert.match(stdout, new RegExp(`^lint: failed: ${tool}$`, 'm'));
  assert.match(stdout, finding);
  assert.strictEqual(status, 1);
}

function assertPasses({ status, stdout }, checked) {
  assert.strictEqual(stdout, `lint: no findings; files checked: ${checked}\n`);
  assert.strictEqual(status, 0);
}

for (const [tool, file, text, finding] of [
  ['clang-tidy', 'tests/a.cc', 'int* nothing() { return 0; }\n', /modernize-use-nullptr/],
  ['clang-tidy', 'lib/a.h', BAD_HEADER, /modernize-use-nullptr/],
  ['clang-format', 'lib/a.cc', 'int  one( ) {return 1;}\n', /clang-format-violations/],
  ['eslint', 'tests/a.js', 'console.log(nothing);\n', /no-undef/],
  ['flake8', 'tests/a.py', 'import os\n', /F401/],
  ['shellcheck', 'tests/a.sh', BAD_SHELL, /SC2086/],
  ['shellcheck', 'script', BAD_SHELL, /SC2086/],
  ['tsc', 'lib/api/page/a.js', UNTYPED_JS, /TS7006/],
  ['mypy', 'lib/a.py', UNTYPED_PYTHON, /no-untyped-def/],
]) {
  test(`${tool} fails on a bad new file ${file}`, (t) => {
    assertFails(repository(t, { [file]: text }).lint(), tool, finding);
  });
}

test('tests need no types', (t) => {
  assertPasses(repository(t, { 'tests/a.py': UNTYPED_PYTHON, 'tests/a.mjs': UNTYPED_JS }).lint(), 2);
});

test('a header is linted through a new file only if it is new itself', (t) => {
  const files = { 'lib/base/a.h': BAD_HEADER, 'lib/b.cc': '// Uses it.\n#include "base/a.h"\n' };
  assertPasses(repository(t, files, ['lib/base/a.h']).lint(), 1);
  assertFails(repository(t, files).lint(), 'clang-tidy', /a\.h:2:.*modernize-use-nullptr/);
});

test('a file that has passed is checked again when a header changes, and a failure is not remembered', (t) => {
  const { cwd, lint } = repository(t, {
    'lib/base/a.h': '#pragma once\nusing Number = int;\n',
    'lib/base/b.h': '#pragma once\n#include "base/a.h"\n',
    'lib/c.cc': '#include "base/b.h"\n\nNumber nothing() { return 0; }\n',
  }, ['lib/base/a.h', 'lib/base/b.h']);
  assertPasses(lint(), 1);
  fs.writeFileSync(path.join(cwd, 'lib/base/a.h'), '#pragma once\nusing Number = int*;\n');
  assertFails(lint(), 'clang-tidy', /c\.cc:3:.*modernize-use-nullptr/);
  assertFails(lint(), 'clang-tidy', /c\.cc:3:.*modernize-use-nullptr/);
});

const GOOD = { 'lib/a.cc': 'int one() { return 1; }\n', 'lib/b.cc': 'int two() { return 2; }\n' };

test('a finding among files that are checked together is reported for its own file', (t) => {
  const unused = 'namespace a {\nclass B;\n}\nusing a::B;\n'; // this check sees only the main file
  assertFails(repository(t, { ...GOOD, 'lib/c.cc': unused }).lint(), 'clang-tidy', /c\.cc:4:.*misc-unused-using-decls/);
  assertFails(repository(t, { ...GOOD, 'lib/c.h': BAD_HEADER }).lint(), 'clang-tidy', /c\.h:2:.*modernize-use-nullptr/);
});

test('files that do not compile together pass', (t) => {
  assertPasses(repository(t, { ...GOOD, 'lib/c.cc': GOOD['lib/a.cc'] }).lint(), 3);
});

test('--separately finds a file that compiles only after another', (t) => {
  const { lint } = repository(t, { ...GOOD, 'lib/c.cc': 'int three() { return one() + two(); }\n' });
  assertPasses(lint(), 3);
  assertFails(lint('--separately'), 'clang-tidy', /c\.cc:1:.*undeclared identifier/);
});

test('an old module is not type-checked through a new one', (t) => {
  const files = {
    'lib/api/page/a.js': UNTYPED_JS,
    'lib/api/page/b.js': "import { twice } from './a.js';\ndocument.title = String(twice(2));\n",
    'lib/a.py': UNTYPED_PYTHON,
    'lib/b.py': 'import a\n\nprint(a.__name__)\n',
  };
  assertPasses(repository(t, files, ['lib/api/page/a.js', 'lib/a.py']).lint(), 2);
});

test('a moved file stays old, but a second file of its name is new', (t) => {
  assertPasses(repository(t, { 'there/a.sh': BAD_SHELL }, ['here/a.sh']).lint(), 0);
  for (const other of ['here/a.sh', 'elsewhere/a.sh']) {
    const files = { [other]: '#!/bin/sh\n', 'there/a.sh': BAD_SHELL };
    assertFails(repository(t, files, ['here/a.sh']).lint(), 'shellcheck', /there\/a\.sh/);
  }
});

test('--follow-moves lists what was renamed or copied from an old file, and nothing else', (t) => {
  const files = { 'a.sh': BAD_SHELL, 'b.sh': '#!/bin/bash\nls -l $HOME\n', 'new.sh': '#!/bin/sh\ndate\n' };
  const { cwd, git, lint } = repository(t, files, ['a.sh', 'b.sh']);
  git('add', '.');
  git('commit', '--quiet', '--message=before');
  git('mv', 'a.sh', 'renamed.sh');
  fs.copyFileSync(path.join(cwd, 'b.sh'), path.join(cwd, 'copied.sh'));
  git('mv', 'new.sh', 'newer.sh');
  git('add', '.');
  assert.strictEqual(lint('--follow-moves', 'HEAD').status, 0);
  assert.strictEqual(fs.readFileSync(path.join(cwd, LIST), 'utf8'), 'b.sh\ncopied.sh\nrenamed.sh\n');
  assertPasses(lint(), 1);
});

test('a misspelled file, or a tree that is no repository, does not pass', (t) => {
  const { cwd, lint } = repository(t, {});
  assert.strictEqual(lint('nothing.cc').status, 2);
  fs.rmSync(path.join(cwd, '.git'), { recursive: true });
  assert.strictEqual(lint().status, 1);
});
