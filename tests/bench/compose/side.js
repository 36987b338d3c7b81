// One setup of the benchmark `compose`: the tutorial's project on a host of its own, with users.
'use strict';

const fs = require('node:fs');
const path = require('node:path');
const { ComposeSite, NGINX_CONTAINER, SUPPORT } = require('../../support/js/compose_site.js');
const { eventually } = require('../../support/js/eventually.js');
const { count, REQUESTS_PER_S } = require('./figures.js');

const TIMEOUT_MS = 10000;
/** A response has five words, so it takes a second. */
const STREAMS = { stall_stream_ms: 250 };
const LOAD_SECONDS = 4;

class Side {
  commands = [];

  /** `setup`: alone, reload or fettle. `deb`: the package. */
  static async boot(scene, deb, setup) {
    const side = new Side();
    const site = await ComposeSite.boot(scene, deb);
    Object.assign(side, { site, setup });
    await site.startEnginesWith({ fault: STREAMS });
    await site.compose('up -d');
    await site.untilAllServe(3);
    if (setup === 'fettle') {
      await site.setUp();
      await site.untilSettled(3);
    }
    await site.startEnginesWith({ fault: STREAMS, loadSeconds: LOAD_SECONDS });
    return side;
  }

  startUsers() {
    this.users = this.site.host.spawn(process.execPath, `${SUPPORT}/inside/chat_users.js`, '80',
      String(1000 / REQUESTS_PER_S), String(TIMEOUT_MS));
  }

  /** Does what the operator does. */
  async operate(command) {
    this.commands.push(Date.now());
    await command(this.site);
    // After a restart of dockerd, nginx may not run yet.
    if (this.setup === 'reload') await eventually(() => this.site.docker.run('exec', NGINX_CONTAINER, 'nginx', '-s', 'reload'));
  }

  /** Stops the users, and gives the figures. `folder`: where to keep the site's last state, if at all. */
  async finish(folder) {
    this.users.stdin.end();
    const requests = JSON.parse(Buffer.concat(await this.users.stdout.toArray()));
    if (folder) {
      fs.mkdirSync(folder, { recursive: true });
      fs.writeFileSync(path.join(folder, `${this.setup}.txt`), await this.site.report());
      fs.writeFileSync(path.join(folder, `${this.setup}.json`), JSON.stringify({ commands: this.commands, requests }));
    }
    return count(requests, this.commands, await this.site.alerts());
  }
}

module.exports = { Side };
