// Users of several HAProxies. Each line on stdin is answered with a line of JSON, {answered, lost},
// once each HAProxy has got some more requests. Ends with stdin.
// Usage: node steady_users.js URL...
'use strict';

const http = require('node:http');
const readline = require('node:readline');
const { setTimeout: pause } = require('node:timers/promises');

const PAUSE_MS = 20;
const MORE_ROUNDS = 10;

const tally = { answered: 0, lost: [] };
let rounds = 0;
let tellAt = -1;

const ask = (url) => new Promise((resolve, reject) => {
  http.get(url, { agent: false }, (answer) => {
    if (answer.statusCode !== 200) reject(new Error(`status ${answer.statusCode}`));
    answer.on('error', reject).on('end', resolve).resume();
  }).on('error', reject);
}).then(() => (tally.answered += 1), (error) => tally.lost.push(`${url}: ${error.message}`));

async function main() {
  for (; ; rounds += 1) {
    await Promise.all(process.argv.slice(2).map(ask));
    if (rounds === tellAt) console.log(JSON.stringify(tally));
    await pause(PAUSE_MS);
  }
}

readline.createInterface({ input: process.stdin })
  .on('line', () => (tellAt = rounds + MORE_ROUNDS))
  .on('close', () => process.exit(0));
main();
