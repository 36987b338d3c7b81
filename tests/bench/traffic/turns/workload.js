// The conversations of one run of a case, and the time of its fault. All follow from the seed.
'use strict';

const { sum } = require('../count.js');
const { SHAPES, valueAt } = require('../fit.js');
const { randomFor } = require('../workload.js');
const SHAPE = require('./shape.json');

const MAX = { pauseS: 20, output: 2000, prompt: 128000 };
const JOINING_SHARE = 0.75; // of the warm-up; the rest is for the last prompts
const FAULT_AFTER_S = { least: 5, phase: 15 };
// The trace does not record the following, so they are assumptions.
const INSTRUCTIONS_TOKENS = 14000;
const TWO_CALLS_SHARE = 0.15;
const SAME_TASK_SHARE = 1 / 3;
const WEIGHTS = { r: 4, t: 2, c: 4 };
const CHAT = { turns: 6, instructions: 200, question: 100, pauseS: 20 };

/**
 * @typedef {object} Turn
 * @property {number} pause seconds after it
 * @property {number} prompt tokens
 * @property {number[]} output the tokens of its reasoning, its text, and each call
 * @property {boolean} rewritten the end of the instructions has changed, so no cache has the messages
 *
 * @typedef {object} Plan of a conversation
 * @property {string} id
 * @property {string} task conversations with the same one have the same first message
 * @property {number} instructions tokens
 * @property {boolean} tools
 * @property {Turn[]} turns
 * @property {number} past turns that it had before the run
 *
 * @typedef {{model: string, joinsAt: number, plans: Plan[]}} Client
 * @typedef {{clients: Client[], warmUp: number, seconds: number, faultAt: number | null, backAt: number | null, target: number}} Workload
 */

/** @param {() => number} random */
function outputOf(random) {
  const tokens = Math.min(MAX.output, valueAt(SHAPE.output_tokens, random()));
  let left = random();
  const [kinds] = Object.entries(SHAPE.kinds).find(([, share]) => (left -= share) < 0) ?? ['t'];
  const weights = Object.entries(WEIGHTS).map(([kind, weight]) => (kinds.includes(kind) ? weight : 0));
  const [reasoning, text, call] = weights.map((weight) => (tokens * weight) / sum(weights, Number));
  const calls = random() < TWO_CALLS_SHARE ? [call / 2, call / 2] : [call];
  return [reasoning, text, ...calls.filter(Boolean)].map(Math.round);
}

/** @type {(id: string, random: () => number) => Plan} */
function agentPlan(id, random) {
  const drawn = (/** @type {number[]} */ table) => Math.round(valueAt(table, random()));
  const addedTo = (/** @type {number} */ prompt) => drawn(SHAPE.added_tokens[Math.min(Math.floor(prompt / SHAPE.band_tokens), SHAPE.added_tokens.length - 1)]);
  const [count, turns] = [drawn(SHAPE.turns), /** @type {Turn[]} */ ([])];
  for (let prompt = drawn(SHAPE.first_prompt_tokens); turns.length < count && prompt <= MAX.prompt; prompt += addedTo(prompt)) {
    const pause = Math.min(MAX.pauseS, valueAt(SHAPE.pause_s, random()));
    turns.push({ pause, prompt, output: outputOf(random), rewritten: random() < SHAPE.rewritten_share });
  }
  return { id, task: random() < SAME_TASK_SHARE ? 'common' : id, instructions: INSTRUCTIONS_TOKENS, tools: true, turns, past: 0 };
}

/** @type {(id: string, random: () => number) => Plan} */
function chatPlan(id, random) {
  let prompt = CHAT.instructions + CHAT.question;
  const turns = Array.from({ length: CHAT.turns }, () => {
    const tables = SHAPES.chat.output_tokens;
    const text = Math.round(valueAt(tables[Math.floor(random() * tables.length)], random()));
    const turn = { pause: random() * CHAT.pauseS, prompt, output: [0, text], rewritten: false };
    prompt += text + CHAT.question;
    return turn;
  });
  return { id, task: id, instructions: CHAT.instructions, tools: false, turns, past: 0 };
}

/**
 * @param {import('./cases.js').Case} theCase
 * @param {{seed: number, scale?: number}} options `scale` multiplies the case's times
 * @returns {Workload}
 */
function conversationsOf(theCase, { seed, scale = 1 }) {
  const random = randomFor(seed, theCase.name);
  const [warmUp, seconds] = [scale * theCase.warmUp, scale * (theCase.warmUp + theCase.seconds)];
  const faultAt = theCase.fault ? warmUp + scale * (FAULT_AFTER_S.least + random() * FAULT_AFTER_S.phase) : null;
  const backAt = faultAt !== null && theCase.away ? faultAt + scale * theCase.away : null;
  const planOf = () => (theCase.engine === 'ollama' ? chatPlan : agentPlan)(random().toString(36).slice(2), random);
  const clients = Object.entries(theCase.clients).flatMap(([model, count]) => Array.from({ length: count }, (_, i) => {
    const plans = [planOf()];
    plans[0].past = Math.floor(random() * plans[0].turns.length);
    // The pauses alone outlast the run.
    while (sum(plans.slice(1).flatMap((plan) => plan.turns), (turn) => turn.pause) < seconds) plans.push(planOf());
    // A short run has fewer clients, not a burst of cold prompts.
    return { model, joinsAt: (JOINING_SHARE * theCase.warmUp * (i + random())) / count, plans };
  }));
  return { clients, warmUp, seconds, faultAt, backAt, target: Math.floor(random() * theCase.speeds.length) };
}

module.exports = { conversationsOf };
