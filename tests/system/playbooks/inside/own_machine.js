// The way from a machine to its own server that no network is in: 127.0.0.1:8000.
// Usage: node own_machine.js ADDRESS
'use strict';

const net = require('node:net');

const [host] = process.argv.slice(2);

net
  .createServer((client) => {
    const server = net.connect({ host, port: 8000, localAddress: '127.0.0.1' });
    for (const end of [client, server]) end.on('error', () => end.destroy());
    client.pipe(server).pipe(client);
  })
  .listen(8000, '127.0.0.1');
