// Free loopback ports outside the kernel's ephemeral range (32768–60999): a port inside it may be
// some client's source port at any moment.
'use strict';

const dgram = require('dgram');
const fs = require('fs');
const net = require('net');

const LOWEST = 20000;
const HIGHEST = 32000;
const TRIES_MAX = 200;
const BLOCK_LOWEST = 10000;
const BLOCK_HIGHEST = 20000;

const given = new Set();

function isFree(port) {
  return new Promise((resolve) => {
    const server = net.createServer();
    server.once('error', () => resolve(false));
    server.listen({ port, host: '127.0.0.1', exclusive: true }, () =>
      server.close(() => resolve(true)),
    );
  });
}

/**
 * Takes the port of the same number for datagrams, which nobody else here uses, until this process
 * ends: so that another one that looks for a port meanwhile is not given this one too.
 */
function claim(port) {
  return new Promise((resolve) => {
    const socket = dgram.createSocket('udp4');
    socket.once('error', () => {
      socket.close();
      resolve(false);
    });
    socket.bind({ port, address: '127.0.0.1', exclusive: true }, () => {
      socket.unref();
      resolve(true);
    });
  });
}

/** A port that nothing listens on now and that was given to no living process before. */
async function freePort() {
  for (let i = 0; i < TRIES_MAX; i += 1) {
    const port = LOWEST + Math.floor(Math.random() * (HIGHEST - LOWEST));
    if (given.has(port)) continue;
    given.add(port);
    if ((await claim(port)) && (await isFree(port))) return port;
  }
  throw new Error(`no free port between ${LOWEST} and ${HIGHEST}`);
}

/** The first of `count` loopback ports in a row that nobody listens on. */
function freeBlock(count) {
  const used = ['/proc/net/tcp', '/proc/net/tcp6']
    .filter((file) => fs.existsSync(file))
    .flatMap((file) => fs.readFileSync(file, 'utf8').trim().split('\n').slice(1))
    .map((line) => parseInt(line.trim().split(/\s+/)[1].split(':')[1], 16));
  const room = BLOCK_HIGHEST - BLOCK_LOWEST - count;
  for (let tries = 0; tries < 100 && room > 0; tries += 1) {
    const first = BLOCK_LOWEST + Math.floor(Math.random() * room);
    if (!used.some((port) => port >= first && port < first + count)) return first;
  }
  throw new Error(`no ${count} free ports in a row between ${BLOCK_LOWEST} and ${BLOCK_HIGHEST}`);
}

module.exports = { freeBlock, freePort };
