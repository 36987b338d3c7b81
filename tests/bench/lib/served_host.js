// ServedHost: a host with a real systemd, on which three model servers run behind a real HAProxy that
// tells how requests end, with Fettle, and users who ask all the time.
'use strict';

const fs = require('node:fs');
const path = require('node:path');
const readline = require('node:readline');
const { HealHost, NODES, FRONT, SITE } = require('../../support/js/heal_host.js');
const { BACKEND, haproxyConfig } = require('../beside/configs.js');

const SOCKET = '/run/chat/haproxy.sock';
const CHROOT = '/var/lib/chat';

/** How the service of a spec says that its traffic goes through this HAProxy. */
const TRAFFIC = `    traffic:
      kind: haproxy
      socket: ${SOCKET}
      backend: ${BACKEND}
      requests: ${CHROOT}/fettle.sock
`;

function furnish(tree, { spec, member, files }) {
  const put = (file, text, mode = 0o644) => {
    fs.mkdirSync(path.join(tree, path.dirname(file)), { recursive: true });
    fs.writeFileSync(path.join(tree, file), text, { mode });
  };
  fs.cpSync(path.join(__dirname, '..'), path.join(tree, SITE, 'bench'), { recursive: true });
  fs.mkdirSync(path.join(tree, CHROOT), { recursive: true });
  put(`${SITE}/haproxy.cfg`, haproxyConfig('both', {
    socket: SOCKET,
    port: FRONT,
    servers: NODES,
    log: '/run/chat/log.sock', // nobody reads it
    chroot: CHROOT,
    asRoot: true,
    roundrobin: true,
  }));
  put('etc/fettle/conf.d/chat.yaml', spec);
  if (member) put('etc/fettle/fettled.yaml', member);
  for (const { file, text, mode } of files) put(file, text, mode);
}

class ServedHost {
  /**
   * `member`: its file, if that is not HealHost's own; `files`: more of them, {file, text, mode};
   * `fettle`: does fettled run? `engines`: as for HealHost. `observer`: the optional arguments of lib/observer.js.
   */
  static async boot(scene, { spec, member, files = [], fettle = true, engines, observer = [] }) {
    const stage = new this();
    Object.assign(stage, { bus: scene.bus, fettle, requests: [], changes: [] });
    stage.host = await HealHost.boot(scene, {
      restart: 'always',
      fettle,
      engines,
      prepare: (tree) => furnish(tree, { spec, member, files }),
    });
    stage.observer = stage.host.systemd.spawn(process.execPath, `${SITE}/bench/lib/observer.js`,
      String(FRONT), SOCKET, BACKEND, ...observer.map(String));
    stage.over = new Promise((resolve) => {
      stage.observer.once('close', (code) => {
        if (code !== 0) stage.bus.fail(new Error(`the observer ended with ${code}`));
        resolve();
      });
    });
    const lines = readline.createInterface({ input: stage.observer.stdout });
    lines.on('line', (line) => {
      const { kind, ...what } = JSON.parse(line);
      (kind === 'request' ? stage.requests : stage.changes).push(what);
      stage.bus.changed();
    });
    return stage;
  }

  /** Nobody asks any more; every request that was sent has its end. */
  async stop() {
    this.observer.stdin.end();
    await this.over;
  }

  /** Keeps in `folder` what a person needs who looks for a cause. */
  async keep(folder) {
    fs.mkdirSync(folder, { recursive: true });
    const put = (file, text) => fs.writeFileSync(path.join(folder, file), text);
    put('requests.json', JSON.stringify(this.requests, null, 1));
    put('changes.json', JSON.stringify(this.changes, null, 1));
    put('journal', await this.host.run('journalctl', '--no-pager', '-o', 'short-precise'));
    for (const view of this.fettle ? ['incidents', 'runs', 'events'] : []) {
      put(`${view}.json`, await this.host.run('fettle', '--output', 'json', view));
    }
  }
}

module.exports = { ServedHost, SOCKET, TRAFFIC };
