// Reads the threads of a process from /proc. A thread may end between the listing and the read.
'use strict';

const fs = require('node:fs');

/**
 * @param {number} pid
 * @param {string} file such as `status`
 * @returns {Map<string, string>} that file of each living thread, by the thread's ID
 */
function readThreads(pid, file) {
  const texts = new Map();
  for (const id of fs.readdirSync(`/proc/${pid}/task`)) {
    try {
      texts.set(id, fs.readFileSync(`/proc/${pid}/task/${id}/${file}`, 'utf8'));
    } catch (error) {
      const { code } = /** @type {{code?: string}} */ (error);
      const hasEnded = id !== String(pid) && (code === 'ENOENT' || code === 'ESRCH');
      if (!hasEnded) throw error;
    }
  }
  return texts;
}

/** @type {(pid: number) => number[]} */
const childrenOf = (pid) =>
  [...readThreads(pid, 'children').values()].flatMap((text) => text.split(' ').filter(Boolean).map(Number));

module.exports = { childrenOf, readThreads };
