// Starts fettle-gateway, and gives the files of its member. Every key has its default.
'use strict';

const fs = require('node:fs');
const path = require('node:path');
const { BIN } = require('../../support/js/scene.js');
const { until } = require('./until.js');

const SERVICE = 'chat';
const PROOF_MS = 120000;

/** @param {string} state the gateway's file */
const provesChat = (state) => /"proven":\{"[^"]+":\{"chat":\["/.test(fs.readFileSync(state, 'utf8'));

/**
 * @param {import('../../support/js/scene.js').Scene} scene
 * @param {{port: number, hook: number, servers: {name: string, port: number}[], engine?: string, flags?: string[]}} places
 * @param {string[]} [wrapper] a command that executes the program
 */
async function startGateway(scene, { port, hook, servers, engine = 'vllm', flags = [] }, wrapper = []) {
  const [socket, state] = ['gateway.sock', 'gateway.json'].map((name) => path.join(scene.folder, name));
  const [command, ...args] = [...wrapper, path.join(BIN, 'fettle-gateway'), '--socket', socket, '--state', state, ...flags];
  const { pid } = scene.processes.start('gateway', command, args);
  await until(scene.bus, 'the gateway listens', () => fs.existsSync(socket));
  const spec = `version: 1
services:
  - name: ${SERVICE}
    engine: ${engine}
    nodes:
${servers.map((one) => `      - {name: ${one.name}, address: "127.0.0.1:${one.port}"}`).join('\n')}
    traffic: {kind: gateway, listen: "127.0.0.1:${port}"}
receivers: [{name: oncall, kind: webhook, url: "http://127.0.0.1:${hook}/hook"}]
route: {receiver: oncall}
`;
  return {
    pid, socket,
    files: { spec, allow: `{gateway: ["127.0.0.1:${port}"]}`, more: `gateway_socket: ${socket}\n` },
    proven: () => until(scene.bus, 'the gateway has the proof that chat streams continue', () => provesChat(state), PROOF_MS),
  };
}

module.exports = { SERVICE, startGateway };
