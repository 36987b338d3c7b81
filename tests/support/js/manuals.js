// The files that are made from the programs' definitions of their command lines. As a program
// (./dev reference) this writes them; manuals.test.js compares them.
'use strict';

const { execFileSync } = require('node:child_process');
const fs = require('node:fs');
const path = require('node:path');
const { BIN, ROOT } = require('./scene.js');

const COMMANDS = 'docs/reference/commands.md';
const MARK = '<!-- made by ./dev reference: all that follows -->\n';

/** The beginning of the page of commands, which is edited in place. */
const head = () => fs.readFileSync(path.join(ROOT, COMMANDS), 'utf8').split(MARK)[0] + MARK;

const said = (program, ...args) =>
  execFileSync(path.join(BIN, program), args, { encoding: 'utf8', timeout: 30000 });

/** [[file, text]]. */
const manuals = () => Object.entries({
  [COMMANDS]:
    head() + said('fettle', '--manual', 'markdown') + said('fettled', '--manual', 'markdown'),
  'package/fettle.1': said('fettle', '--manual', 'man'),
  'package/fettled.8': said('fettled', '--manual', 'man'),
  'package/fettle.bash': said('fettle', 'completion', 'bash'),
}).map(([file, text]) => [path.join(ROOT, file), text]);

if (require.main === module) for (const [file, text] of manuals()) fs.writeFileSync(file, text);

module.exports = { manuals };
