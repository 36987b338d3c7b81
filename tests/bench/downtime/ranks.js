// The link between the two ranks of the emulated vLLM. As their operators report it, they meet once, at their start, and
// each step needs both. If one is gone, the other lives on behind a good /health, and takes no new partner.
'use strict';

const { once } = require('node:events');
const net = require('node:net');
const { setTimeout: sleep } = require('node:timers/promises');

const PORT = 29501;
const RETRY_MS = 500;
/** A worker that has not finished a step after this time holds the head up. */
const STEP_MS = 400;

/**
 * Returns once the worker has loaded its weights.
 * @param {number} load the seconds that the worker takes for that
 * @param {(waits: boolean) => void} onWait
 * @returns {Promise<() => void>} asks the worker for a step
 */
async function meetWorker(load, onWait) {
  const meeting = net.createServer().listen(PORT);
  const [link] = await once(meeting, 'connection');
  meeting.close();
  link.on('error', () => {}).write(`${load}`);
  await new Promise((resolve) => link.once('data', resolve));
  /** @type {NodeJS.Timeout | undefined} */
  let open;
  link.on('data', () => {
    clearTimeout(open);
    open = undefined;
    onWait(false);
  });
  return () => {
    if (open) return;
    open = setTimeout(onWait, STEP_MS, true);
    link.write('.');
  };
}

/**
 * @param {string} host the head's
 * @param {(seconds: number) => Promise<void>} load
 * @param {() => boolean} step false: it never ends
 */
async function meetHead(host, load, step) {
  for (;; await sleep(RETRY_MS)) {
    const link = net.connect(PORT, host);
    const seconds = await once(link, 'data').catch(() => null);
    if (seconds === null) continue;
    link.on('error', () => {});
    await load(Number(seconds));
    link.on('data', () => step() && link.write('.')).write('.');
    return;
  }
}

module.exports = { meetHead, meetWorker };
