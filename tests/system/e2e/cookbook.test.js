// Each recipe of etc/cookbook on a booted host, with the installed fettled and gateway. They run side by side, so each
// gets its own names, ports and GPU. Times and sizes are shortened. The engines and GPUs are stand-ins; the plugin is real.
'use strict';

const assert = require('node:assert');
const fs = require('node:fs');
const path = require('node:path');
const { test } = require('node:test');
const { eventually } = require('../../support/js/eventually.js');
const { LIBRARY, missing } = require('../../support/js/nvml_double.js');
const { ROOT, Scene } = require('../../support/js/scene.js');
const { SystemdHost, addFiles, inHost, install, skipWithoutRoot, userManagerFiles } = require('../../support/js/systemd_host.js');

const WITHIN_MS = 180000;
const COOKBOOK = path.join(ROOT, 'etc/cookbook');
const NAMES = fs.readdirSync(COOKBOOK).filter((file) => file.endsWith('.yaml')).map((file) => path.parse(file).name);
const INSIDE = inHost(path.join(ROOT, 'tests/support/js/inside'));
const ON_GPU = ['gpu-lost', 'shared-gpu', 'too-hot', 'vram-full'];
const portOf = (name) => 8100 + [...NAMES, 'second'].indexOf(name);
/** By this name Fettle knows that the process computes, so that its idleness confirms a hang. */
const engine = (name) => `/srv/llama-server ${INSIDE}/moody_server.js ${portOf(name)}`;
const unitOf = (name) => `[Service]\nExecStart=${engine(name)}\n`;
const textOf = (name) => fs.readFileSync(path.join(COOKBOOK, `${name}.yaml`), 'utf8').replace(/^tests:[^]*/m, '');

const specOf = (name) => textOf(name).replace(/^(receivers|route):.*\n/gm, '')
  .replace(/\bchat\b/g, name).replace(/engine\.service/g, `${name}.service`).replace(/engine: \w+/g, 'engine: moody')
  .replace(/:(8000|11434)/, `:${portOf(name)}`).replace(':8001', `:${portOf('second')}`).replace(':8080', `:${portOf(name) + 100}`)
  .replaceAll('gpus: [0]', `gpus: [${ON_GPU.indexOf(name)}]`)
  .replace(/trigger: (\w+)/, 'trigger: {verdict: $1}').replaceAll('trigger: {', `trigger: {services: ${name}, `)
  .replace(/for: \w+/g, 'for: 2s').replace('daily 04:00', 'every 1m').replace('30GiB', '200MiB').replace('> 1h', '> 10s');

/** Exactly what the recipes' comments ask for. */
function allowList() {
  const allow = { gateway: NAMES.map((name) => `127.0.0.1:${portOf(name) + 100}`) };
  for (const [, key, entries] of NAMES.flatMap((name) => [...(/allow: .*/.exec(specOf(name))?.[0] ?? '').matchAll(/(\w+): \[(.*?)\]/g)])) {
    allow[key] = [...new Set([...allow[key] ?? [], ...entries.split(', ')])];
  }
  return allow;
}

const FILES = {
  ...userManagerFiles,
  ...Object.fromEntries(NAMES.map((name) => [`srv/spec/${name}.yaml`, specOf(name)])),
  ...Object.fromEntries([...NAMES, 'second'].map((name) => [`etc/systemd/system/${name}.service`, unitOf(name)])),
  'etc/systemd/user/user-unit.service': unitOf('user-unit'),
  'etc/fettle/fettled.yaml': `name: gpu1\nspec: [/srv/spec/*.yaml]\nallow: ${JSON.stringify(allowList())}\n`,
  'srv/spec/common.yaml': `version: 2
engines: [{name: moody, probes: [{name: port, kind: tcp, interval: 1s, fall: 2}, {name: traffic, kind: director, interval: 1s},
  {name: canary, kind: inference, interval: 5s, timeout: 20s, fall: 2, rise: 1, start_period: 5m}]}]
receivers: [{name: oncall, kind: ntfy, url: "http://127.0.0.1:9099/topic"}]\nroute: {receiver: oncall}\n`,
  'srv/gpus': ON_GPU.map((_, i) => `uuid=GPU-0000000${i}-1111-2222-3333-444444444444 pci=0000:3${i}:00 memory_total=${100 * 2 ** 20} pids= temperature=60 error=0\n`).join(''),
  'srv/models/weights': 'w',
  'usr/bin/virsh': '#!/bin/sh\nexec systemctl start start-vm\n',
  'usr/local/bin/ollama': '#!/bin/sh\nexec curl -s "$OLLAMA_HOST/api/generate" -d "$(id -un) in $HOME: $*"\n',
  'usr/local/bin/restart-engine': `#!/bin/sh\nnohup ${engine('no-unit')} >/dev/null 2>&1 &\n`,
  'usr/local/lib/fettle/drop-cache.sh': fs.readFileSync(path.join(COOKBOOK, 'drop-cache.sh'), 'utf8'),
};

