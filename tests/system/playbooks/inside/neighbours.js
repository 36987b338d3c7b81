// The neighbours of the model servers at the site of ./dev playbooks, all in one service:
//   GET  /metrics         as node_exporter tells of each machine's disk, by the address that is asked
//   POST /v1/scale        an autoscaler; the service has room from then on
//   POST /sites/here      what moves users from one site to another
// Each request but the first kind is a line of the file.
// Usage: node neighbours.js FILE PORT…
'use strict';

const { execFile } = require('node:child_process');
const fs = require('node:fs');
const http = require('node:http');

const [file, ...ports] = process.argv.slice(2);
const FREE = 5e10;

/** The free bytes that a full disk has; free-disk of the host removes the file. */
function freeAt(address) {
  const full = `/run/disk-full-${address.split('.').at(-1)}`;
  return fs.existsSync(full) ? 1e9 : FREE;
}

function answer(request, response) {
  if (request.url === '/metrics') {
    const free = freeAt(request.socket.localAddress);
    return response.end(`node_filesystem_avail_bytes{mountpoint="/"} ${free}\n`);
  }
  let body = '';
  request.on('data', (part) => (body += part));
  request.on('end', () => {
    fs.appendFileSync(file, `${request.method} ${request.url} ${body}\n`);
    if (request.url !== '/v1/scale') return response.end();
    execFile('/usr/local/lib/fettle/grow', (error) => {
      response.statusCode = error ? 500 : 200;
      response.end();
    });
  });
}

for (const port of ports) http.createServer(answer).listen(Number(port), '0.0.0.0');
