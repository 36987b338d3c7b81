// The benchmark `load`: what does a repair under full load lose and cost, and what does Fettle cost beside it and at
// rest? tests/bench/README.md has the method.
'use strict';

const { unavailable } = require('../engines/servers.js');
const { Scene } = require('../support/js/scene.js');
const { median, round } = require('./lib/figures.js');
const { readOptions } = require('./lib/options.js');
const { table } = require('./lib/tables.js');
const { backlog } = require('./load/backlog.js');
const { embeddings } = require('./load/embeddings.js');
const { BODIES, rescue } = require('./load/rescue.js');
const { output, rest } = require('./load/up.js');

/**
 * @typedef {{name: string, value: number, limit?: number}} Figure less is better
 * @typedef {{play: (scene: Scene, engine: string) => Promise<Figure[]>, needsEngine?: boolean}} Case
 */

/** @type {Record<string, Case>} */
const CASES = {
  kill: { play: (scene, engine) => backlog(scene, engine, 'kill'), needsEngine: true },
  freeze: { play: (scene, engine) => backlog(scene, engine, 'freeze'), needsEngine: true },
  restart: { play: (scene, engine) => backlog(scene, engine, 'restart'), needsEngine: true },
  rest: { play: rest, needsEngine: true },
  pictures: { play: (scene) => rescue(scene, BODIES.pictures) },
  prompts: { play: (scene) => rescue(scene, BODIES.prompts) },
  embeddings: { play: embeddings },
  output: { play: output },
};
const ENGINES = ['llamacpp', 'ollama'];
const USAGE = `usage: ./dev bench load [--only CASE,…] [--engines ENGINE,…] [--runs N] [--output text|json]
  --only CASE,…       ${Object.keys(CASES).join(', ')} (all)
  --engines ENGINE,…  ${ENGINES.join(', ')} (both), for the first four cases
  --runs N            runs of each case (1)
  --output json       the last line of stdout is one JSON object with all figures`;

/** @param {Record<string, string | undefined>} values */
function take({ engines = '', only = '' }) {
  const names = engines.split(',');
  for (const name of only.split(',').some((one) => CASES[one].needsEngine) ? names : []) {
    const problem = ENGINES.includes(name) ? unavailable(name) : `'${name}' is not an engine`;
    if (problem) throw new Error(`--engines: ${problem}`);
  }
  return { engines: names };
}

/** @param {string} name @param {string} engine empty: the case has none @param {number} runs */
async function measure(name, engine, runs) {
  const label = `${name} ${engine}`.trim();
  /** @type {Figure[][]} */
  const all = [];
  while (all.length < runs) {
    await Scene.play(async (/** @type {Scene} */ scene) => all.push(await CASES[name].play(scene, engine)));
    console.error(`${label}: ${all.at(-1)?.map((one) => `${one.name} ${round(one.value, 2)}`).join('; ')}`);
  }
  return all[0].map((figure, i) => {
    const values = all.map((run) => round(run[i].value, 2));
    return { label, name: figure.name, limit: figure.limit, values, median: round(median(values), 2), worst: Math.max(...values) };
  });
}

async function main() {
  const own = { engines: { type: 'string', default: ENGINES.join() } };
  const { cases, engines, runs, json } = /** @type {{cases: string[], engines: string[], runs: number, json: boolean}} */ (
    readOptions({ usage: USAGE, cases: CASES, own, take }));
  const rows = [];
  for (const name of cases) {
    for (const engine of CASES[name].needsEngine ? engines : ['']) rows.push(...await measure(name, engine, runs));
  }
  console.log(table(['case', 'figure', 'median', 'worst', 'limit'], rows.map((row) =>
    [row.label, row.name, row.median, row.worst, row.limit ?? ''].map(String))));
  const broken = rows.filter((row) => row.worst > (row.limit ?? Infinity)).map((row) => `${row.label}: ${row.name} is ${row.worst}`);
  for (const text of broken) console.log(`broken  ${text}`);
  if (json) console.log(JSON.stringify({ bench: 'load', settings: { runs }, rows, ok: broken.length === 0, broken }));
  if (broken.length > 0) process.exitCode = 1;
}

main().catch((error) => {
  console.error(error.stack);
  process.exit(1);
});
