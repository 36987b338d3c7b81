// The tool that plants the defects, and the agreement of defects/ with table.json.
'use strict';

const assert = require('node:assert/strict');
const fs = require('node:fs');
const os = require('node:os');
const path = require('node:path');
const { test } = require('node:test');
const { defectsOf, parse, readSubstitutions, substitute, writeCopy } = require('./substitutions.js');

const entries = (text) => parse(`@ a.cc\n\n${text}`, 'a.txt');
const GUARD = '- if (a && b)\n+ if (a && b && !FETTLE_MUTANT(no_guard))\n';

test('table.json has a line for each planted defect, and no other', () => {
  const planted = new Set(readSubstitutions().flatMap(defectsOf));
  const table = JSON.parse(fs.readFileSync(path.join(__dirname, 'table.json'), 'utf8'));
  assert.deepEqual([...planted].sort(), Object.keys(table).sort());
});

test('white space and comments do not matter, but whole words do', () => {
  const { code, errors } = substitute('// if (a && b)\nif (a &&  // why\n    b) x();\nif (a && bb) y();\n', entries(GUARD));
  assert.deepEqual(errors, []);
  assert.ok(code.endsWith('\n// if (a && b)\nif (a && b && !FETTLE_MUTANT(no_guard)) x();\nif (a && bb) y();\n'), code);
});

test('a text that does not match exactly once is reported with its defect and file', () => {
  for (const times of [0, 2]) {
    const { errors } = substitute('if (a && b) x();\n'.repeat(times), entries(GUARD));
    assert.match(errors.join(), new RegExp(`^a.txt:3: no_guard: a.cc has this text ${times} times.*\\n +if \\(a && b\\)$`));
  }
});

test('entries that overlap are refused', () => {
  const { errors } = substitute('if (a && b) x();', entries(`${GUARD}\n- a &&\n+ FETTLE_MUTANT(other) ||\n`));
  assert.match(errors.join(), /other: this text overlaps/);
});

test('a malformed entry is refused with its line', () => {
  assert.throws(() => entries('- a\n+ b\n'), /a.txt:3: the replacement lacks FETTLE_MUTANT/);
  assert.throws(() => entries('+ FETTLE_MUTANT(x)\n'), /a.txt:3: expected/);
  assert.throws(() => parse(GUARD, 'a.txt'), /a.txt:1: expected/);
});

test('the copy keeps unchanged files, loses removed ones, and misses no entry', (t) => {
  const folder = fs.mkdtempSync(path.join(os.tmpdir(), 'fettle-substitutions-'));
  const before = process.cwd();
  t.after(() => {
    process.chdir(before);
    fs.rmSync(folder, { recursive: true });
  });
  process.chdir(folder);
  fs.writeFileSync('a.cc', 'if (a && b) x();');
  fs.writeFileSync('b.h', '');
  writeCopy('copy', ['a.cc', 'b.h'], entries(GUARD));
  fs.utimesSync('copy/a.cc', 1, 1);
  writeCopy('copy', ['a.cc'], entries(GUARD));
  assert.equal(fs.statSync('copy/a.cc').mtimeMs, 1000);
  assert.deepEqual(fs.readdirSync('copy'), ['a.cc']);
  assert.throws(() => writeCopy('copy', ['b.h'], entries(GUARD)), /no_guard: a.cc is not among/);
});
