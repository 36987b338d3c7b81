// Records what a real Podman or dockerd answers on Docker's API into data/RUNTIME/: each NAME.http holds
// one response as it came, and requests.txt the request of each. Needs root.
// Usage: node tests/actions/record_runtime.js podman|docker
'use strict';

const assert = require('node:assert');
const fs = require('node:fs');
const net = require('node:net');
const path = require('node:path');
const { runtimeNamed } = require('../support/js/container_engines.js');
const { composeLabels, IMAGE } = require('../support/js/container_runtime.js');
const { eventually } = require('../support/js/eventually.js');
const { Scene } = require('../support/js/scene.js');
const { SystemdHost } = require('../support/js/systemd_host.js');

const Runtime = runtimeNamed(process.argv[2]);
const FOLDER = path.join(__dirname, 'data', process.argv[2]);
const ANSWER_MS = 30000;
const VERSION = '/v1.40';
const DEAF = 'echo to stdout; echo to stderr >&2; exec sleep infinity'; // process 1 ignores SIGTERM

const filters = (wanted) => `filters=${encodeURIComponent(JSON.stringify(wanted))}`;
const nowInSeconds = () => Math.floor(Date.now() / 1000);

class Recorder {
  constructor(runtime) {
    this.runtime = runtime;
    this.began = nowInSeconds() - 1;
    this.requests = [];
  }

  async record(name, method, where) {
    const socket = net.connect(this.runtime.socketPath);
    socket.setTimeout(ANSWER_MS, () => socket.destroy(new Error(`no end of ${where}`)));
    socket.write(`${method} ${where} HTTP/1.1\r\nHost: runtime\r\nConnection: close\r\n\r\n`);
    fs.writeFileSync(path.join(FOLDER, `${name}.http`), Buffer.concat(await socket.toArray()));
    this.requests.push(`${name}: ${method} ${where}\n`);
  }

  inspect(state, container) {
    return this.record(`inspect_${state}`, 'GET', `${VERSION}/containers/${container}/json`);
  }

  events(after, container) {
    const query = `since=${this.began}&until=${nowInSeconds() + 1}&${filters({ container: [container] })}`;
    return this.record(`events_${after}`, 'GET', `${VERSION}/events?${query}`);
  }

  logs(name, container) {
    return this.record(name, 'GET', `${VERSION}/containers/${container}/logs?stdout=1&stderr=1&tail=60`);
  }

  shell(name, script, ...options) {
    return this.runtime.run('run', '--detach', '--name', name, '--entrypoint', 'sh', ...options, IMAGE, '-c', script);
  }

  until(container, wanted) {
    return eventually(async () => assert(wanted(await this.runtime.inspect(container)), container));
  }

  untilStatus(container, status) {
    return this.until(container, ({ State }) => State.Status === status);
  }
}

async function recordRunning(recorder) {
  const { runtime } = recorder;
  await runtime.startEngine('llm-chat-1', 8101, [...composeLabels('llm', 'chat'), '--restart', 'unless-stopped']);
  await runtime.run('create', '--name', 'created', IMAGE);
  await recorder.shell('plain', DEAF);
  await recorder.shell('terminal', DEAF, '--tty');
  const label = ['com.docker.compose.project=llm', 'com.docker.compose.service=chat'];
  await recorder.record('version', 'GET', '/version');
  await recorder.record('list', 'GET', `${VERSION}/containers/json?all=1`);
  await recorder.record('list_by_labels', 'GET', `${VERSION}/containers/json?all=1&${filters({ label })}`);
  await recorder.record('not_found', 'GET', `${VERSION}/containers/missing/json`);
  await recorder.inspect('created', 'created');
  await recorder.inspect('running', 'llm-chat-1');
  await recorder.logs('logs', 'plain');
  await recorder.logs('logs_terminal', 'terminal');
  await runtime.run('pause', 'plain');
  await recorder.inspect('paused', 'plain');
}

async function recordEnds(recorder) {
  const { runtime } = recorder;
  for (const name of ['stopped', 'killed', 'crashed', 'restarted']) await recorder.shell(name, DEAF);
  const stop = runtime.run('stop', '--time', '3', 'stopped');
  await eventually(async () => assert(await runtime.isStopping('stopped')));
  await recorder.inspect('stopping', 'stopped');
  await stop;
  await runtime.run('kill', 'killed');
  await runtime.crash('crashed');
  for (const name of ['stopped', 'killed', 'crashed']) {
    await recorder.untilStatus(name, 'exited');
    await recorder.inspect(name, name);
    await recorder.events(name, name);
  }
  await runtime.run('stop', 'llm-chat-1');
  await recorder.inspect('stopped_with_policy', 'llm-chat-1');
  await recorder.events('stopped_with_policy', 'llm-chat-1');
  await recorder.record('restart', 'POST', `${VERSION}/containers/restarted/restart?t=1`);
  await recorder.inspect('restarted', 'restarted');
  await recorder.events('restarted', 'restarted');
  await recorder.shell('loop', 'echo out of memory >&2; sleep 1; exit 1', '--restart', 'always');
  await recorder.until('loop', ({ RestartCount }) => RestartCount >= 2);
  await recorder.inspect('crash_loop', 'loop');
  await recorder.events('crash_loop', 'loop');
}

if (Runtime.skip(__filename)) process.exit(2);
Scene.play(async (scene) => {
  const recorder = new Recorder(await Runtime.start(await SystemdHost.boot(scene, Runtime.furnish, Runtime.shared)));
  fs.mkdirSync(FOLDER, { recursive: true });
  await recordRunning(recorder);
  await recordEnds(recorder);
  fs.writeFileSync(path.join(FOLDER, 'requests.txt'), recorder.requests.join(''));
});
