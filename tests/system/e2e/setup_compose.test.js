// `fettle setup --compose` with a real dockerd and Compose, on a host that has only Fettle's image, made
// from what is built. The trial's model server stands in for vLLM's image.
'use strict';

const assert = require('node:assert');
const fs = require('node:fs');
const path = require('node:path');
const { test } = require('node:test');
const { ENGINE, ENGINE_PORT } = require('../../support/js/container_runtime.js');
const { Docker } = require('../../support/js/docker_host.js');
const { eventually } = require('../../support/js/eventually.js');
const { runToEnd } = require('../../support/js/processes.js');
const { BIN, ROOT, Scene } = require('../../support/js/scene.js');
const { SystemdHost } = require('../../support/js/systemd_host.js');

const WAIT_MS = 60000;
const REPAIR_MS = 300000;
const OPTIONS = { timeout: 1200000, skip: Docker.skip(__filename) };
const EXAMPLE = path.join(ROOT, 'etc/compose');
const SUPPORT = '/usr/local/lib/support';
const ENTRY_POINT = ['/bin/sh', '-c', `NODE_OPTIONS=--require=${SUPPORT}/cheap_model.js exec ${ENGINE.join(' ')} ` +
  `--host 0.0.0.0 --port ${ENGINE_PORT} --name "$HOSTNAME" --faults`];

/** Makes the image as `./dev package` does, and gives its name. */
async function makeImage(scene, archive) {
  const root = path.join(scene.folder, 'image');
  const version = /[\d.]+/.exec(await runToEnd(path.join(BIN, 'fettle'), ['--version']))[0];
  await runToEnd('env', [`DESTDIR=${root}`, 'cmake', '--install', path.dirname(BIN), '--prefix', '/usr', '--strip'], REPAIR_MS);
  await runToEnd(path.join(ROOT, 'package/make_image.sh'), [root, version, archive], REPAIR_MS);
  return `localhost/fettle:${version}`;
}

test('setup writes the Compose example, which repairs a hang, alerts and shows its web UI', OPTIONS, () =>
  Scene.play(async (scene) => {
    let image;
    const host = await SystemdHost.boot(scene, async (tree) => {
      Docker.furnish(tree);
      fs.cpSync(path.join(ROOT, 'tests/support/js/inside'), path.join(tree, SUPPORT), { recursive: true });
      fs.cpSync(path.join(EXAMPLE, 'compose.yaml'), path.join(tree, 'srv/llm/compose.yaml'));
      image = await makeImage(scene, path.join(tree, 'srv/image.tar'));
    }, Docker.shared);
    const sh = (script) => host.run('sh', '-ec', `cd /srv/llm; ${script}`);
    await sh(`hostname gpu1; touch /run/alerts
      systemd-run --quiet --unit pager ${process.execPath} ${SUPPORT}/pager.js 9099 /run/alerts`);
    const docker = await Docker.start(host);
    await docker.importEngine('vllm/vllm-openai:latest', ENTRY_POINT);
    await sh('docker load -i /srv/image.tar; docker compose up -d');

    const curl = (...words) => host.run('curl', '-sSf', '--noproxy', '*', '--max-time', '120', ...words);
    const fettle = (words) => sh(`cd fettle; docker compose exec -T fettled fettle ${words}`);
    const chat = () => curl('http://127.0.0.1:8080/v1/chat/completions', '-H', 'content-type: application/json',
      '-d', JSON.stringify({ model: 'guesslang', stream: true, messages: [{ role: 'user', content: 'int main() {}' }] }));
    const bothHealthy = async () =>
      assert.strictEqual(JSON.parse(await curl('http://127.0.0.1:7700/v1/status')).services[0].healthy, 2);
    const setUp = () => sh(`docker run --rm --network host --pid host -v /run/docker.sock:/run/docker.sock -v "$PWD:/out" -w /out \
      ${image} fettle setup --compose fettle --receiver http://127.0.0.1:9099/hook --yes`);
    const step = (title, body) => body().catch(async (error) => {
      const logs = await sh('cd fettle; docker compose logs --tail 30').catch(String);
      throw new Error(`${title}: ${error.stack}\n${logs}`);
    });
    const engines = ['llm-engine-a-1', 'llm-engine-b-1'];

    await step('the files are those of the example', async () => {
      for (const engine of engines) {
        const { IPAddress } = (await docker.inspect(engine)).NetworkSettings.Networks.llm_default;
        await eventually(() => curl(`http://${IPAddress}:${ENGINE_PORT}/health`));
      }
      assert.match(await setUp(), /docker compose up -d/);
      for (const file of ['fettle/compose.yaml', 'fettle/config/fettled.yaml', 'fettle/config/conf.d/services.yaml']) {
        assert.strictEqual((await sh(`cat ${file}`)).replaceAll('guesslang', 'chat'), fs.readFileSync(path.join(EXAMPLE, file), 'utf8'));
      }
    });

    await step('it serves, doctor is content, and a second setup writes nothing', async () => {
      await sh('cd fettle; docker compose up -d');
      await eventually(bothHealthy);
      assert.match(await eventually(chat), /\[DONE\]/);
      assert.match(await curl('http://127.0.0.1:7700/'), /<title>.*Fettle/i);
      await eventually(() => fettle('doctor'));
      assert.doesNotMatch(await setUp(), /^wrote /m);
    });

    await step('an engine that hangs is restarted, and no request fails', async () => {
      await host.run('kill', '-STOP', String(await docker.pidOf(engines[0])));
      const end = performance.now() + REPAIR_MS;
      while (await docker.starts(engines[0]) < 2) {
        assert.ok(performance.now() < end, 'it is restarted');
        assert.match(await chat(), /\[DONE\]/);
      }
      await eventually(bothHealthy, REPAIR_MS);
      assert.deepStrictEqual(await Promise.all(engines.map((one) => docker.starts(one))), [2, 1]);
    });

    await step('requests pass while fettled is down, and its history is kept', async () => {
      await sh('cd fettle; docker compose stop fettled');
      assert.match(await chat(), /\[DONE\]/);
      await sh('cd fettle; docker compose up -d --force-recreate --no-deps fettled');
      await eventually(async () => assert.match(await fettle('runs'), /engine-a/));
    });

    await step('a gateway that is stopped causes an alert', async () => {
      await sh('cd fettle; : >/run/alerts; docker compose stop gateway');
      await eventually(async () => assert.match(await sh('cat /run/alerts'), /guesslang gets no requests/), 2 * WAIT_MS);
      await sh('cd fettle; docker compose start gateway');
      assert.match(await eventually(chat), /\[DONE\]/);
    });

    await step('the web UI of `fettle up` is reached through a published port, with a token', async () => {
      const { IPAddress } = (await docker.inspect(engines[1])).NetworkSettings.Networks.llm_default;
      await sh(`docker run -d --name up --network llm_default -p 127.0.0.1:7710:7710 ${image} \
        fettle up --listen :8080 --ui-listen :7710 ${IPAddress}:${ENGINE_PORT}`);
      assert.match(await eventually(() => curl('--insecure', 'https://127.0.0.1:7710/')), /<title>.*Fettle/i);
      await assert.rejects(curl('--insecure', 'https://127.0.0.1:7710/v1/status'), /401/);
      const token = (await eventually(() => sh('docker exec up fettle token create browser --role operator'))).trim();
      assert.match(await curl('--insecure', '-H', `Authorization: Bearer ${token}`, 'https://127.0.0.1:7710/v1/status'), /guesslang/);
    });
  }));