async function furnish(tree) {
  await install(tree, '/usr');
  addFiles(tree, FILES);
  const copy = (from, to) => fs.cpSync(path.resolve(ROOT, from), path.join(tree, to), { recursive: true });
  copy('build/unpacked/monitoring-plugins-basic/usr/lib/nagios', 'usr/lib/nagios');
  copy(LIBRARY, `srv/nvml/${path.basename(LIBRARY)}`);
  fs.symlinkSync(process.execPath, path.join(tree, 'srv/llama-server'));
}

/** One recipe's engine, and what a story does with it. */
class Recipe {
  constructor(host, name) {
    Object.assign(this, { host, name });
  }

  sh(script) {
    return this.host.run('sh', '-c', `{ ${script}; } 2>&1 || true`);
  }

  async shows(script, pattern) {
    await eventually(async () => assert.match(await this.sh(`sleep 2; ${script}`), pattern), WITHIN_MS)
      .catch(async (error) => assert.fail(`${error.message}\n${await this.sh(`fettle why ${this.name}-a; journalctl -o cat -u fettled | grep ${this.name}`)}`));
  }

  async pid(name = this.name) {
    return Number(await this.sh(`pgrep -fx '${engine(name)}'`));
  }

  async crash() {
    await this.sh(`kill -KILL ${this.first}`);
  }

  mood(mood) {
    return this.sh(`curl -s 127.0.0.1:${portOf(this.name)}/mood/${encodeURIComponent(mood)}`);
  }

  gpu(key, value) {
    return this.sh(`flock /srv sed -i '${ON_GPU.indexOf(this.name) + 1}s/${key}=[^ ]*/${key}=${value}/' /srv/gpus`);
  }

  logs(pattern) {
    return this.shows(`journalctl -o cat -u ${this.name}`, pattern);
  }

  ran(playbook = this.name) {
    return this.shows(`fettle runs | grep ' ${this.name}-a '`, new RegExp(` ${playbook} .*succeeded`));
  }

  async restartedBy(playbook) {
    await this.ran(playbook);
    await this.shows(`curl -s 127.0.0.1:${portOf(this.name) + 100}/v1/chat/completions -d '{"model":"reciter","messages":[{"role":"user","content":"Hi"}]}'`, /Rivers/);
    assert.notStrictEqual(await this.pid(), this.first);
  }

  async restartedQuietly() {
    await this.restartedBy(this.name);
    assert.strictEqual(await this.sh(`grep -s ${this.name} /srv/alerts`), '');
  }
}

