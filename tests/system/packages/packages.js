// The packages under test, and the tools of fetch_tools.sh. `./dev test --long --only package` sets
// both folders.
'use strict';

const assert = require('node:assert');
const fs = require('node:fs');
const path = require('node:path');

const { FETTLE_PACKAGE_DIR: folder, FETTLE_PACKAGE_TOOLS: TOOLS } = process.env;
assert.ok(folder && TOOLS, 'run ./dev test --long --only package');

/** The one package whose name ends so. */
function packageFile(ending) {
  const found = fs.readdirSync(folder).filter((name) => name.endsWith(ending));
  assert.strictEqual(found.length, 1, `*${ending} in ${folder}: ${found}`);
  return path.join(folder, found[0]);
}

function put(tree, file, text, mode = 0o644) {
  fs.mkdirSync(path.join(tree, path.dirname(file)), { recursive: true });
  fs.writeFileSync(path.join(tree, file), text, { mode });
}

const copy = (from, tree, file) => fs.cpSync(from, path.join(tree, file), { recursive: true, dereference: true });

module.exports = { TOOLS, packageFile, put, copy };
