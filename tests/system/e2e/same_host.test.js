// The same host with and without Fettle, for each way and engine. The owner does the same on both, and after each step the
// same clients must be served and refused. Only the healing may differ.
'use strict';

const assert = require('node:assert');
const fs = require('node:fs');
const path = require('node:path');
const device = require('../../bench/downtime/device.js');
const { ENGINES, ENGINE_PORT } = require('../../bench/downtime/engines.js');
const { PROGRAMS, PROJECT } = require('../../bench/downtime/forms.js');
const { WAYS } = require('../../bench/downtime/guards.js');
const { unavailable } = require('../../engines/servers.js');
const { Docker } = require('../../support/js/docker_host.js');
const { eventually } = require('../../support/js/eventually.js');
const { skipWithoutRoot } = require('../../support/js/systemd_host.js');
const { Box, UPGRADE, USER, WITHIN_MS, inTurn, installPackage, startByHand, table } = require('./way_box.js');

const [OWN_IP, OTHER_IP] = ['10.88.0.1', '10.88.0.2'];
const NEW_PORT = ENGINE_PORT + 1;
const KEY = 's3cret';
const ORIGIN = 'https://chat.example.org';
const REFUSED = '000';
/** Longer than the 30 s that Fettle gives a stop at least, and shorter than the owner's timeout. */
const [SAVE_SECONDS, STOP_SECONDS] = [35, 55];
const [SAVES, SAVED] = ['saves', 'saved'].map((name) => `${device.FOLDER}/${name}`);
const UNIT_FILE = '/etc/systemd/system/engine.service';
const COMPOSE_FILE = `${PROJECT}/compose.yaml`;

const ADD_OTHER_HOST = `ip netns add other; ip link add own type veth peer name eth0 netns other
  ip address add ${OWN_IP}/24 dev own; ip link set own up; ip -n other address add ${OTHER_IP}/24 dev eth0; ip -n other link set eth0 up`;
const END_BY_HAND = `pid=$(cat ${device.MAIN_PID}); kill $pid || true; while [ -e /proc/$pid/exe ]; do sleep 0.1; done`;

const composeText = (project, { words, variables }) => JSON.stringify({
  volumes: project.volumes,
  services: {
    engine: {
      ...project.services.engine, command: words.slice(1), environment: variables, stop_grace_period: `${STOP_SECONDS}s`,
      ports: [ENGINE_PORT, NEW_PORT].map((port) => `${port}:${port}`),
    },
  },
});

const unitText = ({ words, variables }) => `[Service]\nUser=${USER}\nRestart=on-failure\nTimeoutStopSec=${STOP_SECONDS}
ExecStart=${PROGRAMS}/${words.join(' ')}\nEnvironment=${variables.join(' ')}\n[Install]\nWantedBy=multi-user.target\n`;

/** How each owner applies an edit and restarts the engine without Fettle's commands, and where Fettle keeps its data. */
const HABITS = {
  command: {
    apply: (twin) => (twin.hasFettle ? twin.asOwner(WAYS.command.install(twin.launch)) : HABITS.command.restart(twin)),
    restart: (twin) => twin.asOwner(twin.hasFettle ? 'systemctl --user restart fettle-up-chat' : `${END_BY_HAND}; ${startByHand(twin.launch)}`),
    stop: (twin) => twin.asOwner(twin.hasFettle ? 'systemctl --user stop fettle-up-chat' : END_BY_HAND),
    folders: [`/srv/${USER}`],
  },
  unit: {
    async apply(twin) {
      await twin.host.put(UNIT_FILE, unitText(twin.launch));
      await twin.asRoot('systemctl daemon-reload; systemctl reset-failed; systemctl restart engine');
    },
    restart: (twin) => twin.asRoot(`systemctl restart ${twin.hasFettle ? 'fettle-gateway fettled || true; systemctl restart ' : ''}engine`),
    stop: (twin) => twin.asRoot(`systemctl stop ${twin.hasFettle ? 'fettled fettle-gateway' : ''} engine`),
    folders: ['/var/lib/fettle', '/var/lib/fettle-gateway'],
  },
  compose: {
    async apply(twin) {
      await twin.host.put(COMPOSE_FILE, composeText(JSON.parse(await twin.asRoot(`cat ${COMPOSE_FILE}`)), twin.launch));
      await twin.asOwner('docker compose up -d');
    },
    restart: (twin) => twin.asOwner('docker compose restart'),
    stop: (twin) => twin.asOwner('docker compose stop'),
    folders: ['/var/lib/docker/volumes'],
  },
};

/** One of the two hosts. */
class Twin extends Box {
  hasFettle = false;

