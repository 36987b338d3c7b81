// The trial's load balancers. Neither has a health check or a retry, so whatever heals is Fettle.
// Each response names its server in X-Server.
'use strict';

const path = require('node:path');
const { CountedSocket } = require('../../../support/js/counted_socket.js');
const { haproxyConfig, startHaproxy } = require('../../../support/js/haproxy.js');
const { HaproxyWatch } = require('../../../support/js/haproxy_watch.js');
const { nginxConfig, startNginx } = require('../../../support/js/nginx.js');
const { NginxWatch } = require('../../../support/js/nginx_watch.js');

/**
 * @typedef {import('../../../support/js/processes.js').Processes} Processes
 * @typedef {object} Site
 * @property {import('../../../support/js/wait.js').Bus} bus
 * @property {string} folder
 * @property {number} port
 * @property {{name: string, port: number}[]} servers
 * @property {boolean} realEngine then Fettle gets the request log, and a server may be silent for long
 *
 * @typedef {object} Counter of the orders that reach the load balancer, counted outside Fettle
 * @property {string[]} traffic the keys of a spec whose orders are counted
 * @property {(server: string) => Record<string, number>} orders to take it out, and to put it back
 * @property {() => Promise<unknown>} close
 */

class Haproxy {
  static kind = 'haproxy';
  static settings = { check: false, redispatch: false, retries: 0, poll_ms: HaproxyWatch.FAST_MS };
  kind = Haproxy.kind;
  title = 'HAProxy';
  out = 'maint';
  lacks = 'no check, no redispatch, no retry';

  /** @param {Site} site */
  constructor({ bus, folder, port, servers, realEngine }) {
    this.port = port;
    this.folder = folder;
    this.requestLog = realEngine ? path.join(folder, 'haproxy-requests.sock') : '';
    const options = realEngine ? { requestLog: this.requestLog, timeoutServer: '10m' } : {};
    this.config = haproxyConfig(folder, port, servers, options);
    this.watch = new HaproxyWatch(bus, this.config.watchSocket, this.config.backend);
    this.allowed = path.join(folder, 'haproxy*.sock');
    this.traffic = this.#trafficBy(this.config.socket);
  }

  /** @param {Processes} processes */
  async start(processes) {
    await startHaproxy(processes, this.config);
    await this.watch.open();
  }

  /** @returns {Promise<Counter>} of the commands at a socket in front of HAProxy's */
  async count() {
    const counted = new CountedSocket(path.join(this.folder, 'haproxy-counted.sock'), this.config.socket);
    await counted.listen();
    return {
      traffic: this.#trafficBy(counted.path),
      orders: () => ({ 'state maint': counted.count(/state maint/), 'state ready': counted.count(/state ready/) }),
      close: () => counted.close(),
    };
  }

  /** @param {string} socket */
  #trafficBy(socket) {
    const log = this.requestLog ? [`requests: ${this.requestLog}`] : [];
    return [`socket: ${socket}`, `backend: ${this.config.backend}`, ...log];
  }
}

class Nginx {
  static kind = 'nginx';
  static settings = { max_fails: 0, proxy_next_upstream: 'off', poll_ms: HaproxyWatch.FAST_MS };
  kind = Nginx.kind;
  title = 'nginx';
  out = 'down';
  lacks = 'no passive check, no retry';

  /** @param {Site} site */
  constructor({ bus, folder, port, servers, realEngine }) {
    this.port = port;
    const requestLog = realEngine ? path.join(folder, 'nginx/fettle/chat.sock') : '';
    const names = servers.map((server) => `127.0.0.1:${server.port} ${server.name};`);
    const http = [`map $upstream_addr $node { ${names.join(' ')} }`];
    this.config = nginxConfig(folder, port, servers, { requestLog, http, readTimeout: realEngine ? '10m' : '10s' });
    this.config.text = this.config.text.replace('X-Server $upstream_addr', () => 'X-Server $node');
    const { upstreamFile, pidFile } = this.config;
    this.watch = new NginxWatch(bus, upstreamFile, servers);
    this.allowed = upstreamFile;
    this.traffic = [`file: ${upstreamFile}`, `pid_file: ${pidFile}`, ...(requestLog ? [`requests: ${requestLog}`] : [])];
  }

  /** @param {Processes} processes */
  async start(processes) {
    this.watch.open(await startNginx(processes, this.config));
  }

  /** @returns {Promise<Counter>} of the reloads from now on, except those that change only other servers */
  async count() {
    const { loads } = this.watch;
    const before = loads.length;
    /** @type {(server: string, state: string) => number} */
    const reloads = (server, state) => loads.filter(({ states }, index) => {
      if (index < before || states.get(server) !== state) return false;
      const changed = [...states.keys()].filter((name) => states.get(name) !== loads[index - 1].states.get(name));
      return changed.length === 0 || changed.includes(server);
    }).length;
    return {
      traffic: this.traffic,
      orders: (server) => ({
        'a reload with down': reloads(server, 'down'),
        'a reload without down': reloads(server, 'ready'),
      }),
      close: async () => {},
    };
  }
}

const BALANCERS = { haproxy: Haproxy, nginx: Nginx };

module.exports = { BALANCERS };
