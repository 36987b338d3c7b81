// Waits until a program that a benchmark started is ready.
'use strict';

const { READY_MS } = require('../../support/js/scene.js');

const POLL_MS = 200;

/**
 * An error of `holds` means "not yet". A failure on the bus ends the wait.
 * @param {import('../../support/js/wait.js').Bus} bus
 * @param {string} what
 * @param {() => unknown} holds
 */
async function until(bus, what, holds, timeoutMs = READY_MS) {
  let why = '';
  for (const end = performance.now() + timeoutMs; performance.now() < end; await bus.pass(POLL_MS)) {
    try {
      if (await holds()) return;
    } catch (error) {
      why = ` (${error})`;
    }
  }
  throw new Error(`not within ${timeoutMs / 1000} s: ${what}${why}`);
}

module.exports = { until };
