// A worker thread that asks the gateway a trivial question every few milliseconds. To each message it responds with
// the longest wait since the previous one.
'use strict';

const net = require('node:net');
const { parentPort, workerData } = require('node:worker_threads');

const GAP_MS = 5;
let [longest, sentAt] = [0, 0];

const socket = net.connect(workerData.port, '127.0.0.1', ping);

function ping() {
  sentAt = performance.now();
  socket.write('GET /fettle/ready HTTP/1.1\r\nhost: localhost\r\n\r\n');
}

socket.on('data', (bytes) => {
  if (!bytes.includes('}')) return;
  longest = Math.max(longest, performance.now() - sentAt);
  setTimeout(ping, GAP_MS);
});
parentPort?.on('message', () => {
  parentPort?.postMessage(longest);
  longest = 0;
});
