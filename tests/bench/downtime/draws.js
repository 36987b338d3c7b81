// What chance decides in a run. It follows from the seed, and is the same for every guard.
'use strict';

const { createHash } = require('node:crypto');
const { round } = require('../lib/figures.js');
const { CASES } = require('./cases.js');

/** In seconds. A guard that reads the engine's counters hardly ever catches the shortest response. */
const [RESPONSE_MIN, RESPONSE_MAX] = [0.02, 2];
const SHORTEST_EVERY = 3; // runs
/** For each token, llama.cpp 0.7.0 makes a step, and then wakes other threads three times with a lock held. */
const PLACES = 4;
const TOKENS_MIN = 12;

/** @typedef {import('./cases.js').Cell} Cell */

/** From 0 to 1. @type {(...words: unknown[]) => number} */
const chanceOf = (...words) => createHash('sha256').update(words.join()).digest().readUInt32BE() / 2 ** 32;

/**
 * Each of the runs has its fault in another part of the guard's interval. Twelve have each place of a hang with the shortest responses.
 * @param {Pick<Cell, 'seed' | 'case' | 'engine' | 'start'>} cell
 * @param {number} index of the run, from 0
 * @param {number} runs
 * @returns {Pick<Cell, 'phase' | 'wakeup' | 'response'>}
 */
function draw(cell, index, runs) {
  const chance = (/** @type {unknown[]} */ ...what) => chanceOf(cell.seed, cell.case, cell.engine, cell.start, ...what);
  const { machine, baseline, hangs } = CASES[cell.case];
  const drawn = RESPONSE_MIN * (RESPONSE_MAX / RESPONSE_MIN) ** (index % SHORTEST_EVERY === 0 ? 0 : chance('response', index));
  return {
    phase: round((index + chance('phase', index)) / runs, 3),
    wakeup: hangs ? (index + Math.floor(PLACES * chance('wakeup'))) % PLACES : 0,
    response: round(machine.isSlow || baseline ? TOKENS_MIN * machine.step : drawn, 3),
  };
}

/** A short response is that of a quicker machine, and a long one has more tokens. @type {(cell: Cell) => import('./cases.js').Machine & {tokens: number}} */
function machineOf(cell) {
  const { machine } = CASES[cell.case];
  const tokens = Math.max(TOKENS_MIN, Math.round(cell.response / machine.step));
  const speed = Math.max(1, (TOKENS_MIN * machine.step) / cell.response);
  return { ...machine, tokens, step: machine.step / speed, prefill: machine.prefill * speed };
}

module.exports = { TOKENS_MIN, draw, machineOf };
