// A repeated `fettle up --install` on a booted host: the new command is on trial, and users lose nothing.
// The host has no logind, so a unit starts the user's systemd, as lingering would.
'use strict';

const assert = require('node:assert');
const { once } = require('node:events');
const path = require('node:path');
const { test } = require('node:test');
const { programOf, unavailable } = require('../../engines/servers.js');
const { writeModel } = require('../../engines/tiny_model.js');
const { TINY_MODEL } = require('../../support/js/client.js');
const { ENGINE_PROGRAM } = require('../../support/js/engine/engine.js');
const { eventually } = require('../../support/js/eventually.js');
const { Scene } = require('../../support/js/scene.js');
const { SystemdHost, addFiles, inHost, install, skipWithoutRoot, userManagerFiles } = require('../../support/js/systemd_host.js');
const { Users } = require('../../support/js/users.js');

const WITHIN_MS = 240000;
const HOME = '/srv/alice';
const PORT = 8001;
const AS_ALICE = '/usr/local/bin/as-alice';
const INSTALL = 'fettle up --name chat --install';
const RECEIVER = '--receiver http://127.0.0.1:9099/secret-topic';
const LIMITS = { skip: skipWithoutRoot(__filename), timeout: 5 * WITHIN_MS };
const EMULATED = `${process.execPath} ${inHost(ENGINE_PROGRAM)}`;
const TAKEN_BACK = /The last good command serves again/;

class Box {
  /** @param {Scene} scene @param {string} engines a folder for the user's PATH */
  static async boot(scene, engines = '') {
    const box = new Box();
    box.scene = scene;
    box.host = await SystemdHost.boot(scene, async (tree) => {
      await install(tree, '/usr');
      addFiles(tree, { ...userManagerFiles, 'var/lib/systemd/linger/alice': '', 'srv/alerts': '', 'srv/alice/other/own.yaml': 'version: 2\n',
        'etc/systemd/system/pager.service': `[Unit]\nBefore=user@4242.service\nWants=user@4242.service
[Service]\nExecStart=${process.execPath} /opt/tests/support/js/inside/pager.js 9099 /srv/alerts\n[Install]\nWantedBy=multi-user.target\n`,
        [AS_ALICE]: `#!/bin/sh\nexec setpriv --reuid alice --regid alice --init-groups env -i -C ${HOME} HOME=${HOME} \
          XDG_RUNTIME_DIR=/run/user/4242 PATH=/usr/bin:${engines} "$@"\n` });
      if (engines) writeModel(path.join(tree, HOME, 'tiny.gguf'));
    }, engines);
    await box.host.run('sh', '-ec', `useradd -d ${HOME} -u 4242 alice; chown -R alice: ${HOME}; systemctl enable --now pager; systemctl start user@4242`);
    return box;
  }

  /** @type {(script: string) => Promise<string>} */
  sh = (script) => this.host.run(AS_ALICE, 'sh', '-ec', script);

  /** @type {(script: string, pattern: RegExp) => Promise<void>} */
  shows = (script, pattern) => eventually(async () => assert.match(await this.sh(`sleep 0.3; ${script} 2>&1 || true`), pattern), WITHIN_MS);

  /** For a command that may take minutes. @param {number} code @param {string} script @returns {Promise<string>} its output */
  async endsWith(code, script) {
    const child = this.host.spawn(AS_ALICE, 'sh', '-c', `exec 2>&1; ${script}`);
    let output = '';
    child.stdout.on('data', (part) => (output += part));
    const [end] = await once(child, 'close');
    console.error(`$ ${script}\n${output}`);
    assert.strictEqual(end, code, output);
    return output;
  }

  /** @param {object} question */
  async startUsers(question) {
    const users = new Users(this.scene.bus, { port: PORT, everyMs: 500, ...question }, this.host).start();
    await users.next(2);
    return users;
  }

  /** @param {Users} users */
  async assertUnharmed(users) {
    await users.next(3);
    await users.finish();
    users.assertNoneFailed();
    assert.strictEqual(await this.sh('cat /srv/alerts'), '');
    assert.doesNotMatch(await this.sh('fettle status'), /silence/i);
  }

  /** @param {RegExp} command as `status` shows it */
  serves = (command) => this.shows('fettle status', new RegExp(`chat is healthy[^]*Command: .${command.source}.\n`));
}

/** @param {string} title @param {object} limits @param {(box: Box) => Promise<void>} body @param {() => string} [engines] */
function story(title, limits, body, engines = () => '') {
  test(title, limits, () => Scene.play(async (scene) => {
    const box = await Box.boot(scene, engines());
    await body(box).catch(async (error) => {
      console.error(await box.host.run('sh', '-c', 'cat /srv/alerts; journalctl -o short-precise | grep "fettle: " | tail -100'));
      throw error;
    });
  }));
}

