// A root folder with glibc 2.34, the libraries that the .rpm declares, what those need, and nothing else.
'use strict';

const assert = require('node:assert');
const fs = require('node:fs');
const os = require('node:os');
const path = require('node:path');
const { runToEnd } = require('../../support/js/processes.js');
const { TOOLS, packageFile, put, copy } = require('./packages.js');

const GLIBC = path.join(TOOLS, `base/${os.machine()}-conda-linux-gnu/sysroot/lib64`);
/** Each library comes from the first folder that has it. */
const SOURCES = [GLIBC, path.join(TOOLS, 'base/lib'), path.join(TOOLS, 'libraries/lib'),
  `/usr/lib/${os.machine()}-linux-gnu`];

async function addLibraries(root) {
  const requires = await runToEnd('rpm', ['--query', '--package', '--requires', packageFile('.rpm')]);
  const sonames = new Set(requires.match(/^lib[^(]+(?=\()/gm));
  for (const soname of sonames) {
    const file = SOURCES.map((folder) => path.join(folder, soname)).find(fs.existsSync);
    assert.ok(file, `${soname} is in none of ${SOURCES}`);
    copy(file, root, `lib64/${soname}`);
    const headers = await runToEnd('objdump', ['-p', file]);
    for (const [, needed] of headers.matchAll(/NEEDED +(\S+)/g)) sonames.add(needed);
  }
}

/**
 * Makes the root in `folder`. `folder`/bin gets a `fettle` and a `fettled` that run those of `prefix`
 * in the root, where they see `shared` too. The root has no shell for the tarball's launcher.
 */
async function makeOldRoot(folder, prefix, shared) {
  const root = path.join(folder, 'root');
  await addLibraries(root);
  fs.symlinkSync('lib64', path.join(root, 'lib')); // where programs for Arm name their loader
  for (const name of ['proc', 'dev', shared]) fs.mkdirSync(path.join(root, name), { recursive: true });
  put(root, 'etc/passwd', 'root:x:0:0::/:/nonexistent\n');
  put(root, 'etc/nsswitch.conf', 'hosts: files dns\n');
  for (const program of ['libexec/fettle', 'sbin/fettled', 'sbin/fettle-gateway']) {
    put(folder, `bin/${path.basename(program)}`, `#!/bin/sh
exec unshare --mount sh -ec 'for one in /proc /dev ${shared}; do mount --rbind $one ${root}$one; done
  exec chroot ${root} ${prefix}/${program} "$@"' ${program} "$@"
`, 0o755);
  }
  return root;
}

module.exports = { makeOldRoot };
