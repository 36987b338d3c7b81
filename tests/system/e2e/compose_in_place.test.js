// `fettle setup --in-place` in a Compose project, with the real dockerd, Compose, Ollama and llama.cpp on a booted host.
// A user without root runs everything. The images are made like the official ones, but have no certificates.
'use strict';

const assert = require('node:assert');
const { execFileSync } = require('node:child_process');
const fs = require('node:fs');
const path = require('node:path');
const { test } = require('node:test');
const { OllamaServer, programOf, unavailable } = require('../../engines/servers.js');
const { writeModel } = require('../../engines/tiny_model.js');
const { IMAGE } = require('../../support/js/container_runtime.js');
const { Docker } = require('../../support/js/docker_host.js');
const { eventually } = require('../../support/js/eventually.js');
const nvml = require('../../support/js/nvml_double.js');
const { Scene } = require('../../support/js/scene.js');
const { SystemdHost, addFiles, packQuickly } = require('../../support/js/systemd_host.js');

const WITHIN_MS = 120000;
const skip = Docker.skip(__filename) || unavailable('ollama') || unavailable('llamacpp') || nvml.missing();
const RECEIVER = 'https://172.17.0.1:9099/secret-hook';
const [OLLAMA, LLAMA] = ['ai-ollama-1', 'ai-llama-1'];
const OWN = '/srv/sam/.local/state/fettle-compose-ai-*';
const ODD = 'a $HOME "b"';

const folderOf = (engine) => path.dirname(path.dirname(programOf(engine)));
const files = () => ({
  'srv/images/ollama/Dockerfile': `FROM ${IMAGE}
ENV OLLAMA_HOST=0.0.0.0:11434 HOME=/tmp PATH=${folderOf('ollama')}/bin:/usr/bin
ENTRYPOINT ["ollama"]\nCMD ["serve"]\n`,
  'srv/images/llama/Dockerfile': `FROM ${IMAGE}
USER 4343\nENV LLAMA_ARG_HOST=0.0.0.0 NVML_DOUBLE_STATE=/models/nvml.state
HEALTHCHECK --interval=2s CMD ["curl", "-f", "http://localhost:8080/health"]
COPY start.sh /\nENTRYPOINT ["/start.sh"]\n`,
  'srv/images/llama/start.sh': `#!/bin/sh\nexec ${programOf('llamacpp')} --offline "$@"\n`,
  'srv/models/Modelfile': OllamaServer.modelfile('/models/tiny.gguf'),
  // A kill soon after the first comparison of results would leave a warning.
  'srv/models/ollama.yaml': 'version: 2\nservices: [{name: ollama, agreement: off}]\n',
  'srv/models/nvml.state': 'uuid=GPU-00000000-1111-2222-3333-444444444444 pci=0000:3b:00\n',
  // It ends each of Fettle's programs, as a library for another glibc would.
  'srv/preloaded.c': `#define _GNU_SOURCE\n#include <errno.h>\n#include <string.h>\n#include <unistd.h>
__attribute__((constructor)) static void load(void) { if (strstr(program_invocation_name, "/.fettle/bin/")) _exit(9); }`,
  'srv/pager.js': `const fs = require('fs');
require('https').createServer({ key: fs.readFileSync('/srv/key'), cert: fs.readFileSync('/srv/cert') }, (request, response) =>
  request.on('data', (part) => fs.appendFileSync('/srv/alerts', part)).on('end', () => response.end())).listen(9099, '172.17.0.1');`,
  'srv/ai/.env': 'CONTEXT=4096\n',
  'srv/ai/compose.yaml': `x-engine: &engine
  restart: unless-stopped
  environment: {OLLAMA_NO_CLOUD: 1, ODD: 'a $$HOME "b"'}
services:
  ollama:
    <<: *engine
    image: ollama/ollama
    tty: true
    labels: {fettle.options: --file /models/ollama.yaml}
    volumes: ["${folderOf('ollama')}:${folderOf('ollama')}:ro", "/srv/models:/models:ro", "ollama:/tmp"]
  llama:
    <<: *engine
    image: llama.cpp:server
    profiles: [big]
    container_name: ${LLAMA}
    read_only: true
    environment: {ODD: 'a $$HOME "b"', dotted.name: 1, LD_PRELOAD: /models/preloaded.so}
    cap_drop: [ALL]
    command: -m /models/tiny.gguf -t 1 -c \${CONTEXT} --alias 'first$$name'
    ports: ["127.0.0.1:8081:8080"]
    volumes: ["${folderOf('llamacpp')}:${folderOf('llamacpp')}:ro", "/srv/models:/models:ro",
      "/srv/gpu:/dev/nvidia0", "/srv/gpu:/dev/nvidiactl"]
  llama-rocm:
    <<: *engine
    image: llama.cpp:server
    profiles: [rocm]
    container_name: ${LLAMA}
    command: -m /models/tiny.gguf
  webui:
    image: ${IMAGE}
    entrypoint: [sleep, infinity]
    stop_signal: SIGKILL
    environment: [OLLAMA_BASE_URL=http://ollama:11434]
volumes: {ollama: {}}
`,
});