const BUILT_IN = 'builtin-restart';
const STORIES = {
  'gpu-lost': (it) => it.gpu('error', 15).then(() => it.shows('cat /srv/alerts', /gpu-lost does not serve.*GPU/)),
  'keep-loaded': (it) => it.mood('unloaded').then(() => it.logs(/ollama in \/srv\/ollama: run llama3.2/)),
  'log-line': (it) => it.mood('warning: No usable GPU found').then(() => it.restartedQuietly()),
  'memory-limit': (it) => it.mood('leaks').then(() => it.restartedQuietly()),
  'nightly': (it) => it.restartedQuietly(),
  'no-unit': (it) => it.crash().then(() => it.restartedBy(BUILT_IN)),
  'nonsense': (it) => it.mood('garbles').then(() => it.restartedBy(BUILT_IN)),
  'on-cpu': (it) => it.mood('cpu').then(() => it.restartedQuietly()),
  'script-probe': (it) => it.mood('unloaded').then(() => it.restartedBy(BUILT_IN)).then(() => it.shows('journalctl -u fettled | grep script-probe', /HTTP CRITICAL/)),
  'start-vm': (it) => it.crash().then(() => it.restartedBy()),
  'too-hot': (it) => it.gpu('temperature', 91).then(() => it.shows('cat /srv/alerts', /has 91 degrees.*load average/)),
  'unload-when-idle': (it) => it.logs(/"keep_alive": ?0/),
  'user-unit': (it) => it.crash().then(() => it.restartedBy(BUILT_IN)),
  'warm-up': (it) => it.ran().then(() => it.crash()).then(() => it.logs(/(listening[^]*"keep_alive": ?-1[^]*){2}/)),
  'page-cache': async (it) => {
    await it.crash();
    await it.restartedBy();
    await it.shows("fettle runs $(fettle runs | awk '/ page-cache .*page-cache-a/ { print $1; exit }')", /free.*exit code 0/);
  },
  'shared-gpu': async (it) => {
    await it.sh(`kill -KILL ${it.first} ${await it.pid('second')}`);
    await it.shows('journalctl -o cat -u shared-gpu -u second | grep ^l | tail -n +5', /^(loading\nlistening\n){2}$/);
  },
  'unload-when-hung': async (it) => {
    await it.mood('hangs');
    await it.ran();
    assert.strictEqual(await it.pid(), it.first);
  },
  'vram-full': async (it) => {
    await it.gpu('pids', `${it.first}:60,1:39`);
    await it.shows('cat /srv/alerts', /playbook `vram-full`.*stopped/);
    assert.strictEqual(await it.pid(), 0);
    await it.gpu('pids', '1:5');
    await it.restartedBy('vram-free');
    assert.doesNotMatch(await it.sh('fettle runs | grep vram-full-a'), /builtin-restart/);
  },
};

test('each recipe has at most 15 lines beside its service', () => {
  for (const name of NAMES) assert.ok((/^( {4}probes|playbooks):[^]*/m.exec(textOf(name))?.[0] ?? '').trim().split('\n').length <= 15, name);
});

test('the recipes work', { skip: skipWithoutRoot(__filename) || missing(), concurrency: true, timeout: 3 * WITHIN_MS }, (t) => Scene.play(async (scene) => {
  const host = await SystemdHost.boot(scene, furnish);
  await host.run('sh', '-ec', `systemd-sysusers; useradd -m -d /srv/alice -u 4242 alice; useradd -m -d /srv/ollama ollama
    systemd-run ${process.execPath} ${INSIDE}/pager.js 9099 /srv/alerts
    systemctl start user@4242 second ${NAMES.filter((name) => !name.endsWith('-unit')).join(' ')}
    setpriv --reuid alice --regid alice --init-groups env XDG_RUNTIME_DIR=/run/user/4242 sh -c 'systemctl --user start user-unit; /usr/local/bin/restart-engine'
    systemctl set-environment LD_LIBRARY_PATH=/srv/nvml NVML_DOUBLE_STATE=/srv/gpus`);
  const recipes = NAMES.map((name) => new Recipe(host, name));
  await Promise.all([...NAMES, 'second'].map((name) => recipes[0].shows(`curl -s 127.0.0.1:${portOf(name)}/v1/models`, /reciter/)));
  for (const it of recipes) it.first = await it.pid();
  await host.run('sh', '-ec', 'systemctl start fettle-gateway; fettled --check; systemctl start fettled');
  await recipes[0].shows('fettle nodes | grep -cw healthy', new RegExp(`^${NAMES.length + 1}\n`));
  await Promise.all(recipes.map((it) => t.test(it.name, () => STORIES[it.name](it))));
}));
