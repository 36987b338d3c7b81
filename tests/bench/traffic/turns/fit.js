// `node tests/bench/traffic/turns/fit.js FILE` fits shape.json to a trace of agents' conversations. Its tables
// are quantiles, as in ../fit.js.
'use strict';

const fs = require('node:fs');
const path = require('node:path');
const { round } = require('../../lib/figures.js');
const { tableOf, writeShapes } = require('../fit.js');

const HEADER = 'conversation,pause_s,prompt_tokens,same_as_before,output_tokens,output';
const ROW = /^(\d+,){5}(rtc|rt|rc|tc|t|c)$/;
const BAND_TOKENS = 32000; // short conversations grow faster, so each such range of prompts has its table
const PAUSE_S_MIN = 0.5; // the trace has whole seconds

/** @param {string} text CSV, in the order of conversations and turns */
function fit(text) {
  const [header, ...lines] = text.trim().split(/\r?\n/);
  if (header !== HEADER) throw new Error(`expected the header ${HEADER}`);
  const turns = lines.map((line, i) => {
    if (!ROW.test(line)) throw new Error(`line ${i + 2}: expected five whole numbers, and letters of "rtc"`);
    const [conversation, pause, prompt, same, output] = line.split(',').map(Number);
    return { conversation, pause, prompt, same, output, kinds: line.split(',')[5] };
  });
  const firsts = turns.filter((one, i) => one.conversation !== turns[i - 1]?.conversation);
  const later = turns.flatMap((one, i) => (firsts.includes(one) ? [] : [{ ...one, before: turns[i - 1].prompt }]));
  const appended = later.filter((one) => one.same > one.before / 2);
  const grown = appended.filter((one) => one.prompt > one.before);
  const bandOf = (/** @type {{before: number}} */ one) => Math.floor(one.before / BAND_TOKENS);
  if (grown.length === 0) throw new Error('no turn extends the one before it');
  const shareOf = (/** @type {string} */ kinds) => round(turns.filter((one) => one.kinds === kinds).length / turns.length, 3);
  return {
    turns: tableOf(firsts.map((first) => turns.filter((one) => one.conversation === first.conversation).length)),
    first_prompt_tokens: tableOf(firsts.map((one) => one.prompt)),
    band_tokens: BAND_TOKENS,
    added_tokens: Array.from({ length: Math.max(...grown.map(bandOf)) + 1 }, (_, band) => {
      const within = grown.filter((one) => bandOf(one) === band);
      return tableOf((within.length > 0 ? within : grown).map((one) => one.prompt - one.before));
    }),
    output_tokens: tableOf(turns.map((one) => one.output)),
    pause_s: tableOf(later.map((one) => Math.max(PAUSE_S_MIN, one.pause))),
    rewritten_share: round(1 - appended.length / later.length, 3),
    kinds: Object.fromEntries([...new Set(turns.map((one) => one.kinds))].map((kinds) => [kinds, shareOf(kinds)])),
  };
}

try {
  const file = path.join(__dirname, 'shape.json');
  if (process.argv.length !== 3) throw new Error('usage: node fit.js FILE');
  writeShapes(file, { ...JSON.parse(fs.readFileSync(file, 'utf8')), ...fit(fs.readFileSync(process.argv[2], 'utf8')) });
} catch (error) {
  console.error(/** @type {Error} */ (error).message);
  process.exitCode = 2;
}