story('a new command is installed once it serves, and a wrong one is taken back', LIMITS, async (box) => {
  const command = `${EMULATED} {port} generic`;
  await box.endsWith(0, `TOKEN=hush ${INSTALL} --in-place --listen ${PORT} ${RECEIVER} -- ${command}`);
  await box.serves(/.*generic/);
  const users = await box.startUsers({ model: 'reciter', prompt: 'hello' });
  const said = await box.endsWith(0, `${INSTALL} -- ${command} tokenMs=1`);
  assert.match(said, /Kept, although left out +--listen 8001, --in-place, --receiver, \$TOKEN\n[^]*serves, and is installed/);
  assert.doesNotMatch(said, /hush|secret-topic/);
  const failed = await box.endsWith(1, `${INSTALL} -- sh -c 'echo "error: no flag $TOKEN"; exit 7' {port}`);
  assert.match(failed, /exit code 7.*no flag hush.*\nIts output: fettle logs --previous chat\nThe last good command serves again/);
  assert.strictEqual(await box.sh('fettle logs --previous chat'), 'error: no flag hush\n');
  assert.match(await box.endsWith(1, `${INSTALL} -- ${command} host=0.0.0.0`), /moved engine listens[^]*last good command serves again/);
  assert.match(await box.endsWith(0, `${INSTALL} -- ${command} tokenMs=1`), /Nothing has changed/);
  assert.deepStrictEqual(JSON.parse(await box.sh('fettle incidents --output json')).incidents, []);
  await box.assertUnharmed(users);
});

story('at llama.cpp no stream is lost to a good flag, a typo, a missing model or a start that never serves',
  { ...LIMITS, skip: LIMITS.skip || unavailable('llamacpp') }, async (box) => {
    const command = `llama-server -t 1 -c 4096 --offline --alias tiny --port ${PORT} -m tiny.gguf`;
    await box.endsWith(0, `${INSTALL} --in-place ${RECEIVER} -- ${command}`);
    await box.serves(/.*tiny.gguf/);
    const users = await box.startUsers({ ...TINY_MODEL, tokens: 60, everyMs: 1000 });
    assert.match(await box.endsWith(0, `${INSTALL} -- ${command} -np 2`), /gains +-np 2\n/);
    const wrong = [
      [1, `${command} --ctx-sise 8192`, /invalid argument: --ctx-sise[^]*\nThe last good command serves again/],
      [2, command.replace('tiny.gguf', 'gone.gguf'), /gone.gguf: No such file/],
      [1, `${command} --lora other/own.yaml`, TAKEN_BACK],
      [1, command.replace('tiny.gguf', 'stuck.gguf'), TAKEN_BACK]];
    await box.sh('mkfifo stuck.gguf'); // llama.cpp opens its port, and then waits for this file
    for (const [code, other, pattern] of wrong) {
      assert.match(await box.endsWith(code, `${INSTALL} -- ${other}`), pattern);
      await box.serves(/.*tiny.gguf -np 2/);
    }
    assert.match(await box.sh('fettle logs --previous'), /stuck.gguf/);
    await box.assertUnharmed(users);
    await box.host.reboot();
    await box.shows('pgrep -a llama-server', /tiny.gguf -np 2 --host/);
    await box.serves(/.*tiny.gguf -np 2/);
    await box.assertUnharmed(await box.startUsers({ ...TINY_MODEL, tokens: 60 }));
  }, () => path.dirname(programOf('llamacpp')));

story('a command that passes its health check and serves no request is taken back', LIMITS, async (box) => {
  const command = `${EMULATED} 8002 generic`;
  await box.endsWith(0, `${INSTALL} --listen ${PORT} ${RECEIVER} -- ${command}`);
  await box.serves(/.*generic/);
  const users = await box.startUsers({ model: 'reciter', prompt: 'hello', everyMs: 1000 });
  for (const other of [`${command} fault=errors`, `${command} fault=hang`, `${EMULATED} 8003 fault=errors`, 'sleep 600']) {
    assert.match(await box.endsWith(1, `${INSTALL} -- ${other}`), TAKEN_BACK);
    await box.serves(/.*generic/);
  }
  await box.assertUnharmed(users);
});

