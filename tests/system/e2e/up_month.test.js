// A month of an ordinary user on a booted host, by the commands of the manual, with real Ollama and
// llama.cpp: a reboot with a late model, a hang, a new model, an edited file, a new package and its removal.
// The host has no logind, so the test starts the user's systemd, as lingering would.
'use strict';

const assert = require('node:assert');
const fs = require('node:fs');
const path = require('node:path');
const { test } = require('node:test');
const { OllamaServer, chat, programOf, unavailable } = require('../../engines/servers.js');
const { writeModel } = require('../../engines/tiny_model.js');
const { eventually } = require('../../support/js/eventually.js');
const { runToEnd } = require('../../support/js/processes.js');
const { ROOT, Scene } = require('../../support/js/scene.js');
const { SystemdHost, addFiles, packQuickly, skipWithoutRoot, userManagerFiles } = require('../../support/js/systemd_host.js');
const { blocksOf, commandsIn, follow } = require('../../support/js/tutorial_page.js');

const WITHIN_MS = 240000;
const HOME = '/srv/alice';
const HOOK = 'http://127.0.0.1:9099/secret-topic';
const PORTS = { chat: 11434, code: 8001 };
const NAMES = Object.keys(PORTS);
const KEY = 'sk-of-the-shell';
const skip = skipWithoutRoot(__filename) || unavailable('ollama') || unavailable('llamacpp');

class Machine {
  /** @param {Scene} scene @param {string[]} packages the first is installed */
  constructor(scene, packages) {
    this.scene = scene;
    this.packages = packages;
  }

  /** A new host, with the home folder that `furnish` makes. @param {(home: string) => unknown} furnish */
  async boot(furnish) {
    const folders = ['ollama', 'llamacpp'].map((engine) => path.dirname(programOf(engine)));
    let [shared] = folders;
    while (!folders[1].startsWith(shared)) shared = path.dirname(shared);
    this.host = await SystemdHost.boot(this.scene, async (tree) => {
      addFiles(tree, { ...userManagerFiles, 'var/lib/systemd/linger/alice': '', 'srv/alerts': '',
        'usr/local/bin/as-alice': `#!/bin/sh\nexec setpriv --reuid alice --regid alice --init-groups env -i -C ${HOME} HOME=${HOME} \
          XDG_RUNTIME_DIR=/run/user/4242 PATH=${folders.join(':')}:/usr/bin OLLAMA_NO_CLOUD=1 OMP_NUM_THREADS=1 KEY=${KEY} "$@"\n` });
      this.packages.forEach((file, i) => fs.copyFileSync(file, path.join(tree, `srv/${i}.deb`)));
      await furnish(path.join(tree, HOME));
    }, shared);
    await this.host.run('sh', '-ec', `dpkg -i --force-depends /srv/0.deb; useradd -d ${HOME} -u 4242 alice; chown -R alice: ${HOME}
      systemd-run ${process.execPath} /opt/tests/support/js/inside/pager.js 9099 /srv/alerts; systemctl start user@4242`);
  }

  async reboot() {
    const { host } = this;
    await host.run('systemctl', 'stop', 'user@4242');
    await host.run('sleep', '3'); // a test host can boot in less than the shortest downtime that counts
    assert.deepStrictEqual(await this.alerts(), []);
    await this.boot((home) => runToEnd('cp', ['-a', `/proc/${host.pid}/root${HOME}`, home], WITHIN_MS));
  }

  /** @type {(script: string) => Promise<string>} */
  sh = (script) => this.host.run('/usr/local/bin/as-alice', 'sh', '-ec', script);

  /** @type {(script: string, pattern: RegExp) => Promise<void>} */
  shows = (script, pattern) => eventually(async () => assert.match(await this.sh(`sleep 1; ${script} 2>&1 || true`), pattern), WITHIN_MS);

  /** @param {string} page @param {string} heading @returns {Promise<string>} the output of that section's command */
  follow(page, heading) {
    const [step] = commandsIn(blocksOf(`docs/${page}.md`, heading)[0].text);
    return follow(this.host, { ...step, command: `/usr/local/bin/as-alice ${step.command.replace(/https:\S+/, HOOK)}` });
  }

  /** @type {(name: string) => Promise<void>} */
  responds = (name) => this.shows(`curl -s -m 55 -H "Authorization: Bearer $KEY" 127.0.0.1:${PORTS[name]}/v1/chat/completions \
    -d '${JSON.stringify(chat(4))}'`, /"choices"/);

  async untilWell() {
    for (const name of NAMES) {
      await this.responds(name);
      await this.shows(`fettle --name ${name} status --verbose`, /is healthy[^]* 0 open incidents/);
    }
  }

  /** @returns {Promise<{cluster: string, status: string, severity: string, text: string}[]>} */
  async alerts() {
    return (await this.sh('cat /srv/alerts')).split('\n').filter(Boolean).map((line) => JSON.parse(line));
  }
}