class Project {
  static async boot(scene) {
    const project = new Project();
    const deb = await packQuickly(path.join(scene.folder, 'package'), '1.0');
    project.host = await SystemdHost.boot(scene, (tree) => {
      Docker.furnish(tree);
      addFiles(tree, files());
      writeModel(path.join(tree, 'srv/models/tiny.gguf'));
      execFileSync('cc', ['-shared', '-fPIC', '-o', 'models/preloaded.so', 'preloaded.c'], { cwd: path.join(tree, 'srv') });
      fs.copyFileSync(deb, path.join(tree, 'srv/fettle.deb'));
      fs.cpSync(nvml.LIBRARY, path.join(tree, 'usr/lib', path.basename(nvml.LIBRARY)), { dereference: true });
    }, Docker.shared);
    project.docker = await Docker.start(project.host);
    await project.root(`cd /srv; hostname gpu1; useradd -m -d /srv/sam -G docker sam; chown -R sam ai; install -m 666 /dev/null gpu
      openssl req -x509 -newkey ed25519 -nodes -keyout key -out cert -subj /CN=pager -addext subjectAltName=IP:172.17.0.1 2>&1
      cat cert >>/etc/ssl/certs/ca-certificates.crt; touch alerts; systemd-run -q ${process.execPath} /srv/pager.js
      docker build -q -t ollama/ollama images/ollama; docker build -q -t llama.cpp:server images/llama`);
    await project.root('dpkg -i --force-depends --force-unsafe-io /srv/fettle.deb');
    return project;
  }

  root(script) {
    return this.host.run('sh', '-ec', `exec 2>&1; ${script}`);
  }

  /** As the project's owner, in its folder. */
  sh(script) {
    return this.host.run('setpriv', '--reuid=sam', '--regid=sam', '--init-groups', 'env', 'HOME=/srv/sam', 'sh', '-ec',
      `exec 2>&1; cd /srv/ai; ${script}`);
  }

  shows(script, pattern) {
    return eventually(async () => assert.match(await this.sh(`${script} || true`), pattern), WITHIN_MS);
  }

  /** The front end asks an engine, at the address that it always had. */
  async chat(engine = 'ollama:11434') {
    const body = JSON.stringify({ model: 'chat', max_tokens: 2, messages: [{ role: 'user', content: 'hi' }] });
    return JSON.parse(await this.docker.run('exec', 'ai-webui-1', 'curl', '-sSf', `http://${engine}/v1/chat/completions`, '-d', body));
  }

  async up(compose = 'docker compose --profile big') {
    await this.sh(`${compose} up -d`);
    for (const engine of ['ollama:11434', 'llama:8080']) await eventually(() => this.chat(engine), WITHIN_MS);
  }

  untilHealthy() {
    return eventually(() => this.sh('fettle status --check'), WITHIN_MS);
  }

  /** The host's number of the oldest process in the container with this name. */
  async pidIn(container, name) {
    return (await this.root(`pgrep -o -x --ns ${await this.docker.pidOf(container)} --nslist pid ${name}`)).trim();
  }