story('another engine, port, key and folder are learned, and a command that is down can be replaced', LIMITS, async (box) => {
  await box.endsWith(1, `${INSTALL} --listen ${PORT} -- false`);
  await box.endsWith(0, `${INSTALL} -- ${EMULATED} 8002 generic`);
  await box.serves(/.*generic/);
  const users = await box.startUsers({ model: 'reciter', prompt: 'hello', headers: { authorization: 'Bearer sk-new' } });
  const script = `sh -c 'test -e own.yaml && exec ${EMULATED} 8003 recites key=$VLLM_API_KEY'`;
  assert.match(await box.endsWith(0, `cd other; VLLM_API_KEY=sk-new ${INSTALL} -- ${script}`), /New folder[^]*New variables +VLLM_API_KEY\n/);
  await box.shows('fettle spec', /engine: vllm[^]*api_key[^]*:8003/);
  await box.assertUnharmed(users);
  await box.sh('rm other/own.yaml; pkill -u alice -f "[e]ngine.js 8003"');
  await box.shows('fettle runs', /failed/);
  await box.endsWith(0, `${INSTALL} --drop VLLM_API_KEY -- ${EMULATED} 8003 recites`);
  await box.serves(/.*recites/);
});

story('a trial outlasts its terminal and a crash of the session, and a kill leaves the last good command', LIMITS, async (box) => {
  const slowly = (/** @type {string} */ more) => `sh -c 'until test -e go; do sleep 0.2; done; exec ${EMULATED} 8002 generic ${more}'`;
  const begin = async (/** @type {string} */ more) => {
    await box.sh(`${INSTALL} -- ${slowly(more)} >said 2>&1 & echo $! >pid`);
    await box.shows('cat said', /Starting the new command/);
  };
  await box.endsWith(0, `${INSTALL} --listen ${PORT} -- ${EMULATED} 8002 generic`);
  await box.serves(/.*generic/);
  await begin('tokenMs=1');
  await box.sh('pkill -KILL -u alice -fx "fettle up"');
  await box.shows('cat said', /Fettle ended before/);
  await box.host.reboot();
  await box.serves(/.*8002 generic/);

  for (const order of ['kill -s KILL', 'stop']) {
    await begin('tokenMs=1');
    await box.sh(`systemctl --user ${order} fettle-up-chat`);
    await box.shows('cat said', /Fettle ended before/);
    await box.sh('systemctl --user restart fettle-up-chat');
    await box.serves(/.*8002 generic/);
  }

  await begin('tokenMs=2');
  await box.sh('kill -KILL $(cat pid); pkill -KILL -u alice -fx "fettle session"');
  assert.match(await box.endsWith(4, `${INSTALL} -- ${slowly('')}`), /Another --install of chat is under way.*cancel \d/);
  await box.sh('touch go');
  await box.shows('cat .local/state/fettle/chat/installed.json', /tokenMs=2/);
  await box.serves(/.*tokenMs=2'/);
});

story('a stop lasts through a reboot and an unchanged repeat, and a change ends it', LIMITS, async (box) => {
  const command = `${EMULATED} {port} generic`;
  const ask = `curl -si 127.0.0.1:${PORT}/v1/chat/completions -d '{"model": "reciter", "messages": [{"role": "user", "content": "hello"}]}'`;
  await box.endsWith(0, `${INSTALL} --in-place --listen ${PORT} ${RECEIVER} -- ${command}`);
  await box.serves(/.*generic/);
  await box.endsWith(0, 'fettle stop --for 1h');
  await box.host.reboot();
  await box.shows('fettle status', /chat is stopped on purpose/);
  assert.match(await box.endsWith(0, `${INSTALL} -- ${command}`), /stays stopped/);
  await box.shows(ask, /503[^]*"stopped"/);
  for (const [code, change] of [[0, `-- ${command} tokenMs=1`], [1, '-- false {port}'], [0, `--verbose -- ${command}`]]) {
    await box.endsWith(0, 'fettle stop');
    assert.match(await box.endsWith(code, `${INSTALL} ${change}`), /This ends `fettle stop`/);
    assert.match(await box.sh(ask), /^HTTP.1.1 200/);
  }
  assert.strictEqual(await box.sh('cat /srv/alerts'), '');
});

story('a new option restarts Fettle, also on trial, and so does a repeat after an upgrade', LIMITS, async (box) => {
  const command = `${EMULATED} 8002 generic`;
  await box.endsWith(0, `${INSTALL} --listen ${PORT} ${RECEIVER} -- ${command}`);
  await box.serves(/.*generic/);
  assert.match(await box.endsWith(1, `${INSTALL} --listen 8005 -- sh -c 'echo error: no such flag; exit 7'`),
    /Fettle must restart.*--listen[^]*:8001[^]*not installed.*exit code 7.*no such flag/);
  assert.match(await box.endsWith(0, `${INSTALL} --listen 8005 -- ${command}`), /is installed\.\nSend requests to \S+:8005/);
  await box.host.run('sh', '-ec', 'cp /usr/bin/fettle /usr/bin/fettle.new; mv /usr/bin/fettle.new /usr/bin/fettle');
  assert.match(await box.endsWith(0, `${INSTALL} -- ${command}`), /Fettle must restart.*another version/);
  await box.serves(/.*generic/);
  assert.strictEqual(await box.sh('cat /srv/alerts'), '');
});
