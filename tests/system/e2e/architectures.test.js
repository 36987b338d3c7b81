// The check of the packages' libraries on each architecture. `objdump` is a stand-in that prints
// its file.
'use strict';

const assert = require('node:assert');
const { spawnSync } = require('node:child_process');
const fs = require('node:fs');
const os = require('node:os');
const path = require('node:path');
const { test } = require('node:test');

const CHECK = path.join(__dirname, '../../../package/check_libraries.sh');

test('a program may need the loader of x86-64 or of Arm, in the versions of old systems', (t) => {
  const folder = fs.mkdtempSync(path.join(os.tmpdir(), 'fettle-loader-'));
  t.after(() => fs.rmSync(folder, { recursive: true }));
  fs.writeFileSync(path.join(folder, 'objdump'), '#!/bin/sh\ncat "$2"\n', { mode: 0o755 });
  const complaint = (loader, version) => {
    const program = path.join(folder, 'program');
    fs.writeFileSync(program, `  NEEDED ${loader}\n  required from ${loader}:\n    0x06969197 0x00 02 ${version}\n`);
    return spawnSync(CHECK, [program], { encoding: 'utf8', env: { PATH: `${folder}:${process.env.PATH}` } }).stderr;
  };
  assert.strictEqual(complaint('ld-linux-x86-64.so.2', 'GLIBC_2.3'), '');
  assert.strictEqual(complaint('ld-linux-aarch64.so.1', 'GLIBC_2.17'), '');
  assert.match(complaint('ld-linux-aarch64.so.1', 'GLIBC_2.35'), /needs ld-linux-aarch64.so.1 GLIBC_2.35/);
});
