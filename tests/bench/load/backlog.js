// 2,000 requests are open through the repair of a real engine. How many are lost, and how long does the backlog take?
'use strict';

const { Request } = require('../../support/js/client.js');
const { until } = require('../lib/until.js');
const { startUp } = require('./up.js');

const REQUESTS = 2000;
/** So many are at the engine when the fault comes. A healthy Ollama refuses all beyond 512. */
const BEFORE_FAULT = 300;
const TOKENS = 24;
const SLOTS_MAX = 4;
/** The engine alone gets so many, from so many clients. */
const [ALONE, ALONE_CLIENTS] = [400, 16];
const TIMEOUT_MS = 300000;

/** Every other one is a stream. Each new prompt would slow an engine down, since it searches all that it has cached.
 * @param {number} n */
const questionOf = (n) => ({ prompt: `question ${n % 8}`, body: { user: String(n) }, tokens: TOKENS, stream: n % 2 === 0, timeoutMs: TIMEOUT_MS });

/** The milliseconds that the engine needs for one request at its best pace. @param {Awaited<ReturnType<typeof startUp>>} up */
async function paceAlone({ ask, enginePort }) {
  let sent = 0;
  const began = performance.now();
  await Promise.all(Array.from({ length: ALONE_CLIENTS }, async () => {
    while (sent < ALONE) {
      const request = await ask(enginePort, questionOf(sent++)).done;
      if (!request.ok) throw new Error(`the engine alone failed a request: ${request.said}`);
    }
  }));
  return (performance.now() - began) / ALONE;
}

/** @type {(scene: import('./up.js').Scene, engine: string, fault: 'kill' | 'freeze' | 'restart') => Promise<import('./up.js').Figure[]>} */
async function backlog(scene, engine, fault) {
  const up = await startUp(scene, engine);
  const paceBefore = await paceAlone(up);
  const old = up.enginePid();
  /** @type {Request[]} */
  const requests = [];
  const sendUpTo = async (/** @type {number} */ count) => {
    while (requests.length < count) {
      requests.push(up.ask(up.port, questionOf(requests.length)));
      if (requests.length % 20 === 0) await scene.bus.pass(10);
    }
  };
  const open = () => requests.filter((one) => !one.ended).length;
  await sendUpTo(BEFORE_FAULT);
  if (fault === 'restart') {
    up.user.start(['restart']);
    await until(scene.bus, 'the engine has ended', async () => !(await new Request(scene.bus, { port: up.enginePort, get: '/v1/models' }).done).status, TIMEOUT_MS);
  } else {
    process.kill(old, fault === 'kill' ? 'SIGKILL' : 'SIGSTOP');
  }
  const faultAt = performance.now();
  await sendUpTo(requests.length + REQUESTS - open());
  await sendUpTo(requests.length + REQUESTS - open()); // in the place of those that were just ending
  await until(scene.bus, 'the engine starts again', () => ![0, old].includes(up.enginePid()), TIMEOUT_MS);
  const waiting = requests.filter((one) => !one.ended);
  await Promise.all(requests.map((one) => one.done));
  // The tiny model cannot read its own words, so the gateway rightly continues none of its streams.
  const cut = requests.filter((one) => !one.ok && one.text !== '' && one.body.includes('"code":"unproven"'));
  const lost = requests.filter((one) => !one.ok && !cut.includes(one));
  if (lost.length > 0) console.error(lost.slice(0, 3).map((one) => one.said).join('\n'));
  const ends = waiting.map((one) => Number(one.end));
  const pace = (paceBefore + await paceAlone(up)) / 2;
  return [
    { name: 'lost requests', value: lost.length, limit: 0 },
    { name: 'cut streams that the model cannot continue', value: cut.length, limit: SLOTS_MAX },
    { name: 'seconds to the first response', value: (Math.min(...ends) - faultAt) / 1000 },
    { name: "backlog's time, by the engine's own", value: (Math.max(...ends) - Math.min(...ends)) / (waiting.length * pace), limit: 1.2 },
  ];
}

module.exports = { backlog };
