// A scripted model with which a real engine reasons, writes a text and calls a tool, through its own templates
// and parsers. What it writes depends only on its prompt. Each word is one token, so none may occur twice.
'use strict';

const fs = require('node:fs');
const path = require('node:path');
const { END, OTHER, RuleModel } = require('./rule_model.js');

/** @typedef {import('./rule_model.js').Rule} Rule */

const THOUGHT = 'First consider what somebody wants here, weigh several options and stay careful about details, ' +
  'then choose one simple way forward without delay';
const TEXT = 'The keeper climbs his narrow stairs before dawn, trims every wick, polishes cold glass until it shines, ' +
  'lifts an old lantern above our harbour while fishing boats return with heavy nets, gulls circle over their ' +
  'wooden decks or children run along wet sand below today.';
/** What it writes under a schema. */
const OBJECT = '{"colours": "crimson amber olive teal indigo ivory violet coral azure beige mauve ochre"}';
/** With this in the prompt it makes two calls in one turn. */
const TWICE = 'Twice!';
/** The argument of the first call, and of the second. */
const COMMANDS = ['echo apple river stone >> out.txt', 'echo pear river stone >> out.txt'];
/** The tools of opencode, Qwen Code, Codex CLI and Fettle's proof, each with its parameter. */
const TOOLS = { bash: 'command', run_shell_command: 'command', exec_command: 'cmd', get_weather: 'city' };
const BASH = { name: 'bash', description: 'Runs a command',
  parameters: { type: 'object', properties: { command: { type: 'string' } }, required: ['command'] } };

const [CALL, CALL_END, RESULT] = ['<tool_call>', '</tool_call>', '<tool_response>'];

/** @type {(text: string) => string[]} */
const words = (text) => text.match(/ ?[^ ]+/g) ?? [];
/** @type {(...tokens: string[]) => Rule[]} */
const chain = (...tokens) => tokens.slice(1).map((write, index) => ({ after: tokens[index], write }));

/** @returns {Rule[]} One word of the text is wrong if the prompt lacks the reasoning. */
function answerRules() {
  return [
    ...chain(OTHER, '<think>', ...words(`\n${THOUGHT}\n`), '</think>', '\n\n', ...words(TEXT), END),
    { after: ' along', unseen: [' somebody'], write: ' unreasoned' },
    ...chain(' unreasoned', ' sand'),
  ];
}

/** @returns {Rule[]} Only a grammar makes it begin an object, or write the key that Fettle's proof asks for. */
function objectRules() {
  const [open, key] = ['{"', 'colours'];
  const forced = [open, 'qz', '_vouched', '_days'];
  const [, colon, value] = OBJECT.match(/(": "\w+)(.*)/);
  return [
    ...[...chain('\n\n', open), ...chain('</think>', open), ...chain(OTHER, ...forced)].map((rule) => ({ ...rule, fallback: true })),
    ...forced.slice(0, -1).flatMap((token) => chain(token, key)),
    ...chain(forced.at(-1), colon),
    ...chain(key, colon, ...words(value), END),
  ];
}

/** @returns {Rule[]} It calls the tool that is offered, until the prompt has a result. */
function callRules() {
  const [first, second] = COMMANDS.map((command) => words(` "${command}"}}\n`));
  const offered = Object.entries(TOOLS).flatMap(([tool, parameter]) => {
    const name = `\n{"name": "${tool}", "arguments": `;
    return [
      { after: ' today.', seen: [`[${tool}]`], unseen: [RESULT], write: CALL },
      { after: CALL, seen: [`[${tool}]`], write: name },
      ...chain(name, `{"${parameter}":`, first[0]),
    ];
  });
  return [
    ...offered,
    ...chain(...first, CALL_END, END),
    { after: CALL_END, seen: [TWICE], unseen: [second[1]], write: '<0x0A>' },
    { after: OTHER, seen: [CALL_END], unseen: [RESULT], write: CALL },
    { after: second[0], seen: [CALL_END], write: second[1] },
    ...chain(...second.slice(1)),
  ];
}

/** @type {(kind: 'jinja' | 'gotmpl') => string} */
const template = (kind) => fs.readFileSync(path.join(__dirname, `template.${kind}`), 'utf8').trimEnd();

/** @type {(more?: Rule[]) => RuleModel} */
const scriptedModel = (more = []) => new RuleModel([...answerRules(), ...objectRules(), ...callRules(), ...more], template('jinja'));

module.exports = { BASH, CALL, CALL_END, TEXT, THOUGHT, TWICE, chain, scriptedModel, template };
