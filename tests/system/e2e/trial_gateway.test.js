// The default trial on the built programs: what a user sees by `./dev run --once`.
'use strict';

const assert = require('node:assert');
const path = require('node:path');
const { test } = require('node:test');
const { runToEnd } = require('../../support/js/processes.js');
const { ROOT, BIN } = require('../../support/js/scene.js');

const STORY_MS = 300000;

test('./dev run --once: an answer outlives its server', { timeout: STORY_MS }, async () => {
  const args = [path.join(ROOT, 'tests/system/trial/trial.js'), '--once', '--output', 'json', '--bin', BIN];
  const said = await runToEnd(process.execPath, args, STORY_MS);
  const { why, healed, control, saved } = JSON.parse(said.trimEnd().split('\n').at(-1));
  assert.deepStrictEqual([why, control.whole, saved.whole, saved.equals_uncut], [[], false, true, true]);
  assert.ok(healed.equals_uncut);
  assert.match(healed.alert, /engine-/);
  assert.ok(saved.words_before_kill > 0 && saved.words > saved.words_before_kill);
});

test('./dev run ends by itself without a terminal, and tells its story in plain words', { timeout: STORY_MS }, async () => {
  const said = await runToEnd(process.execPath, [path.join(ROOT, 'tests/system/trial/trial.js'), '--bin', BIN], STORY_MS);
  assert.match(said, /Saved 1 request[^]*The demo passed\.\n$/);
  assert.doesNotMatch(said, /\b(ended|canary|diverted|verdict|proof|SIGSTOP)\b/);
});