  constructor(way, engine) {
    super(way, engine, { ip: '0.0.0.0', furnish: (tree) => this.#furnish(tree) });
    this.habits = HABITS[way];
    this.edits = { ip: '0.0.0.0', port: ENGINE_PORT, words: [], variables: [] };
  }

  /** While the file SAVES exists, the engine's start script stays, and takes long at SIGTERM. */
  #furnish(tree) {
    const change = (file, edit) => fs.writeFileSync(path.join(tree, file), edit(fs.readFileSync(path.join(tree, file), 'utf8')));
    change(`${PROGRAMS}/${this.launch.words[0]}`, (text) => text.replace(/^exec (env -u .*)$/m, (line, command) => `if [ -e ${SAVES} ]; then
  ${command} &
  trap 'trap "" TERM; kill $!; sleep ${SAVE_SECONDS} && : >${SAVED}; exit' TERM
  wait; exit
fi
${line}`));
    if (this.owner.inCompose) change(COMPOSE_FILE, (text) => composeText(JSON.parse(text), this.launch));
    else change(UNIT_FILE, () => unitText(this.launch));
  }

  edit(more) {
    const { ip, port, words, variables } = Object.assign(this.edits, more);
    const plain = ENGINES[this.engine].launch(ip, this.machine);
    const atPort = (word) => word.replace(String(ENGINE_PORT), String(port));
    this.launch = { words: [...plain.words.map(atPort), ...words], variables: [...plain.variables.map(atPort), ...variables] };
    return this.habits.apply(this);
  }

  async reboot() {
    await this.host.reboot();
    await this.asRoot(ADD_OTHER_HOST);
    if (!this.hasFettle) await this.asOwner(this.owner.startAfterBoot?.(this.launch) ?? '');
  }

  /** The status code for each client that is not refused. The other host also tries every other port that listens. */
  async doors() {
    const body = JSON.stringify({ model: ENGINES[this.engine].model, max_tokens: 2, messages: [{ role: 'user', content: 'hi' }] });
    const lines = await this.asRoot(`set +e; sleep 1
      ask() { who=$1 from=$2 to=$3; shift 3; echo "$who $($from curl -s -o /dev/null -m 4 -w '%{http_code}' "$@" \
        -H content-type:application/json -d '${body}' $to/v1/chat/completions)"; }
      other='ip netns exec other'
      for port in ${ENGINE_PORT} ${NEW_PORT}; do for prefix in '' /llm; do for client in "own 127.0.0.1" "other ${OWN_IP} $other"; do
        set -- $client; name=$1:$port$prefix url=$2:$port$prefix; shift 2
        ask $name "$*" $url
        ask $name+key "$*" $url -H 'Authorization: Bearer ${KEY}'
        ask $name+origin "$*" $url -H 'Authorization: Bearer ${KEY}' -H 'Origin: ${ORIGIN}'
      done; done; done
      for port in $(ss -Hltn | awk '{ sub(/.*:/, "", $4); print $4 }' | sort -u | grep -vx -e ${ENGINE_PORT} -e ${NEW_PORT} -e 9099); do
        ask other:$port "$other" ${OWN_IP}:$port
      done`);
    return Object.fromEntries(lines.trim().split('\n').map((line) => line.split(' ')).filter(([, status]) => status !== REFUSED));
  }
}

const locked = (engine) => (engine === 'ollama' ? { variables: [`OLLAMA_ORIGINS=${ORIGIN}`] } : { words: ['--api-key', KEY] });
const served = { [`other:${NEW_PORT}+origin`]: '200' };

/**
 * `act` is done on both hosts. `shows` are the codes that the host without Fettle must then give, so that two dead hosts do not
 * pass. With `alerts`, the receiver must get that text, and otherwise Fettle must say that all is well.
 */
const STEPS = {
  'nothing changes': { act: async () => {}, shows: { [`other:${ENGINE_PORT}`]: '200' } },
  'closes the engine to other hosts': {
    act: (twin) => twin.edit({ ip: '127.0.0.1' }),
    // In a container, that also closes the published port.
    shows: (way) => ({ [`other:${ENGINE_PORT}`]: undefined, [`own:${ENGINE_PORT}`]: way === 'compose' ? undefined : '200' }),
  },
  'opens it at another port': {
    act: (twin) => twin.edit({ ip: '0.0.0.0', port: NEW_PORT }),
    shows: { [`own:${ENGINE_PORT}`]: undefined, [`other:${NEW_PORT}`]: '200' },
  },
  "sets a key, or Ollama's origins": {
    act: (twin) => twin.edit(locked(twin.engine)),
    shows: (_, engine) => ({ ...served, [`other:${NEW_PORT}`]: engine === 'ollama' ? '200' : '401' }),
  },
  'gives it a prefix that Fettle cannot relay': {
    only: (way, engine) => way !== 'command' && engine === 'llamacpp', // `--install` refuses that command
    act: (twin) => twin.edit({ words: ['--api-prefix', '/llm'] }),
    shows: { [`other:${NEW_PORT}/llm`]: '200' },
    alerts: /at its own address/,
  },
  'takes the flags back': { act: (twin) => twin.edit({ words: [] }), shows: served },
  reboots: { act: (twin) => twin.reboot(), shows: served },
  'upgrades Fettle': {
    async act(twin) {
      if (!twin.hasFettle) return;
      await twin.asRoot(installPackage(UPGRADE));
      await twin.asOwner(twin.owner.upgrade?.(twin.launch) ?? '');
      await twin.untilRunning(UPGRADE);
    },
    shows: served,
  },
  'restarts an engine that saves its state': {
    async act(twin) {
      await twin.asRoot(`touch ${SAVES}`);
      await twin.habits.restart(twin);
      await eventually(async () => assert.strictEqual((await twin.doors())[Object.keys(served)[0]], '200'), WITHIN_MS);
      if (twin.hasFettle) await untilWell(twin);
      await twin.asRoot(`rm ${SAVES}`);
      await (twin.hasFettle ? twin.asOwner(`setsid --fork ${twin.way.cli} restart >/dev/null 2>&1`) : twin.habits.restart(twin));
      await eventually(() => twin.asRoot(`sleep 1; test -e ${SAVED}`), WITHIN_MS);
    },
    shows: served,
  },
  'fills the disk, and restarts': {
    async act(twin) {
      await twin.habits.stop(twin);
      for (const folder of twin.habits.folders) {
        await twin.asRoot(`mkdir -p ${folder}; small=$(mktemp -d); mount -t tmpfs -o size=$(($(du -sm ${folder} | cut -f1) + 8))m small $small
          cp -a ${folder}/. $small; mount --bind $small ${folder}; cat /dev/zero >${folder}/download 2>/dev/null || true`);
      }
      await twin.habits.restart(twin);
    },
    shows: served,
    alerts: /full|space/,
  },
  'cleans the project, and reboots': {
    async act(twin) {
      await twin.asUser(`cd ${PROJECT}; git init -q; [ ! -e compose.yaml ] || git add compose.yaml; git clean -fdx`);
      await twin.reboot();
    },
    shows: served,
    alerts: (way) => way === 'compose' && /override was removed/,
  },
  "loses Fettle's gateway to a damaged file, and restarts": {
    only: (way) => way !== 'compose', // it has its own copy
    async act(twin) {
      await twin.habits.stop(twin);
      await twin.asRoot('rm -f /usr/sbin/fettle-gateway; install /bin/false /usr/sbin/fettle-gateway');
      await twin.habits.restart(twin);
    },
    shows: served,
    alerts: /at its own address/,
  },
};

/** So Fettle has not passed a step by staying away. */
const untilWell = (twin) => eventually(() => twin.asOwner(`sleep 1; ${twin.way.cli} status --check`), WITHIN_MS);

async function compare(plain, guarded, { act, shows, alerts }, way) {
  const before = guarded.alerts.length;
  const news = () => guarded.alerts.slice(before);
  await Promise.all([act(plain), act(guarded)]);
  const [wanted, alert] = [shows, alerts].map((one) => (typeof one === 'function' ? one(way, plain.engine) : one));
  await eventually(async () => {
    const [without, withFettle] = await Promise.all([plain.doors(), guarded.doors()]);
    assert.deepStrictEqual(Object.fromEntries(Object.keys(wanted).map((client) => [client, without[client]])), wanted);
    assert.deepStrictEqual(withFettle, without);
  }, WITHIN_MS);
  if (alert) return eventually(() => assert.match(news().map(({ text }) => text).join('\n'), alert), WITHIN_MS);
  await untilWell(guarded);
  assert.deepStrictEqual(news().filter(({ severity }) => severity === 'critical'), []);
}

const sideBySide = (names) => async (row, scene, way, engine, boxes) => {
  const [plain, guarded] = [new Twin(way, engine), new Twin(way, engine)];
  boxes.push(guarded);
  for (const twin of [plain, guarded]) {
    await twin.boot(scene, { withClient: false });
    await twin.asRoot(ADD_OTHER_HOST);
    await eventually(async () => assert.strictEqual((await twin.doors())[`own:${ENGINE_PORT}`], '200'), WITHIN_MS);
  }
  await guarded.install();
  guarded.hasFettle = true;
  const chosen = names.filter((name) => STEPS[name].only?.(way, engine) ?? true);
  await inTurn(row, chosen.map((name) => [name, () => compare(plain, guarded, STEPS[name], way)]));
  await Promise.all([plain, guarded].map((twin) => twin.habits.stop(twin).catch(() => {})));
};

table('every way, real engine and step', {
  skip: Docker.skip(__filename) || unavailable('llamacpp') || unavailable('ollama'),
  ways: Object.keys(WAYS), engines: ['llamacpp', 'ollama'], upgrades: true, concurrency: 2,
}, sideBySide(Object.keys(STEPS)));
table('without Docker, at the emulated vLLM', { skip: skipWithoutRoot(__filename), ways: ['command', 'unit'], engines: ['vllm'] },
  sideBySide([...Object.keys(STEPS).slice(0, 4), Object.keys(STEPS).at(-1)]));
