// The gateway's part of a recording: the file of its list, and its flags and metrics.
'use strict';

const assert = require('node:assert');
const fs = require('node:fs');
const path = require('node:path');
const { eventually } = require('../support/js/eventually.js');
const { GatewaySite } = require('../support/js/gateway_site.js');
const { request } = require('../support/js/http.js');
const { memberFiles, startLightMember, untilLogged } = require('../support/js/light.js');
const { runToEnd } = require('../support/js/processes.js');
const { RecitingEngine } = require('../support/js/reciting_engine.js');
const { WAIT_MS } = require('../support/js/scripted_server.js');
const { FETTLE } = require('../support/js/standalone.js');
const survey = require('./survey.js');

const LIST = 'gateway_services.json';
const LISTEN = 8000;
const PORTS = { a: 8001, b: 8002, c: 8003 };

/** @param {import('../support/js/scene.js').Scene} scene */
async function siteOf(scene) {
  const site = new GatewaySite(scene);
  site.port = LISTEN;
  for (const [name, port] of Object.entries(PORTS)) await site.addServer(name, undefined, port);
  return site;
}

/**
 * Runs fettled and the gateway until the engines have passed the proof and `c` is isolated.
 * @param {import('../support/js/scene.js').Scene} scene
 * @returns {Promise<{stateFile: string, offered: string[]}>}
 */
async function surveyGateway(scene) {
  const site = await siteOf(scene);
  for (const server of Object.values(site.servers)) new RecitingEngine(server);
  const files = await memberFiles(scene, '');
  const keys = `allow: {gateway: ["127.0.0.1:*"]}\ngateway_socket: ${site.socket}`;
  fs.writeFileSync(files.member, fs.readFileSync(files.member, 'utf8').replace(/^allow: .*/m, keys));
  const nodes = Object.entries(PORTS).map(([name, port]) => ({ name, address: `127.0.0.1:${port}` }));
  const probes = [{ name: 'canary', kind: 'inference', interval: '1s', timeout: '2m' }];
  const service = { name: 'chat', engine: 'vllm', nodes, probes, traffic: { kind: 'gateway', listen: LISTEN } };
  fs.writeFileSync(files.spec, JSON.stringify({ version: 1, services: [service] }));
  await site.start();
  await untilLogged(await startLightMember(scene, files), /gateway\.proof .*streams continue for chat/, WAIT_MS);
  await eventually(() => runToEnd(FETTLE, ['--socket', files.socket, 'isolate', 'c', '--force']));
  await eventually(() => assert.match(fs.readFileSync(site.stateFile, 'utf8'), /"maint"/));
  const ask = (method, route) => request({ socketPath: files.socket, method, path: route, timeoutMs: WAIT_MS });
  const metrics = (await survey.metrics({ ask })).filter((line) => line.startsWith('fettle_gateway_'));
  const flags = (await runToEnd(site.program, ['--help'])).match(/--[a-z-]+/g);
  return { stateFile: site.stateFile, offered: [...flags.sort(), ...metrics] };
}

/**
 * Without fettled, the gateway keeps `c` out of traffic and continues a stream, by the release's list.
 * @param {import('../support/js/scene.js').Scene} scene
 * @param {string} release its folder
 */
async function assertServesByList(scene, release) {
  const site = await siteOf(scene);
  fs.copyFileSync(path.join(release, LIST), site.stateFile);
  await site.start();
  const { servers } = await site.status();
  assert.deepStrictEqual(servers.map(({ name, admin }) => `${name}:${admin}`), ['a:ready', 'b:ready', 'c:maint']);
  const [client, first] = await site.stream(['one']);
  first.server.die();
  const second = await site.next();
  second.role().say(' two');
  second.finish();
  await client.isAnswer('one two');
}

module.exports = { LIST, assertServesByList, surveyGateway };
