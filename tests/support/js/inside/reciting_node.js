// `node reciting_node.js NAME ADDRESS PORT` runs a RecitingEngine in a test's network namespace.
// The ID of each response has the NAME. SIGUSR2 lets the held answers go on.
'use strict';

const net = require('node:net');
const { RecitingEngine } = require('../reciting_engine.js');
const { ScriptedServer } = require('../scripted_server.js');
const { Bus } = require('../wait.js');

const [name, address, port] = process.argv.slice(2);
const server = new ScriptedServer(new Bus(), { name, port: Number(port), calls: [] });
const engine = new RecitingEngine(server);
process.on('SIGUSR2', () => engine.release());

// A ScriptedServer listens only on loopback.
server.start().then(() => {
  net.createServer({ noDelay: true }, (socket) => server.listener.emit('connection', socket)).listen(server.port, address);
});
