// One timer for all engines and clients of a process: a timer for each stream costs too much CPU.
'use strict';

const TICK_MS = 10;

/** @type {Set<(now: number) => void>} */
const listeners = new Set();

setInterval(() => {
  const now = performance.now();
  for (const listener of listeners) listener(now);
}, TICK_MS).unref();

/**
 * Calls `listener` at each tick, until the returned function is called.
 * @param {(now: number) => void} listener
 * @returns {() => void}
 */
function onTick(listener) {
  listeners.add(listener);
  return () => void listeners.delete(listener);
}

module.exports = { onTick };
