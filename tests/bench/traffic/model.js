// The emulated model. Its text is a function of the prompt, so a client can check every token.
'use strict';

const { randomOf } = require('../lib/figures.js');

const MODEL = 'bench-model';
const CONTEXT_TOKENS = 131072;
const BYTES_PER_TOKEN = 4;
const SEED_BYTES = 64;
const RECALL_BYTES = 24;
const UNFIT = 'unfit'; // a prompt that begins so gets 500 at every server
const WORDS = (
  'the of river stone light under morning garden seven quiet walks between paper window long after ' +
  'green house music cold bread winter bridge small over town hills fish road snow old two'
).split(' ');

/** @type {(prompt: string) => number} */
const tokensIn = (prompt) => Math.max(1, Math.ceil(prompt.length / BYTES_PER_TOKEN));

/** @type {(id: number, tokens: number, unfit: boolean) => string} */
const promptOf = (id, tokens, unfit) =>
  `${unfit ? UNFIT : 'question'} ${id} `.padEnd(tokens * BYTES_PER_TOKEN - 1, 'lorem ipsum ') + '?';

/**
 * Where the prompt's end occurs earlier in it, the model repeats what followed there, as a trained one
 * does. So it passes Fettle's depth check, whose cost is then part of the measurement.
 * @param {string} prompt
 * @returns {() => string} the next token at each call
 */
function writerOf(prompt) {
  const random = randomOf([...prompt.slice(0, SEED_BYTES)].reduce((sum, one) => Math.imul(sum, 31) + one.charCodeAt(0), 7));
  const word = () => WORDS[Math.floor(random() * WORDS.length)];
  const after = prompt.indexOf(prompt.slice(-RECALL_BYTES)) + RECALL_BYTES;
  const recalled = prompt.slice(after, after + RECALL_BYTES).match(/ ?\S+/g) ?? [];
  return () => recalled.shift() ?? ` ${word()}${word()}`;
}

/** @type {(prompt: string, tokens: number) => string} */
const textOf = (prompt, tokens) => Array.from({ length: tokens }, writerOf(prompt)).join('');

module.exports = { MODEL, CONTEXT_TOKENS, UNFIT, tokensIn, promptOf, writerOf, textOf };
