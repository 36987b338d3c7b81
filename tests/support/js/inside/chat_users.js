// Users of the trial's model server: streamed chats at a steady pace, until stdin ends. Once all are over
// it prints them as one line of JSON, [{at, ok, said}], with `at` in Unix milliseconds.
// Usage: node chat_users.js PORT EVERY_MS TIMEOUT_MS
'use strict';

const { once } = require('node:events');
const { EngineUsers } = require('../engine_users.js');
const { Bus } = require('../wait.js');

const [port, everyMs, timeoutMs] = process.argv.slice(2).map(Number);

const CHAT = {
  path: '/v1/chat/completions',
  body: { model: 'guesslang', messages: [{ role: 'user', content: 'int main' }], max_tokens: 5, stream: true },
  expected: /^(?![^]*"error")[^]*data: \[DONE\]/,
  timeoutMs,
};

async function main() {
  const bus = new Bus();
  const users = new EngineUsers(bus, port, CHAT, everyMs);
  const began = performance.now();
  // A timer that fires late catches up, so that a busy host gets as many requests as an idle one.
  const timer = setInterval(() => {
    while (users.requests.length * everyMs < performance.now() - began) users.send(CHAT);
  }, everyMs);
  await once(process.stdin.resume(), 'end');
  clearInterval(timer);
  await bus.until('every request is over', 2 * timeoutMs, () => users.waiting().length === 0);
  console.log(JSON.stringify(users.requests.map(({ at, ok, said }) => ({ at: performance.timeOrigin + at, ok, said }))));
}

main();
