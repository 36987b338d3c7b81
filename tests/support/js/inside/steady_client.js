// The downtime benchmark's users as a service: streams of one second, and unstreamed requests beside them. They wait without
// limit, and never retry. Each step is a line of JSON in the file.
// Usage: node steady_client.js ENGINE HOST:PORT SECONDS_OF_A_TOKEN FILE
'use strict';

const { randomUUID } = require('node:crypto');
const fs = require('node:fs');
const { setTimeout: sleep } = require('node:timers/promises');
const { ENGINES } = require('../../../bench/downtime/engines.js');
const { Users } = require('../../../bench/downtime/users.js');

/** As the time of so many tokens. At an engine with one slot, Fettle's proof goes on only in these pauses. */
const PAUSE_TOKENS = 200;

const [engine, address, step, file] = process.argv.slice(2);
const [pauseMs, tokens] = [1000 * PAUSE_TOKENS * Number(step), Math.round(1 / Number(step))];
const users = new Users(ENGINES[engine], address);

/** @param {object} line */
const log = (line) => fs.appendFileSync(file, `${JSON.stringify(line)}\n`);

/** @param {import('../../../bench/downtime/users.js').Question} question */
async function ask(question) {
  const id = randomUUID();
  let events = 0;
  log({ id, step: 'sent' });
  const { result, why } = await users.ask({ ...question, onText: () => (events += 1) === 2 && log({ id, step: 'streams' }) });
  log({ id, step: 'ended', result, why });
}

async function main() {
  log({ step: 'started' });
  setInterval(() => ask({}), pauseMs);
  for (;; await sleep(pauseMs)) await ask({ stream: true, tokens });
}

process.on('SIGTERM', () => process.exit(0)); // a container's first process has no default for it
main();
