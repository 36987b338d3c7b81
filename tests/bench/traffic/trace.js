// Reads a trace of real requests: when each arrived, and how long its prompt and its output were.
'use strict';

const fs = require('node:fs');
const { randomOf } = require('../lib/figures.js');

const BYTES_MAX = 64 << 20; // a week of Azure's trace has a gigabyte; its beginning is enough
const TOKENS_MAX = 2_000_000;
const QUOTED_MAX = 60;
const DATE = /^(\d{4}-\d\d-\d\d)[ T](\d\d:\d\d:\d\d)(\.\d+)?(Z|[+-]\d\d:\d\d)?$/;

/**
 * @typedef {{at: number, prompt: number, output: number}} Arrival seconds since the first, and tokens
 * @typedef {{columns: string[], seconds: (value: unknown) => number}} Format time, prompt, output
 */

/** @type {(value: unknown) => number} NaN unless it is a plain number that is not negative */
const numberOf = (value) => (/^\d+(\.\d+)?(e[+-]?\d+)?$/i.test(String(value)) ? Number(value) : NaN);

/** @param {unknown} value */
function secondsOfDate(value) {
  const [, day, time, fraction = '0', zone = 'Z'] = DATE.exec(String(value)) ?? [];
  return Date.parse(`${day}T${time}${zone}`) / 1000 + Number(fraction);
}

/** @type {Format[]} */
const CSV_FORMATS = [
  { columns: ['seconds', 'prompt_tokens', 'output_tokens'], seconds: numberOf },
  { columns: ['TIMESTAMP', 'ContextTokens', 'GeneratedTokens'], seconds: secondsOfDate },
];
/** @type {Format} */
const MOONCAKE = { columns: ['timestamp', 'input_length', 'output_length'], seconds: (ms) => numberOf(ms) / 1000 };

/** @type {(value: unknown) => string} */
const quoted = (value) => JSON.stringify(String(value).slice(0, QUOTED_MAX));
/** @type {(line: string) => string[]} */
const cellsOf = (line) => line.split(',').map((cell) => cell.trim().replace(/^"(.*)"$/, '$1'));

/** @param {string} line @returns {Record<string, unknown>} */
function jsonRecord(line) {
  try {
    return { ...JSON.parse(line) };
  } catch {
    throw new Error(`${quoted(line)} is not JSON`);
  }
}

/**
 * @param {string} first line of the file
 * @returns {{format: Format, isHeader: boolean, recordOf: (line: string) => Record<string, unknown>}}
 */
function layoutOf(first) {
  if (first.startsWith('{')) return { format: MOONCAKE, isHeader: false, recordOf: jsonRecord };
  const names = cellsOf(first);
  const format = CSV_FORMATS.find(({ columns }) => columns.every((name) => names.includes(name)));
  if (!format) {
    const headers = CSV_FORMATS.map(({ columns }) => columns.join()).join(' or ');
    throw new Error(`expected the header ${headers}, or Mooncake's JSON lines; found ${quoted(first)}`);
  }
  const recordOf = (/** @type {string} */ line) => {
    const cells = cellsOf(line);
    if (cells.length !== names.length) throw new Error(`expected ${names.length} columns, found ${cells.length}`);
    return Object.fromEntries(names.map((name, i) => [name, cells[i]]));
  };
  return { format, isHeader: true, recordOf };
}

/** @type {(record: Record<string, unknown>, format: Format) => Arrival} */
function arrivalOf(record, { columns, seconds }) {
  const missing = columns.find((name) => record[name] === undefined);
  if (missing) throw new Error(`${missing} is missing`);
  const at = seconds(record[columns[0]]);
  if (!Number.isFinite(at)) throw new Error(`${columns[0]} is not a time: ${quoted(record[columns[0]])}`);
  const [prompt, output] = columns.slice(1).map((name) => {
    const tokens = numberOf(record[name]);
    if (Number.isInteger(tokens) && tokens <= TOKENS_MAX) return Math.max(1, tokens);
    throw new Error(`${name} must be a whole number from 0 to ${TOKENS_MAX}: ${quoted(record[name])}`);
  });
  return { at, prompt, output };
}

/**
 * Mooncake's clock ticks every 3 s. Where most requests share their time with the one before, each
 * gets a random moment within its tick.
 * @param {Arrival[]} arrivals
 */
function spreadWithinTicks(arrivals) {
  const gaps = arrivals.slice(1).map((one, i) => one.at - arrivals[i].at).filter((gap) => gap > 0);
  if (gaps.length === 0 || gaps.length * 2 >= arrivals.length) return arrivals;
  const tick = gaps.reduce((least, gap) => Math.min(least, gap));
  const random = randomOf(1);
  return arrivals.map((one) => ({ ...one, at: one.at + random() * tick })).sort((a, b) => a.at - b.at);
}

/**
 * @param {string} text
 * @param {string} name of the file, for errors
 * @returns {Arrival[]} at least two, in order
 * @throws {Error} that names the line
 */
function parseTrace(text, name) {
  /** @type {Arrival[]} */
  const arrivals = [];
  let layout;
  for (const [index, raw] of text.split('\n').entries()) {
    const line = raw.trim(); // also removes a BOM and a CR
    if (line === '') continue;
    try {
      if (!layout && (layout = layoutOf(line)).isHeader) continue;
      const arrival = arrivalOf(layout.recordOf(line), layout.format);
      if (arrival.at < (arrivals.at(-1)?.at ?? -Infinity)) throw new Error('time goes back; sort the file by time');
      arrivals.push(arrival);
    } catch (error) {
      throw new Error(`${name}:${index + 1}: ${/** @type {Error} */ (error).message}`, { cause: error });
    }
  }
  if (arrivals.length < 2) throw new Error(`${name}: a trace needs at least two requests`);
  return spreadWithinTicks(arrivals.map((one) => ({ ...one, at: one.at - arrivals[0].at })));
}

/** Reads the whole lines of the file's first 64 MiB. @param {string} file @returns {Arrival[]} */
function readTrace(file) {
  const buffer = Buffer.allocUnsafe(BYTES_MAX);
  let size = 0;
  try {
    const handle = fs.openSync(file, 'r');
    try {
      for (let got = 1; got > 0 && size < BYTES_MAX; size += got) got = fs.readSync(handle, buffer, size, BYTES_MAX - size, null);
    } finally {
      fs.closeSync(handle);
    }
  } catch (error) {
    throw new Error(`${file}: cannot be read (${/** @type {NodeJS.ErrnoException} */ (error).code})`, { cause: error });
  }
  return parseTrace(buffer.toString('utf8', 0, size < BYTES_MAX ? size : buffer.lastIndexOf('\n') + 1), file);
}

module.exports = { parseTrace, readTrace };
