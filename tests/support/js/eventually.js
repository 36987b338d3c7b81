// For a state that announces no change: assert it again until it holds.
'use strict';

const { setTimeout: pause } = require('node:timers/promises');

const AGAIN_MS = 200;

/** The result of the first `check()` that does not throw; after `timeoutMs`, its last error. */
async function eventually(check, timeoutMs = 60000) {
  const end = performance.now() + timeoutMs;
  for (;;) {
    try {
      return await check();
    } catch (error) {
      if (performance.now() > end) throw error;
    }
    await pause(AGAIN_MS);
  }
}

module.exports = { eventually };
