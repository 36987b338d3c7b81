// The tarball in a root that has only a shell and the libraries that every Debian has. Needs root.
'use strict';

const assert = require('node:assert');
const { spawnSync } = require('node:child_process');
const fs = require('node:fs');
const path = require('node:path');
const { test } = require('node:test');
const { runToEnd } = require('../../support/js/processes.js');
const { Scene } = require('../../support/js/scene.js');
const { packageFile, copy } = require('./packages.js');

const LONG = { timeout: 280000 };

/** Copies the host's libraries that `program` loads, without the private ones. @param {string} program @param {string} root */
async function addLibrariesOf(program, root) {
  for (const [, soname, file] of (await runToEnd('ldd', [program])).matchAll(/^\s*(?:(\S+) => )?(\/\S+)/gm)) {
    // The root has no ld.so.cache, so a library must be in a default folder. The loader itself keeps its path.
    if (!file.startsWith(root)) copy(file, root, soname ? path.join('/usr/lib', soname) : file);
  }
}

test('SHA256SUMS covers each package', LONG, async () => {
  const folder = path.dirname(packageFile('SHA256SUMS'));
  const said = await runToEnd('env', ['-C', folder, 'LC_ALL=C', 'sha256sum', '--check', 'SHA256SUMS']);
  const packages = fs.readdirSync(folder).filter((name) => name !== 'SHA256SUMS');
  assert.deepStrictEqual(said.trimEnd().split('\n').sort(), packages.map((name) => `${name}: OK`).sort());
});

test('the tarball names the packages that it lacks, and runs once it has them', LONG, () => Scene.play(async (scene) => {
  const root = path.join(scene.folder, 'root');
  for (const folder of ['opt', 'dev']) fs.mkdirSync(path.join(root, folder), { recursive: true });
  await runToEnd('tar', ['-C', `${root}/opt`, '--strip-components=1', '-xf', packageFile('.tar.gz')]);
  for (const program of ['/bin/bash', '/bin/readlink']) copy(program, root, program);
  for (const program of ['/bin/bash', '/usr/bin/apt-get']) await addLibrariesOf(program, root);
  fs.symlinkSync('/opt/bin/fettle', `${root}/bin/fettle`);
  // The loader finds the private libraries through /proc.
  fs.mkdirSync(`${root}/proc`);
  const fettle = (/** @type {string[]} */ ...args) =>
    spawnSync('unshare', ['--mount', `--mount-proc=${root}/proc`, 'chroot', root, '/bin/fettle', ...args], { encoding: 'utf8' });

  const refused = fettle('up', '--', 'true');
  assert.strictEqual(refused.status, 1, refused.stderr);
  assert.match(refused.stderr, /apt install libssl3 libcurl4 libnghttp2-14\n.*dnf install 'libssl\.so\.3\(\)\(64bit\)'/);

  await addLibrariesOf(`${root}/opt/sbin/fettled`, root);
  const { stdout, stderr } = fettle('--version');
  assert.match(stdout, /\d+\.\d+\.\d+/, stderr);
}));
