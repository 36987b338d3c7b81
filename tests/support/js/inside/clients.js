// Clients of a service: a steady stream of requests, and answers that take about 20 s each. At
// SIGTERM no new request begins; once all are over it prints what became of them, as JSON.
// Usage: node clients.js PORT
'use strict';

const [port] = process.argv.slice(2);
const { Bus } = require('../wait.js');
const { Load } = require('../load.js');
const { request } = require('../http.js');

const STREAM_EVERY_MS = 1000;
const STREAM_MS = 60000;
const FINISH_MS = 60000;

const streams = { asked: 0, whole: 0, broken: [], longest_ms: 0 };

async function stream() {
  streams.asked += 1;
  const began = performance.now();
  try {
    const answer = await request({
      port: Number(port),
      method: 'POST',
      path: '/v1/completions',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({ model: 'guesslang', prompt: 'int main', max_tokens: 5, stream: true }),
      timeoutMs: STREAM_MS,
    });
    if (!answer.body.endsWith('data: [DONE]\n\n')) throw new Error(`cut: ${answer.status}`);
    streams.whole += 1;
    streams.longest_ms = Math.max(streams.longest_ms, performance.now() - began);
  } catch (error) {
    streams.broken.push(error.message);
  }
}

async function main() {
  const bus = new Bus();
  const load = new Load(bus, Number(port));
  load.start();
  const timer = setInterval(stream, STREAM_EVERY_MS);
  await new Promise((resolve) => process.once('SIGTERM', resolve));
  clearInterval(timer);
  load.stop();
  await bus.until('every request is over', FINISH_MS, () => load.inFlight === 0);
  while (streams.whole + streams.broken.length < streams.asked) {
    await new Promise((resolve) => setTimeout(resolve, 100));
  }
  const failed = load.failed(0).map((one) => `${one.server}: ${one.said}`);
  console.log(JSON.stringify({ sent: load.sent, skipped: load.skipped, failed, streams }));
  process.exit(0);
}

main();
