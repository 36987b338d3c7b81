// Compares what a release recorded with what today's programs show. Additions pass.
'use strict';

const assert = require('node:assert');
const fs = require('node:fs');
const path = require('node:path');

/**
 * @param {string} release its folder
 * @param {string} name of the list
 * @param {string[]} today
 */
function assertListKept(release, name, today) {
  const recorded = fs.readFileSync(path.join(release, `${name}.txt`), 'utf8').trimEnd().split('\n');
  const offered = new Set(today);
  const gone = recorded.filter((line) => !offered.has(line));
  assert.ok(gone.length === 0, `gone from ${name}.txt:\n${gone.join('\n')}`);
}

/** The numbers, times and addresses in a text, in sorted order. */
const numbersIn = (text) => [...new Set(text.match(/\d+([.:]\d+)*/g))].sort();

/**
 * What `today` lacks of `recorded`, a line each. Objects may gain keys, and lists items anywhere.
 * A replay words each alert anew, so an alert in a timeline must keep only its numbers.
 * @param {any} recorded
 * @param {any} today
 * @returns {string[]}
 */
function lost(recorded, today, at = '') {
  if (Array.isArray(recorded) && Array.isArray(today)) {
    let next = 0;
    return recorded.flatMap((item, i) => {
      const losses = today.slice(next).map((one) => lost(item, one, `${at}[${i}]`));
      const found = losses.findIndex((lines) => lines.length === 0);
      next += found + 1;
      return losses.sort((a, b) => a.length - b.length)[0] ?? [`${at}[${i}] is gone`];
    });
  }
  if (recorded?.what === 'alert.queued' && typeof recorded.reason === 'string' && today?.what === recorded.what) {
    return lost({ ...recorded, reason: numbersIn(recorded.reason) }, { ...today, reason: numbersIn(today.reason) }, at);
  }
  if (recorded instanceof Object && today instanceof Object && Array.isArray(recorded) === Array.isArray(today)) {
    return Object.keys(recorded).flatMap((key) => lost(recorded[key], today[key], `${at}.${key}`));
  }
  return recorded === today ? [] : [`${at} was ${JSON.stringify(recorded)}, is ${JSON.stringify(today)}`];
}

module.exports = { assertListKept, lost };
