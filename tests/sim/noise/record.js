// Records how the trial's model server answers when 1 to 96 clients ask it at once, far beyond what it
// can do: how long until the first word, until the whole answer, and how long /health and /metrics
// take meanwhile. The simulator's profile `noise` draws its times from the result:
//   node tests/sim/noise/record.js > tests/sim/noise/recorded.inc
'use strict';

const http = require('node:http');
const os = require('node:os');
const { setTimeout: sleep } = require('node:timers/promises');
const { Scene, freePort } = require('../../support/js/scene.js');

const AT_ONCE = [1, 2, 4, 8, 16, 32, 64, 96];
const SHARES = [0, 0.1, 0.25, 0.5, 0.75, 0.9, 0.95, 0.99, 1];
const LASTS_MS = 6000;
const BETWEEN_LOOKS_MS = 20;
const AFTER_REFUSAL_MS = 50;
const PROMPTS = ['#include <stdio.h>', 'def main():\n  return 1', 'SELECT a FROM b', 'body { top: 0 }'];

/** Asks once: {status, firstUs, wholeUs}. */
function ask(port, path, body) {
  return new Promise((resolve, reject) => {
    const began = process.hrtime.bigint();
    const since = () => Number((process.hrtime.bigint() - began) / 1000n);
    const asked = http.request({ port, path, agent: false, method: body ? 'POST' : 'GET' });
    asked.on('error', reject);
    asked.on('response', (answer) => {
      let firstUs;
      answer.on('data', () => (firstUs ??= since()));
      answer.on('end', () => resolve({ status: answer.statusCode, firstUs, wholeUs: since() }));
    });
    asked.end(body);
  });
}

async function askOn(port, end, seen) {
  for (let i = 0; Date.now() < end; i += 1) {
    const prompt = `${PROMPTS[i % PROMPTS.length]} ${i}`;
    const stream = i % 2 === 0;
    const answer = await ask(port, '/v1/completions', JSON.stringify({ prompt, stream }));
    if (answer.status === 200) {
      seen.whole.push(answer.wholeUs);
      if (stream) seen.first.push(answer.firstUs);
    } else {
      seen.refused += 1;
      await sleep(AFTER_REFUSAL_MS);
    }
  }
}

async function lookOn(port, end, path, times) {
  while (Date.now() < end) {
    times.push((await ask(port, path)).wholeUs);
    await sleep(BETWEEN_LOOKS_MS);
  }
}

function spread(times) {
  const sorted = times.sort((a, b) => a - b);
  return `{${SHARES.map((share) => sorted[Math.round(share * (sorted.length - 1))]).join(', ')}}`;
}

async function record(port, atOnce) {
  const seen = { first: [], whole: [], health: [], metrics: [], refused: 0 };
  const end = Date.now() + LASTS_MS;
  const clients = Array.from({ length: atOnce }, () => askOn(port, end, seen));
  const looks = ['health', 'metrics'].map((path) => lookOn(port, end, `/${path}`, seen[path]));
  await Promise.all([...clients, ...looks]);
  const perSecond = Math.round((seen.whole.length * 1000) / LASTS_MS);
  const times = ['first', 'whole', 'health', 'metrics'].map((one) => ` .${one} = ${spread(seen[one])}`);
  return `{.at_once = ${atOnce}, .per_second = ${perSecond}, .refused = ${seen.refused},\n${times.join(',\n')}},`;
}

Scene.play(async (scene) => {
  const port = await freePort();
  await scene.startModelServer('recorded', port);
  await record(port, 1); // it warms up
  const [cpu] = os.cpus();
  console.log(`// Made by tests/sim/noise/record.js on ${new Date().toISOString().slice(0, 10)}, with`);
  console.log(`// ${os.cpus().length} cores (${cpu.model.trim()}), Node.js ${process.version}.`);
  console.log(`// Microseconds at these shares of what was seen: ${SHARES.join(' ')}.`);
  for (const atOnce of AT_ONCE) console.log(await record(port, atOnce));
});
