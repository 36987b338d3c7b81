// Judges an answer that was cut and continued: its seam, its form, its budget of tokens and its usage.
//
// A right answer may differ from the uncut one. The engine splits the text before the cut into tokens anew, and
// rounding can decide between two tokens that are almost equally likely. So the judge of a different answer
// is the model itself: the text after the seam must begin as the model continues the text before it.
'use strict';

const assert = require('node:assert');
const { BUDGET } = require('./questions.js');
const { textOf } = require('./sdks.js');

/** @typedef {import('./engines.js').Sequel} Sequel */
/** @typedef {(text: string, tokens: number) => Promise<Sequel>} Model what it writes after a part of this answer */
/** @typedef {{text: string, finish: string, events: number, usage?: any}} Answer `events`: those with text */

const SEQUEL_TOKENS = 6;
const TIE = 0.05; // in log probability; Ollama's results for one prompt differ by 0.01
const BROKEN = /\uFFFD/g; // an engine's text for a token that is a part of a character

/**
 * Checks that the chunks are those of one response.
 * @param {any[]} chunks
 * @returns {Answer}
 */
function answerOf(chunks) {
  const finishes = chunks.filter((chunk) => chunk.choices[0]?.finish_reason);
  const usages = chunks.filter((chunk) => chunk.usage);
  assert.strictEqual(new Set(chunks.map((chunk) => chunk.id)).size, 1, 'it has not exactly one id');
  assert.strictEqual(finishes.length, 1, 'it has not exactly one finish reason');
  assert.ok(!chunks.slice(chunks.indexOf(finishes[0]) + 1).some(textOf), 'text follows the finish reason');
  const finish = finishes[0].choices[0].finish_reason;
  assert.match(finish, /^(stop|length)$/);
  return { text: chunks.map(textOf).join(''), finish, events: chunks.filter(textOf).length, usage: usages.at(-1)?.usage };
}

/** @type {(tokens: Sequel['tokens'], offset: number) => boolean} Whether the character there came of a tie. */
function isTieAt(tokens, offset) {
  let end = 0;
  let tie = false;
  for (const { text, lead } of tokens) {
    const { length } = text.replace(BROKEN, '');
    end += length;
    tie ||= lead < TIE;
    if (end > offset) break;
    if (length > 0) tie = false;
  }
  return tie;
}

/** @type {(rest: string, finish: string, sequel: Sequel) => boolean} */
function follows(rest, finish, sequel) {
  const [got, expected] = [rest, sequel.text].map((text) => text.replace(BROKEN, ''));
  if (expected === '') return got === '';
  if (got.startsWith(expected) || (finish === 'length' && expected.startsWith(got))) return true;
  return isTieAt(sequel.tokens, expected.split('').findIndex((unit, index) => unit !== got[index]));
}

/**
 * Throws if text is twice or missing at the seam. The gateway may continue from before trailing whitespace.
 * @param {string} before
 * @param {Answer} answer
 * @param {Model} model
 */
async function checkSeam(before, { text, finish }, model) {
  assert.ok(text.startsWith(before), 'it does not begin with the text before the cut');
  const expected = [];
  for (const base of new Set([before, before.trimEnd()])) {
    const sequel = await model(base, SEQUEL_TOKENS);
    if (follows(text.slice(base.length), finish, sequel)) return;
    expected.push(base + sequel.text);
  }
  assert.fail(`wrong seam: the model writes ${JSON.stringify(expected)}`);
}

/**
 * By how many tokens the gateway's count may be wrong. A character of three bytes can take three tokens, for which
 * llama.cpp and Ollama send one event.
 * @type {(before: string) => number}
 */
const slackOf = (before) => 1 + Buffer.byteLength(before) - before.length;

/**
 * @param {{before: string, answer: Answer, uncut: Answer, model: Model}} cut
 * @returns {Promise<number>} the tokens of the answer
 */
async function checkBudget({ before, answer, uncut, model }) {
  if (answer.text === uncut.text) return uncut.usage.completion_tokens;
  const tokens = (await model(answer.text.replace(BROKEN, ''), 1)).promptTokens - uncut.usage.prompt_tokens;
  assert.ok(tokens <= BUDGET + slackOf(before), `it has ${tokens} tokens, and may have ${BUDGET}`);
  const unfinished = 2; // tokens of a last character that is not whole
  assert.ok(answer.finish === 'stop' || tokens >= BUDGET - slackOf(before) - unfinished, `it ends after ${tokens} tokens`);
  return tokens;
}

/**
 * @param {{before: string, answer: Answer, uncut: Answer, engineFinished: boolean}} cut
 * @param {number} tokens
 */
function checkUsage({ before, answer: { usage }, uncut, engineFinished }, tokens) {
  const said = `its usage is ${JSON.stringify(usage)} for ${uncut.usage.prompt_tokens} + ${tokens} tokens`;
  const slack = slackOf(before) + 2;
  assert.ok(usage?.prompt_tokens > 0 && usage.total_tokens === usage.prompt_tokens + usage.completion_tokens, said);
  assert.ok(Math.abs(usage.completion_tokens - tokens) <= slack, said);
  // If only the closing events were missing, no engine has counted the prompt.
  assert.ok(!engineFinished || Math.abs(usage.prompt_tokens - uncut.usage.prompt_tokens) <= slack, said);
}

/**
 * Throws unless the answer is whole.
 * @param {{before: string, answer: Answer, uncut: Answer, model: Model, engineFinished: boolean, wantsUsage: boolean}} cut
 * @returns {Promise<{equal: boolean, excess: number}>} `excess`: tokens beyond the budget
 */
async function judge(cut) {
  const { before, answer, uncut, model } = cut;
  const equal = answer.text === uncut.text && answer.text.startsWith(before);
  if (!equal) await checkSeam(before, answer, model);
  const tokens = await checkBudget(cut);
  if (cut.wantsUsage || answer.usage) checkUsage(cut, tokens); // llama.cpp's completions always have one
  return { equal, excess: Math.max(0, tokens - BUDGET) };
}

module.exports = { answerOf, checkSeam, judge };
