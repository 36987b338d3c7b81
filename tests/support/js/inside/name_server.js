// A name server that knows no name, as the Internet knows no container's. Without one, the lookup of a
// stopped container's name would time out instead of failing at once.
// Usage: node name_server.js ADDRESS
'use strict';

const dgram = require('node:dgram');

const HEADER_BYTES = 12;
const AFTER_NAME_BYTES = 5; // the name's final zero, the type and the class
const NO_SUCH_NAME = Buffer.from([0x81, 0x83, 0, 1, 0, 0, 0, 0, 0, 0]); // the header after its ID

const socket = dgram.createSocket('udp4', (query, peer) => {
  const question = query.subarray(HEADER_BYTES, query.indexOf(0, HEADER_BYTES) + AFTER_NAME_BYTES);
  socket.send([query.subarray(0, 2), NO_SUCH_NAME, question], peer.port, peer.address);
});
socket.bind(53, process.argv[2]);