  /** Of the engine's process, without the variable that names the container. */
  async environment() {
    const text = await this.root(`cat /proc/${await this.pidIn(LLAMA, 'llama-server')}/environ`);
    return text.split('\0').filter((one) => !one.startsWith('HOSTNAME=')).sort();
  }

  ids() {
    return this.sh('docker ps -q --no-trunc | sort');
  }
}

async function setsUp(project) {
  await project.sh('docker compose --profile big up -d');
  await eventually(() => project.sh('docker compose exec -T ollama ollama create chat -f /models/Modelfile'));
  await project.up();
  const before = await project.environment();
  await project.sh('git init -q; git add .');
  assert.match(await project.sh('fettle setup --in-place --dry-run; test ! -e ../sam/.local'), /each engine restarts once/);
  await assert.rejects(project.sh('fettle setup --in-place --receiver http://127.0.0.1:9099/ --yes'), /that container itself/);
  assert.match(await project.sh(`fettle setup --in-place --receiver ${RECEIVER} --yes`), /docker compose --profile big up -d/);
  assert.strictEqual(await project.sh('git diff; git ls-files --others'), 'compose.override.yaml\n');
  assert.doesNotMatch(await project.sh('docker compose --profile big config'), /secret-hook|docker\.sock/);
  await project.shows('fettle status', /No container of ollama runs with Fettle/);
  await project.up();
  await project.untilHealthy();
  assert.deepStrictEqual(await project.environment(), before);
  assert.ok(before.includes(`ODD=${ODD}`));
  assert.strictEqual((await project.chat('llama:8080')).model, 'first$name');
  await project.shows(`docker inspect -f '{{.State.Health.Status}}' ${LLAMA}`, /^healthy/);
  const fettled = await project.pidIn(LLAMA, 'fettled');
  assert.match(await project.root(`cat /proc/${fettled}/status`), /^Uid:\s+4343/m);
  await project.shows('fettle --name llama doctor --verbose', /Xids come from NVML/);
  await project.sh('fettle --name llama alert test oncall; grep -q test /srv/alerts');
}

async function repairs(project) {
  for (const signal of ['KILL', 'STOP']) {
    const pid = await project.pidIn(LLAMA, 'llama-server');
    await project.root(`kill -${signal} ${pid}`);
    await project.chat('llama:8080');
    assert.notStrictEqual(await project.pidIn(LLAMA, 'llama-server'), pid);
    await project.untilHealthy();
  }
  await project.root(`kill -KILL ${await project.pidIn(OLLAMA, 'ollama')}`);
  await project.chat();
  assert.strictEqual(await project.docker.starts(LLAMA), 2, 'one start without Fettle, and one with it');
}

async function takesCommands(project) {
  await project.shows('fettle why', /Add --name llama or --name ollama/);
  assert.match(await project.sh('fettle why llama'), /llama/);
  for (const logs of ['fettle logs ollama -n 1000', 'docker compose logs ollama']) assert.match(await project.sh(logs), /Listening on 127\.0\.0\.1/);
  await project.sh('fettle stop llama');
  await assert.rejects(project.pidIn(LLAMA, 'llama-server'));
  await project.sh('fettle start llama');
  await project.chat('llama:8080');
  assert.match(await project.sh('docker compose run --rm -T ollama --version'), /version/);
  assert.match(await project.sh('docker compose run --rm -T --entrypoint sh llama -c id'), /uid=4343/);
  await project.sh('docker compose --profile big stop ollama llama');
  for (const one of [OLLAMA, LLAMA]) assert.strictEqual((await project.docker.inspect(one)).State.ExitCode, 0);
  await project.up();
}

async function followsEdits(project) {
  await project.sh(`sed -i 's/first/second/; s/ODD:/EVEN:/' compose.yaml`);
  await project.up();
  assert.strictEqual((await project.chat('llama:8080')).model, 'second$name');
  assert.ok((await project.environment()).includes(`EVEN=${ODD}`));
  await project.shows('fettle --name llama runs', /restart/);
  await project.sh(`printf 'FROM ollama/ollama\\nENTRYPOINT []\\nCMD ["ollama", "serve"]\\n' | docker build -q -t ollama/ollama -`);
  await assert.rejects(project.sh('fettle status --check'), /ollama: its entrypoint has changed since setup copied it/);
  await project.sh('fettle setup --in-place --yes');
  await project.up();
  assert.doesNotMatch(await project.untilHealthy(), /has changed/);
  assert.match(await project.sh('docker compose run --rm -T ollama sh -c "echo in a shell"'), /in a shell/);
}

