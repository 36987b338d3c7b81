// Applies the text substitutions in defects/ to a copy of the sources (docs/dev/simulator.md).
// Usage: substitutions.js COPY FILE…, where each FILE is relative to the current folder.
// Exit code: 0 done, 1 a substitution is malformed or does not match exactly once.
'use strict';

const fs = require('node:fs');
const path = require('node:path');

const DEFECTS = path.join(__dirname, 'defects');
const INCLUDE = '#include "tests/sim/mutants/switches.h"\n';
/** A comment, a string, a character, a word or one sign. */
const TOKEN = /\/\/.*|\/\*[^]*?\*\/|R"\([^]*?\)"|"(?:\\.|[^"\\\n])*"|'(?:\\.|[^'\\\n])'|\w+|\S/g;

/**
 * `place` is the entry's own file and line. `file` is the source in which it replaces `text`.
 * @typedef {{place: string, file: string, text: string, replacement: string}} Substitution
 */

/**
 * @param {string} content a file of defects/
 * @param {string} name its name, for messages
 * @returns {Substitution[]}
 */
function parse(content, name) {
  /** @type {Substitution[]} */
  const entries = [];
  let file = '';
  let previous = '';
  for (const [index, line] of content.split('\n').entries()) {
    const place = `${name}:${index + 1}`;
    const [mark, rest] = [line.trimEnd().slice(0, 1), line.slice(1).trim()];
    if (mark === '-' && previous !== '-') entries.push({ place, file, text: '', replacement: '' });
    const entry = entries[entries.length - 1];
    if (mark === '@') file = rest;
    else if (mark === '-' && file) entry.text += `${rest}\n`;
    else if (mark === '+' && ['-', '+'].includes(previous)) entry.replacement += `${rest}\n`;
    else if (mark !== '' && mark !== '#') {
      throw new Error(`${place}: expected "@ FILE", then entries of "- TEXT" and "+ REPLACEMENT" lines`);
    }
    previous = mark;
  }
  const bare = entries.find((entry) => !/FETTLE_(MUTANT|WORD)\(/.test(entry.replacement));
  if (bare) throw new Error(`${bare.place}: the replacement lacks FETTLE_MUTANT(name), so it could not be switched off`);
  return entries;
}

/** @returns {Substitution[]} all entries of defects/ */
function readSubstitutions() {
  const files = fs.readdirSync(DEFECTS).filter((name) => name.endsWith('.txt'));
  return files.map((name) => path.join(DEFECTS, name))
    .flatMap((file) => parse(fs.readFileSync(file, 'utf8'), path.relative('.', file)));
}

/**
 * @param {Substitution} entry
 * @returns {string[]} the names of the defects that it plants
 */
function defectsOf(entry) {
  return [...new Set([...entry.replacement.matchAll(/FETTLE_MUTANT\((\w+)\)/g)].map((match) => match[1]))];
}

/**
 * @param {Substitution} entry
 * @param {string} problem
 * @returns {string}
 */
function message(entry, problem) {
  const names = defectsOf(entry).join(', ') || 'FETTLE_WORD';
  return `${entry.place}: ${names}: ${problem}\n${entry.text.trimEnd().replace(/^/gm, '    ')}`;
}

/**
 * @param {string} code
 * @returns {RegExpExecArray[]} its tokens, without comments
 */
function tokensOf(code) {
  return [...code.matchAll(TOKEN)].filter(([token]) => !/^\/[/*]/.test(token));
}

/**
 * Every entry is matched against the unchanged source, so their order does not matter.
 * @param {string} source
 * @param {Substitution[]} entries those for this source
 * @returns {{code: string, errors: string[]}}
 */
function substitute(source, entries) {
  if (entries.length === 0) return { code: source, errors: [] };
  const tokens = tokensOf(source);
  const errors = [];
  const spans = [];
  for (const entry of entries) {
    const wanted = tokensOf(entry.text);
    const starts = [...tokens.keys()].filter((at) => wanted.every(([token], i) => tokens[at + i]?.[0] === token));
    if (starts.length === 1) {
      const last = tokens[starts[0] + wanted.length - 1];
      spans.push({ entry, begin: tokens[starts[0]].index, end: last.index + last[0].length });
    } else {
      errors.push(message(entry, `${entry.file} has this text ${starts.length} times; change the entry to match once`));
    }
  }
  let code = INCLUDE;
  let done = 0;
  for (const { entry, begin, end } of spans.sort((a, b) => a.begin - b.begin)) {
    if (begin < done) errors.push(message(entry, `this text overlaps another entry's in ${entry.file}; merge the two`));
    code += source.slice(done, begin) + entry.replacement.trimEnd();
    done = end;
  }
  return { code: code + source.slice(done), errors };
}

/**
 * Makes `copy` hold exactly these files. An unchanged one keeps its time, and is not compiled again.
 * @param {string} copy
 * @param {string[]} files
 * @param {Substitution[]} entries
 */
function writeCopy(copy, files, entries) {
  const errors = entries.filter((entry) => !files.includes(entry.file))
    .map((entry) => message(entry, `${entry.file} is not among the simulator's sources; move the entry`));
  const codes = new Map();
  for (const file of files) {
    const result = substitute(fs.readFileSync(file, 'utf8'), entries.filter((entry) => entry.file === file));
    errors.push(...result.errors);
    codes.set(path.join(copy, file), result.code);
  }
  if (errors.length > 0) throw new Error(errors.join('\n'));
  for (const [file, code] of codes) {
    if (fs.existsSync(file) && fs.readFileSync(file, 'utf8') === code) continue;
    fs.mkdirSync(path.dirname(file), { recursive: true });
    fs.writeFileSync(file, code);
  }
  for (const name of fs.readdirSync(copy, { recursive: true, encoding: 'utf8' })) {
    const file = path.join(copy, name);
    if (!codes.has(file) && fs.statSync(file).isFile()) fs.rmSync(file);
  }
}

if (require.main === module) {
  try {
    writeCopy(process.argv[2], process.argv.slice(3), readSubstitutions());
  } catch (error) {
    console.error(error.message);
    process.exitCode = 1;
  }
}

module.exports = { defectsOf, parse, readSubstitutions, substitute, writeCopy };
