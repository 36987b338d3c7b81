// Draws turns from a seed, as further rules for the scripted model. A real engine then streams them in its own dialect.
'use strict';

const { createHash } = require('node:crypto');
const { END } = require('./rule_model.js');
const { CALL, CALL_END, chain } = require('./script.js');

/**
 * @typedef {object} Turn
 * @property {string[]} parts in their order: reasoning, text, object, call
 * @property {string} prompt makes the model write it
 * @property {string} text
 * @property {string[]} commands one for each call
 * @property {import('./rule_model.js').Rule[]} rules
 */

const SHAPES = ['text', 'reasoning text', 'text call', 'reasoning text call call', 'reasoning call', 'call call', 'reasoning object'];
const BLANKS = [' ', ' ', ' ', '', '  ', '\n', '\n\n', '\t'];
const AWKWARD = ['', '', '', '"', '\\', '\\n', 'é', '灯台', '🐟', '\u2028', 'data: [DONE]', '"index":7', '}', '&'];
const MARKS = ['...', '!!!', '---', '***', '?!', '```', '…'];

/** @type {(seed: string) => (count: number) => number} The function draws a whole number below `count`. */
function dice(seed) {
  let drawn = 0;
  return (count) => createHash('sha256').update(`${seed} ${(drawn += 1)}`).digest().readUInt32BE() % count;
}

/** @type {(seed: string) => Turn[]} */
function drawTurns(seed) {
  const below = dice(seed);
  const pick = (/** @type {string[]} */ items) => items[below(items.length)];
  let serial = 100;
  const drawTokens = () => Array.from({ length: 2 + below(4) }, (_, index) =>
    `${index > 0 ? pick(BLANKS) : ''}w${pick(AWKWARD)}${(serial += 1)}`);

  return SHAPES.map((shape, number) => {
    const parts = shape.split(' ');
    const prompt = `Turn${number}!`;
    const [thought, text] = ['reasoning', 'text'].map((part) => (parts.includes(part) ? drawTokens() : []));
    if (text.length > 0) text.splice(1 + below(text.length), 0, MARKS[number]); // the gateway holds such a token back
    const commands = parts.filter((part) => part === 'call').map(drawTokens);
    /** @type {(after: string, tokens: string[], seen?: string[]) => Turn['rules']} */
    const branch = (after, tokens, seen = []) => [{ after, seen: [prompt, ...seen], write: tokens[0] }, ...chain(...tokens)];

    const rules = branch('<think>', [...thought, '</think>']);
    if (!parts.includes('object')) rules.push(...branch('\n\n', [...text, commands.length > 0 ? CALL : END]));
    commands.forEach((command, index) => {
      const tokens = command.map((token) => JSON.stringify(token).slice(1, -1));
      tokens[0] = ` "${tokens[0]}`;
      rules.push(...branch('{"command":', [...tokens, '"}}\n', CALL_END], index > 0 ? [CALL_END] : []));
      if (index > 0) rules.push({ after: CALL_END, seen: [prompt], unseen: [tokens[0]], write: '<0x0A>' });
    });
    return { parts, prompt, rules, text: text.join(''), commands: commands.map((command) => command.join('')) };
  });
}

module.exports = { dice, drawTurns };