async function givesWay(project) {
  await project.sh(`cp compose.yaml ../sam; sed -i 's|^    tty: true|    command: [sh, -c, "OLLAMA_HOST=0.0.0.0 ollama serve"]|' compose.yaml`);
  await project.up();
  await project.shows('cat /srv/alerts', /runs without Fettle.*sets that itself/);
  await assert.rejects(project.sh('fettle --name ollama status'), /runs without Fettle/);
  await project.sh('cp ../sam/compose.yaml .');
  await project.up();
  await project.untilHealthy();
}

async function exitsOnceForGpu(project) {
  const starts = await project.docker.starts(LLAMA);
  await project.root(': >/srv/alerts; chmod 0 /srv/gpu');
  await project.shows('cat /srv/alerts', /lost its GPU.*Fettle exits.*Fettle has tried that once/s);
  await eventually(() => project.chat('llama:8080'), WITHIN_MS);
  assert.strictEqual(await project.docker.starts(LLAMA), starts + 1);
  await project.root('chmod 666 /srv/gpu');
}

async function refreshesCopy(project) {
  const ids = await project.ids();
  await project.sh('fettle setup --in-place; docker compose --profile big up -d');
  assert.strictEqual(await project.ids(), ids, 'a setup that changes nothing recreates nothing');
  await project.root('cp /usr/sbin/fettled /srv/newer; echo newer >>/srv/newer; mv /srv/newer /usr/sbin/fettled');
  await project.sh(`fettle setup --in-place --yes; tail -c 6 ${OWN}/copy/bin/fettled | grep -q newer`);
  await project.up();
  assert.notStrictEqual(await project.ids(), ids);
  await project.sh(': | tar -c -T - | docker import - empty');
  assert.match(await project.sh(`docker run --rm -v $(echo ${OWN})/copy:/.fettle:ro empty /.fettle/bin/fettled --version`), /^fettled /);
}

async function replacesLostFolder(project) {
  const copy = (await project.sh(`echo ${OWN}/copy`)).trim();
  for (const damage of [`: >${copy}/services/ollama.json; rm ${copy}/bin/fettled`, `rm -r ${OWN}`]) {
    await project.sh(`${damage}; docker compose --profile big up -d --force-recreate ollama llama`);
    await project.up();
    for (const one of ['ollama', 'llama']) await project.shows(`docker compose --profile big logs ${one}`, /runs without Fettle/);
  }
  assert.ok((await project.environment()).includes('LD_PRELOAD=/models/preloaded.so'));
  await project.shows('fettle status', /folder for it is lost/);
  await project.sh(`fettle setup --in-place --receiver ${RECEIVER} --yes`);
  await project.up();
  await project.shows('fettle status', /Send requests to http:\/\/ollama:11434\/v1/);
  await project.root('rm -r /srv/sam/.local/state/*-empty-*');
}

/** The files and the container are made as 0.7.0 left them. Its override lacks only the checksum. */
async function convertsFormerFolder(project) {
  await project.sh(`mv ${OWN} .fettle; rm .fettle/override.yaml .fettle/copy/override; echo '*' >.fettle/.gitignore
    sed -i '/fettle.folder/d; s|/srv/sam/[^:]*/copy|./.fettle/copy|' compose.override.yaml`);
  await project.up();
  await project.untilHealthy();
  assert.match(await project.sh('fettle setup --in-place --yes --replace; test -e .fettle/copy; rm *.edited-*'), /run setup once more/);
  await project.up();
  await project.sh(`fettle setup --in-place; test ! -e .fettle; grep -rq secret-hook ${OWN}/copy/services`);
}

