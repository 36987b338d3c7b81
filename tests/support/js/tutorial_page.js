// Reads a tutorial's commands and their output from its page, and types them into a test host.
'use strict';

const assert = require('node:assert');
const fs = require('node:fs');
const path = require('node:path');
const { ROOT } = require('./scene.js');

const QUESTION = '[y/N] ';
const COMMAND_SECONDS = '420'; // a page's command may wait for ever

/** The code blocks of the page, or of its section with this heading, as [{language, text}]. */
function blocksOf(page, heading = '') {
  const whole = fs.readFileSync(path.join(ROOT, page), 'utf8');
  const part = heading ? whole.split(/^## /m).find((section) => section.startsWith(`${heading}\n`)) : whole;
  return [...part.matchAll(/^```(\w*)\n(.*?)^```$/gms)].map(([, language, text]) => ({ language, text }));
}

/**
 * Each command of a `console` block, with the lines shown as its output and the answer typed. `host`
 * is the name before the prompt, as in `gpu1$ `.
 */
const commandsIn = (block) =>
  block.split(/^(?=\w*\$ )/m).map((text) => {
    const [first, ...shown] = text.trimEnd().split('\n');
    const [, host, command] = /^(\w*)\$ (.*)/.exec(first);
    const answer = shown.find((line) => line.includes(QUESTION))?.split(QUESTION)[1];
    return { host, command, shown: shown.filter(Boolean), answer };
  });

/** The lines must come in this order. `…` stands for any text, and blanks may differ. */
function assertShows(output, shown) {
  let rest = output;
  for (const line of shown) {
    const literal = line.trim().replace(/[.*+?^${}()|[\]\\]/g, '\\$&');
    const found = new RegExp(literal.replace(/ +/g, ' +').replaceAll('…', '.*?')).exec(rest);
    assert.ok(found, `the page shows "${line}", but the output is:\n${output}`);
    rest = rest.slice(found.index + found[0].length);
  }
}

/** Types a command at a terminal, and `answer` once it asks. */
function type(host, command, answer = 'n') {
  const terminal = ['env', '-C', '/srv', 'NO_COLOR=1', 'TERM=dumb', 'SHELL=/bin/sh', 'script', '-qec'];
  const child = host.spawn('timeout', COMMAND_SECONDS, ...terminal, command, '/dev/null');
  let output = '';
  child.stdout.setEncoding('utf8').on('data', (text) => {
    output += text;
    if (output.endsWith(QUESTION)) child.stdin.write(`${answer}\n`);
  });
  return new Promise((resolve, reject) => {
    child.once('error', reject);
    child.once('close', (code) => resolve({ code, output }));
  });
}

/** Types one of `commandsIn`. It must succeed, and print what the page shows. Returns the output. */
async function follow(host, { command, shown, answer }) {
  const { code, output } = await type(host, command, answer);
  assert.strictEqual(code, 0, `${command}\n${output}`);
  assertShows(output, shown);
  return output;
}

module.exports = { blocksOf, commandsIn, follow, type };
