// What stands between the load's clients and its servers. Each runs on one core.
'use strict';

const { execFileSync } = require('node:child_process');
const path = require('node:path');
const { untilAnswers } = require('../../support/js/http.js');
const { READY_MS, freePort } = require('../../support/js/scene.js');
const { startGateway } = require('../lib/gateway.js');
const { startMember } = require('../lib/member.js');
const { startRouter } = require('../lib/router.js');
const { openPage } = require('./open_page.js');

/**
 * @typedef {import('../../support/js/scene.js').Scene} Scene
 * @typedef {{port: number, servers: {name: string, port: number}[], streams: number, page?: boolean}} Places
 * @typedef {(scene: Scene, places: Places, pinned: string[]) => Promise<{pid: number, fettled?: number, page?: {rounds: number}}>} Start
 *   `pinned`: a command that executes a program on the proxy's core
 */

/** @type {Start} */
async function gateway(scene, places, pinned) {
  const { pid, files, proven } = await startGateway(scene, { ...places, hook: await freePort() }, pinned);
  const member = await startMember(scene, files, path.join(scene.folder, 'cli.sock'));
  await proven();
  // At idle priority it would hardly serve the page.
  if (places.page) return { pid, fettled: member.pid, page: await openPage(scene, member.api) };
  // It shares the load generator's core. A generator that is held up sends a burst afterwards.
  execFileSync('chrt', ['--all-tasks', '--idle', '--pid', '0', String(member.pid)]);
  return { pid, fettled: member.pid };
}

/** @type {(options: string, ...rest: Parameters<Start>) => ReturnType<Start>} */
async function haproxy(options, scene, { port, servers, streams }, [command, ...pinned]) {
  const file = scene.write('haproxy.cfg', `global
    nbthread 1
    maxconn ${streams + 10}
defaults
    mode http
    ${options}
    http-reuse always
    timeout connect 5s
    timeout client 10m
    timeout server 10m
listen chat
    bind 127.0.0.1:${port}
    balance leastconn
${servers.map((one) => `    server ${one.name} 127.0.0.1:${one.port}\n`).join('')}`);
  const { pid } = scene.processes.start('haproxy', command, [...pinned, 'haproxy', '-db', '-f', file]);
  await untilAnswers(scene.bus, 'HAProxy responds', READY_MS, { port, path: '/health' });
  return { pid };
}

/** @type {Record<string, {title: string, start: Start, needs?: string, merges?: boolean}>} `merges`: it may hold an event until the next one */
const PROXIES = {
  gateway: { title: 'gateway', start: gateway },
  haproxy: { title: 'HAProxy', start: haproxy.bind(null, 'option http-no-delay') },
  haproxy_defaults: { title: 'HAProxy, defaults', start: haproxy.bind(null, ''), merges: true },
  smg: { title: 'smg', start: startRouter, needs: 'smg' },
};

module.exports = { PROXIES };
