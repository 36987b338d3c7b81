// The requests whose answers are cut: prose, lists, Chinese and code, by chat and by completions.
'use strict';

const { MODEL } = require('../servers.js');

/**
 * @typedef {object} Question
 * @property {string} topic
 * @property {'chat' | 'completions'} api
 * @property {any} body of a greedy stream
 */

const BUDGET = 24; // tokens
const SYSTEM = { role: 'system', content: 'Be brief.' };

// The model has 135 million parameters. It writes Chinese or code at once only if it is led there.
const CHAT = {
  prose: ['Tell a story about a fox.', 'Why is the sky blue?', 'What is the capital of France?',
    'Write a short poem about rain.', 'What is 12 times 12, and what is 100 minus 58?'],
  list: ['List five fruits, one on each line.', 'Give a numbered list of four planets.',
    'List the days of the week as bullet points.', 'Count from 1 to 20.', 'Name three colours in a numbered list.'],
  chinese: ['请用中文介绍北京。', '请用中文介绍上海。', '请用中文写一个故事。', '中国的首都是哪里？', '请用中文介绍中国的文化。'],
  code: ['Write a Python function that adds two numbers.', 'Write a Python function for the factorial.',
    'Write a JavaScript function that reverses a string.', 'Write hello world in C.', 'Write a Python class Point.'],
};
const COMPLETIONS = [['prose', 'Once upon a time'], ['list', 'Shopping list:\n1. Milk\n2.'],
  ['chinese', '北京是中国的首都，'], ['code', 'def fibonacci(n):\n    if n < 2:'], ['code', 'for (int i = 0; i < n; i++) {']];

/** @type {(topic: string, api: Question['api'], input: object) => Question} */
const question = (topic, api, input) =>
  ({ topic, api, body: { model: MODEL, ...input, temperature: 0, max_tokens: BUDGET, stream: true } });

/** @type {Question[]} Any five in a row have every topic, and both APIs. */
const QUESTIONS = COMPLETIONS.flatMap(([topicOfPrompt, prompt], index) => [
  ...Object.entries(CHAT).map(([topic, all]) =>
    question(topic, 'chat', { messages: [SYSTEM, { role: 'user', content: all[index] }] })),
  question(topicOfPrompt, 'completions', { prompt }),
]);

module.exports = { BUDGET, QUESTIONS };
