// What install.sh has installed.
'use strict';

const assert = require('node:assert');
const { createRequire } = require('node:module');
const path = require('node:path');

const FOLDER = process.env.FETTLE_AGENTS_DIR;
assert.ok(FOLDER, 'run this test by tests/engines/agents/run.sh');

/** @type {(name: string) => any} */
const load = createRequire(path.join(FOLDER, 'package.json'));
/** @type {(file: string) => string} */
const installed = (file) => path.join(FOLDER, 'node_modules', file);

module.exports = { installed, load };
