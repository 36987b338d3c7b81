// Fits a shape to a trace, and draws new traffic from a shape. shapes.json holds the fitted shapes.
//
// A shape is a set of quantile tables, all at the shares of `shares`. To draw from a table, take a
// uniform u in [0, 1), find the two shares around it, and interpolate between their values
// geometrically. One request takes three draws:
//   1. the time since the request before, from `gap_ms`;
//   2. its prompt, from `prompt_tokens`;
//   3. its output, from `output_tokens[floor(4 u)]`, with the u of its prompt. There is a table for each
//      quarter of the prompts, because in chat the length of the output depends on that of the prompt.
// Bursts come from the long tail of the gaps. For a lower rate, keep each request with some probability:
// bursts then keep their length.
//
// `node tests/bench/traffic/fit.js NAME FILE` fits the shape NAME of shapes.json anew.
'use strict';

const fs = require('node:fs');
const path = require('node:path');
const { round } = require('../lib/figures.js');
const { shares: SHARES, shapes: SHAPES } = require('./shapes.json');
const { readTrace } = require('./trace.js');

const QUARTERS = 4;
const GAP_MS_MIN = 0.1; // a geometric interpolation needs values above 0

/**
 * @typedef {import('./trace.js').Arrival} Arrival
 * @typedef {object} Shape
 * @property {number} requests_per_s of the trace
 * @property {number[]} gap_ms
 * @property {number[]} prompt_tokens
 * @property {number[][]} output_tokens
 */

/** @param {number[]} values */
function tableOf(values) {
  const sorted = [...values].sort((a, b) => a - b);
  return SHARES.map((share) => sorted[Math.round(share * (sorted.length - 1))]);
}

/** @param {Arrival[]} arrivals @returns {Shape} */
function fit(arrivals) {
  const gaps = arrivals.slice(1).map((one, i) => 1000 * (one.at - arrivals[i].at));
  const byPrompt = [...arrivals].sort((a, b) => a.prompt - b.prompt);
  const quarter = (/** @type {number} */ i) =>
    byPrompt.slice((i * byPrompt.length) / QUARTERS, ((i + 1) * byPrompt.length) / QUARTERS);
  return {
    requests_per_s: round(gaps.length / (arrivals[gaps.length].at - arrivals[0].at), 2),
    gap_ms: tableOf(gaps).map((gap) => Math.max(GAP_MS_MIN, round(gap))),
    prompt_tokens: tableOf(arrivals.map((one) => one.prompt)),
    output_tokens: Array.from({ length: QUARTERS }, (_, i) => tableOf(quarter(i).map((one) => one.output))),
  };
}

/** @param {number[]} table @param {number} u in [0, 1) */
function valueAt(table, u) {
  const i = SHARES.findIndex((share) => share > u);
  return table[i - 1] * (table[i] / table[i - 1]) ** ((u - SHARES[i - 1]) / (SHARES[i] - SHARES[i - 1]));
}

/** @type {(shape: Shape, seconds: number, random: () => number) => Arrival[]} */
function draw(shape, seconds, random) {
  const arrivals = [];
  for (let at = 0; at < seconds; at += valueAt(shape.gap_ms, random()) / 1000) {
    const u = random();
    const output = valueAt(shape.output_tokens[Math.floor(u * QUARTERS)], random());
    arrivals.push({ at, prompt: Math.round(valueAt(shape.prompt_tokens, u)), output: Math.round(output) });
  }
  return arrivals;
}

/** Writes JSON with each table on one line. @param {string} file @param {object} shapes */
function writeShapes(file, shapes) {
  const text = JSON.stringify(shapes, null, 2).replace(/\[[\d\s.,]+\]/g, (list) => `[${JSON.parse(list).join(', ')}]`);
  fs.writeFileSync(file, `${text}\n`);
}

if (require.main === module) {
  const [name, trace] = process.argv.slice(2);
  if (!trace || !Object.hasOwn(SHAPES, name)) {
    console.error(`usage: node fit.js ${Object.keys(SHAPES).join('|')} FILE`);
    process.exit(2);
  }
  const file = path.join(__dirname, 'shapes.json');
  const all = JSON.parse(fs.readFileSync(file, 'utf8'));
  Object.assign(all.shapes[name], fit(readTrace(trace)));
  writeShapes(file, all);
}

module.exports = { SHAPES, fit, draw, tableOf, valueAt, writeShapes };