async function outlastsCleaning(project) {
  await project.root(': >/srv/alerts');
  await project.untilHealthy();
  await project.sh('git clean -fdx');
  await project.shows('fettle status', /override was removed/);
  await project.sh('docker compose --profile big up -d');
  await project.shows('cat /srv/alerts', /is not watched.*override was removed/);
  await project.sh('fettle setup --in-place --yes; docker compose --profile big down; docker volume rm ai_fettle-ollama');
  await project.up();
  await project.untilHealthy();
}

async function outlastsPackage(project) {
  assert.match(await project.root('dpkg --remove fettle'), /Compose projects go on with their own copy/);
  await project.sh('docker compose restart ollama');
  await project.up();
  await eventually(() => project.sh('docker compose exec -T ollama /.fettle/fettle status --check'), WITHIN_MS);
  await project.root('dpkg -i --force-depends --force-unsafe-io /srv/fettle.deb');
}

async function uninstalls(project) {
  assert.match(await project.sh('fettle uninstall --yes'), /docker compose --profile big up -d/);
  await project.sh('docker restart ai-ollama-1');
  await project.up();
  await project.sh(`fettle uninstall --yes; test ! -e ${OWN}; test ! -e compose.override.yaml`);
  await assert.rejects(project.pidIn(OLLAMA, 'fettled'));
}

async function keepsOwnOverride(project) {
  await project.sh(`echo 'services: {ollama: {entrypoint: "ollama \${VERB}", environment: {OWN: 1}}}' >compose.override.yaml
    printf VERB=serve >>.env; cp .env ../sam/env; git add .; docker compose --profile big up -d
    fettle setup --in-place --receiver ${RECEIVER} --yes; git clean -fdx; sed -i s/VERB=serve/VERB=start/ .env ../sam/env`);
  await project.up();
  await project.untilHealthy();
  assert.match(await project.root(`cat /proc/${await project.pidIn(OLLAMA, 'ollama')}/cmdline`), /start/);
  await project.sh('docker exec ai-ollama-1 printenv OWN; fettle uninstall --yes; cmp .env ../sam/env; rm compose.override.yaml');
  await project.up();
}

async function namesItsFile(project) {
  await project.sh(`echo 'services: {ollama: {environment: {OF_PROD: 1}}}' >prod.yaml; docker compose -f compose.yaml -f prod.yaml up -d`);
  const compose = 'docker compose --profile big -f compose.yaml -f prod.yaml -f compose.fettle.yaml';
  assert.ok((await project.sh(`fettle setup --in-place --receiver ${RECEIVER} --yes`)).includes(`${compose} up -d`));
  await project.up(compose);
  await project.shows('fettle --name llama runs', /restart/);
  await project.sh('docker exec ai-ollama-1 printenv OF_PROD');
}

const STEPS = {
  'two engines get Fettle, and keep their address, user, health check and environment': setsUp,
  'a crash and a hang lose no request': repairs,
  'commands of Fettle and of Compose reach the engines': takesCommands,
  'later edits count, and a change of what was copied is told': followsEdits,
  'an engine that cannot be moved any more serves without Fettle, and that is alerted': givesWay,
  'a lost GPU causes an alert and one exit': exitsOnceForGpu,
  'setup refreshes the copy, which needs nothing of the image': refreshesCopy,
  'the engines start without the copy or its settings, and setup replaces those': replacesLostFolder,
  'setup moves a folder of 0.7.0 out of the project': convertsFormerFolder,
  'Fettle outlasts the volumes, and reports an override that was cleaned away': outlastsCleaning,
  'the project outlasts the package': outlastsPackage,
  'uninstall gives the engines back': uninstalls,
  'a plain `up` keeps Fettle beside an override of the project, also after `git clean`': keepsOwnOverride,
  'with -f the override has a name of its own, and the history was kept': namesItsFile,
};

test('Fettle as the entrypoint of Compose services', { skip, timeout: 15 * WITHIN_MS }, () => Scene.play(async (scene) => {
  const project = await Project.boot(scene);
  for (const [title, step] of Object.entries(STEPS)) {
    await step(project).catch(async (error) => {
      const logs = await project.sh('fettle status || true; docker compose --profile big logs --tail 14; cat /srv/alerts').catch(String);
      throw new Error(`${title}: ${error.stack}\n${logs}`);
    });
  }
}));