/** @param {string} home */
function firstHome(home) {
  addFiles(home, { 'code.yaml': 'version: 2\n', Modelfile: `${OllamaServer.modelfile('./old.gguf')}PARAMETER num_predict 20\n`,
    'start.sh': '#!/bin/sh\nexec llama-server -m old.gguf -t 1 -c 4096 --offline --api-key "${KEY:?}" --port "$1"\n' });
  writeModel(path.join(home, 'old.gguf'));
  writeModel(path.join(home, 'new.gguf'), { megabytes: 2 });
}

/** @param {Machine} box @param {(line: string) => void} report */
async function liveMonth(box, report) {
  const installed = [await box.follow('guide/one-engine', 'A command'), await box.follow('guide/daily-tasks', 'Add a second engine')];
  await box.shows('ollama list', /NAME/);
  await box.sh('ollama create tiny; ollama create other; ollama run other hi </dev/null; ollama rm other');
  assert.match(await box.sh('ollama list'), /^NAME.*\ntiny.*\n$/);
  assert.match(await box.host.run('ss', '-Hltnp', `sport = :${PORTS.chat}`), /fettle-gateway/);
  await box.untilWell();
  assert.strictEqual(await box.sh(`find . -type f -perm /044 -exec grep -l -e ${KEY} -e secret-topic {} + || true`), '');

  await box.sh('echo "mode: [" >> code.yaml; systemctl --user stop fettle-up-code; mv old.gguf unmounted');
  await box.reboot();
  await box.shows('cat /srv/alerts', /the model is missing.*fettle --name code incidents/);
  await box.sh('mv unmounted old.gguf');
  await box.untilWell();
  await box.shows('cat /srv/alerts', /"status":"resolved","severity":"\w+","cluster":"code"/);

  await box.sh('kill -STOP $(pgrep -u alice -fx "ollama serve")');
  await box.untilWell();
  await box.shows('cat /srv/alerts', /"status":"resolved","severity":"\w+","cluster":"chat"/);

  await box.sh('sed -i s/old.gguf/new.gguf/ start.sh');
  await box.follow('reference/up', 'Scripts');
  await box.shows('fettle --name code status', /Model: new.gguf[^]*last good file/);
  await box.untilWell();

  const engine = () => box.sh('pgrep -f "[n]ew.gguf"');
  const before = await engine();
  await box.host.put(`${HOME}/code.yaml`, fs.readFileSync(path.join(ROOT, 'etc/cookbook/memory-limit.yaml'), 'utf8'));
  await box.shows('fettle --name code spec', /memory-limit/);
  await box.host.run('dpkg', '-i', '--force-depends', '/srv/1.deb');
  await box.shows('fettle status', /(Fettle was upgraded[^]*){2}/);
  assert.strictEqual(await engine(), before);
  await box.follow('reference/up', 'Upgrade Fettle');
  await box.untilWell();
  assert.doesNotMatch(await box.sh('fettle status'), /upgraded/);

  const alerts = await box.alerts();
  for (const one of alerts) report(one.text);
  for (const name of NAMES) report(await box.sh(`fettle --name ${name} slo`));
  assert.deepStrictEqual(alerts.map((one) => `${one.cluster} ${one.status}`), ['code firing', 'code resolved', 'chat firing', 'chat resolved']);
  for (const [name, outages] of Object.entries({ chat: 2, code: 1 })) {
    const { services: [slo] } = JSON.parse(await box.sh(`fettle --name ${name} slo ${name} --output json`));
    // The planned restarts count too if they take long enough.
    assert.ok(slo.by_time.outages >= outages && slo.by_time.gateway_down_ms > 0 && slo.faults.count === 1, JSON.stringify(slo));
  }

  assert.match(await box.host.run('fettle', 'uninstall'), /alice: fettle-up-chat.service stays/);
  const [, enter, plain] = /without Fettle: (cd \S+) && (.*)/.exec(await box.sh(`${/To undo +(.*)/.exec(installed[1])[1]} --yes`));
  assert.strictEqual(await box.sh('find .config -name "*code*"; pgrep -f "[n]ew.gguf" || true'), '');
  await box.sh(`${enter}; setsid ${plain} >/dev/null 2>&1 </dev/null &`);
  await box.responds('code');
  await box.sh(/alice: fettle-up-chat.*To switch now: (.*)/.exec(await box.host.run('dpkg', '-P', 'fettle'))[1]);
  await box.responds('chat');
  assert.strictEqual(await box.sh('pgrep -u alice fettle || true'), '');
}

test('a month under `fettle up --install`', { skip, timeout: 5 * WITHIN_MS }, (t) => Scene.play(async (scene) => {
  const pack = (/** @type {string} */ version) => packQuickly(path.join(scene.folder, version), version);
  const box = new Machine(scene, [await pack('9.0.0'), await pack('9.0.1')]);
  await box.boot(firstHome);
  await liveMonth(box, (line) => t.diagnostic(line)).catch(async (error) => {
    console.error(await box.alerts(), await box.host.run('sh', '-c', 'journalctl -o cat | grep -i fettle | tail -100'));
    throw error;
  });
}));
