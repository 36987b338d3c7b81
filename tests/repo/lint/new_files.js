// Which files are linted: all but those of old_files.txt, which predate the linters. The list is
// committed, so the answer needs no history and is the same in a shallow clone.
'use strict';

const { execFileSync } = require('node:child_process');
const fs = require('node:fs');
const path = require('node:path');

const LIST = 'tests/repo/lint/old_files.txt';
const LANGUAGES = {
  '.cc': 'c++', '.h': 'c++', '.js': 'javascript', '.mjs': 'javascript', '.cjs': 'javascript',
  '.py': 'python', '.sh': 'shell', '.bash': 'shell',
};
const INTERPRETERS = { sh: 'shell', bash: 'shell', python3: 'python' };

/** @type {(...args: string[]) => string[]} */
const git = (...args) => execFileSync('git', args, { encoding: 'utf8' }).split('\0').filter(Boolean);

/**
 * By its extension, or by its `#!` line if it has none.
 * @param {string} file
 * @returns {string | undefined}
 */
function languageOf(file) {
  if (path.extname(file)) return LANGUAGES[path.extname(file)];
  return INTERPRETERS[/^#!(?:\S*\/env +|\S*\/)(\w+)/.exec(fs.readFileSync(file, 'latin1'))?.[1]];
}

/** @returns {string[]} the source files of the work tree, committed or not */
function sources() {
  const files = new Set(git('ls-files', '-z', '--cached', '--others', '--exclude-standard'));
  const isFile = (file) => fs.statSync(file, { throwIfNoEntry: false })?.isFile();
  return [...files].filter((file) => isFile(file) && languageOf(file)).sort();
}

/** @returns {{comments: string[], old: string[]}} */
function readList() {
  const lines = fs.readFileSync(LIST, 'utf8').split('\n').filter(Boolean);
  return {
    comments: lines.filter((line) => line.startsWith('#')),
    old: lines.filter((line) => !line.startsWith('#')),
  };
}

/**
 * The files that are neither listed nor moved. A file was moved if a listed file of the same name is
 * gone. If more files have that name than are gone, none of them counts as moved.
 * @param {string[]} files
 * @param {string[]} old
 * @returns {string[]}
 */
function newAmong(files, old) {
  const gone = old.filter((file) => !files.includes(file));
  const unlisted = files.filter((file) => !old.includes(file));
  const named = (list, file) => list.filter((one) => path.basename(one) === path.basename(file)).length;
  return unlisted.filter((file) => named(unlisted, file) > named(gone, file));
}

/** @returns {string[]} */
function newFiles() {
  return newAmong(sources(), readList().old);
}

/**
 * Rewrites the list: drops the files that are gone, and adds those that were moved, or that Git finds
 * to be renamed or copied from a listed file since a commit.
 * @param {string} commit
 * @returns {string[]} the files that were added
 */
function followMoves(commit) {
  const { comments, old } = readList();
  const files = sources();
  const fresh = new Set(newAmong(files, old));
  const changes = git('diff', '-z', '--name-status', '--find-copies-harder', '-l0', '--diff-filter=RC', commit, '--');
  for (let i = 0; i < changes.length; i += 3) {
    if (old.includes(changes[i + 1])) fresh.delete(changes[i + 2]);
  }
  const kept = files.filter((file) => !fresh.has(file));
  fs.writeFileSync(LIST, `${[...comments, ...kept].join('\n')}\n`);
  return kept.filter((file) => !old.includes(file));
}

module.exports = { LIST, followMoves, languageOf, newFiles };
