// Runs inside a ServedHost: users who ask all the time, and a look at HAProxy's
// servers. Each request that is over and each change of a server is a line of JSON on stdout, with
// wall-clock times in milliseconds. After the end of stdin no new request begins; it ends when all
// are over.
// Usage: node observer.js PORT SOCKET BACKEND [POLL_MS [GROUPS_OF_CLIENTS]]
'use strict';

const { Bus } = require('../../support/js/wait.js');
const { HaproxyWatch } = require('../../support/js/haproxy_watch.js');
const { Clients, EVERY_MS } = require('../detect/clients.js');

const ANSWERED_MS = 60000; // clients give up before
const [port, socket, backend, pollMs = HaproxyWatch.IDLE_MS, groups = 1] = process.argv.slice(2);

const wallTime = (at) => Math.round(performance.timeOrigin + at);
const tell = (what) => process.stdout.write(`${JSON.stringify(what)}\n`);

async function main() {
  const bus = new Bus();
  const watch = new HaproxyWatch(bus, socket, backend);
  watch.onChange = ({ server, state, at }) =>
    tell({ kind: 'change', server, state, at: wallTime(at) });
  watch.pace(Number(pollMs));
  await watch.open();
  const all = Array.from({ length: Number(groups) }, () => new Clients(bus, Number(port)));
  for (const clients of all) {
    clients.onEnd = ({ server, ok, said, at, end }) =>
      tell({ kind: 'request', server, ok, said, at: wallTime(at), end: wallTime(end) });
    clients.start();
    await bus.pass(EVERY_MS / all.length);
  }
  await new Promise((resolve) => process.stdin.once('end', resolve).resume());
  for (const clients of all) clients.stop();
  await bus.until('every request is over', ANSWERED_MS, () =>
    all.every(({ requests }) => requests.every((one) => one.end !== undefined)),
  );
  process.exit(0);
}

main().catch((error) => {
  console.error(error.stack);
  process.exit(1);
});
