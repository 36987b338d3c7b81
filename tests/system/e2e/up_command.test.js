// `fettle up -- COMMAND`, by a user without root: the engine is restarted with all of its processes, it outlives
// each fault of Fettle's programs, and it never outlives `fettle up`. up_engines.test.js has real engines.
'use strict';

const assert = require('node:assert');
const fs = require('node:fs');
const path = require('node:path');
const { test } = require('node:test');
const { eventually } = require('../../support/js/eventually.js');
const { LIBRARY, missing } = require('../../support/js/nvml_double.js');
const { runToEnd } = require('../../support/js/processes.js');
const { Scene, freePort } = require('../../support/js/scene.js');
const { AS_USER, LIMIT, User, story } = require('../../support/js/up_user.js');

const ENGINE = /^\S*node engine\.js/;
const WORKER = /^sleep 600/;
/** Its worker has a session of its own, no parent, and ignores SIGTERM. */
const SCRIPT = `(trap '' TERM; setsid sleep 600 &); echo "in $PWD with $OWN and $2"; exec ${process.execPath} engine.js $1 generic`;

async function commandOf(port) {
  return ['--', 'sh', '-c', SCRIPT, 'sh', String(port ?? await freePort()), '[1,2] --help'];
}

async function serving(user, args = []) {
  const up = await user.up([...args, ...await commandOf()], { OWN: 'mine' });
  await up.says(/is healthy/);
  return up;
}

const noneLeft = (user) => eventually(() => assert.deepStrictEqual(user.processes(), []));

story('a crash is repaired, the response goes on, and the worker ends with its engine', async (user) => {
  const receiver = await user.receiver();
  const up = await serving(user, ['--receiver', receiver.url]);
  assert.ok(up.output.includes(`in ${user.home} with mine and [1,2] --help\n`), up.output);
  assert.strictEqual(user.processes(/engine\.js|hook/).length, 1, 'only the engine shows its command');
  await up.says(/now go on/);
  await eventually(async () => assert.doesNotMatch(await user.fettle(0, ['doctor']), /cannot restart/));
  await user.fettle(0, ['alert', 'test', 'oncall']);
  assert.strictEqual(receiver.deliveries.length, 1);
  assert.match(receiver.deliveries[0].text, /: Fettle reaches you here/);

  // A crash during the agreement questions would be an incident of its own.
  const nodes = async (...name) => JSON.parse(await user.fettle(0, ['nodes', ...name, '--output', 'json']));
  const [{ name }] = (await nodes()).nodes;
  await eventually(async () => assert.notStrictEqual((await nodes(name)).agreement.models.length, 0));
  const [worker] = user.processes(WORKER);
  const chat = await user.heldChat();
  process.kill(user.processes(ENGINE)[0], 'SIGKILL');
  await user.isWhole(chat);
  assert.deepStrictEqual(user.processes(WORKER).map((pid) => pid === worker), [false]);
  await up.says(/inference is down[^]*inference is healthy/);
  assert.doesNotMatch(up.output, /Incident|engine-|fettle-up/, 'one engine has one name');
  const { incidents } = JSON.parse(await user.fettle(0, ['incidents', '--output', 'json']));
  const incident = String(incidents.find((one) => one.node).id);
  assert.match(await user.fettle(0, ['incidents', incident]), /with mine/, 'the log is evidence');

  process.kill(-up.pid, 'SIGINT');
  assert.strictEqual((await up.ended()).end, 0);
  assert.deepStrictEqual(user.processes(), []);
});

story('the engine outlives fettled, the gateway and the session, and is repaired afterwards', async (user) => {
  await serving(user);
  const engine = user.processes(ENGINE);
  for (const program of [/\/fettled /, /\/fettle-gateway /, /^fettle session/]) {
    const isKeeper = (pid) => fs.readFileSync(`/proc/${pid}/comm`, 'utf8') === 'fettle-keeper\n';
    const victim = user.processes(program).find((pid) => !isKeeper(pid));
    process.kill(victim, 'SIGKILL');
    await eventually(async () => {
      assert.ok(user.processes(program).some((pid) => pid !== victim && !isKeeper(pid)));
      assert.match(await user.fettle(0, ['status']), /inference is healthy/);
      await user.isWhole(user.chat('hello'));
    });
  }
  assert.deepStrictEqual(user.processes(ENGINE), engine);
  process.kill(engine[0], 'SIGKILL');
  await user.isWhole(user.chat('hello'));
});

story('no process outlives a kill of any process above the engine', async (user) => {
  for (const victim of [/^fettle up/, /^engine-guard/, /^engine-parent/]) {
    const up = await serving(user);
    process.kill(user.processes(victim)[0], 'SIGKILL');
    assert.notStrictEqual((await up.ended()).end, 0);
    await noneLeft(user);
  }
});

story('an engine that saves its state for 12 s at SIGTERM may finish', async (user) => {
  const saves = `trap 'sleep 12; echo state is saved; exit' TERM; ${process.execPath} engine.js $1 generic & wait`;
  const up = await user.up(['--', 'sh', '-c', saves, 'sh', String(await freePort())]);
  await up.says(/is healthy/);
  process.kill(up.pid, 'SIGTERM');
  await up.says(/state is saved/, 60000);
  assert.strictEqual((await up.ended()).end, 0);
});

story('a first start says what it waits for, and its failure ends the command', async (user) => {
  const up = await user.up(['--', 'sh', '-c', 'setsid sleep 600 & until [ -e go ]; do sleep 0.1; done; echo no such model >&2; exit 42']);
  await up.says(/Waiting for the engine .*no port yet/);
  fs.writeFileSync(path.join(user.home, 'go'), '');
  assert.strictEqual((await up.ended()).end, 42);
  assert.match(up.output, /no such model\nfettle: The engine ended before it was healthy: exit code 42/);
  assert.deepStrictEqual(user.processes(), []);
  assert.match(await user.fettle(1, ['up', '--', 'true']), /must stay in the foreground/);
  assert.match(await user.fettle(127, ['up', '--', './missing']), /cannot run .\/missing: No such file/);
  assert.match(await user.fettle(2, ['up', '--', '/usr/bin/docker', 'run', 'x']), /could not stop it/);
  assert.match(await user.fettle(2, ['up', '--', 'A=1', 'vllm']), /Put A=... before `fettle`/);
  assert.match(await user.fettle(2, ['up', '--receiver', 'nobody', '--', 'true']), /--receiver needs a URL/);
});

story('a planned restart is refused once the program is gone', async (user) => {
  const script = path.join(user.home, 'start.sh');
  fs.writeFileSync(script, '#!/bin/sh\nexec "$@"\n', { mode: 0o755 });
  const up = await user.up(['--', './start.sh', ...(await commandOf()).slice(1)]);
  const [, node] = await up.says(/(\S+) is healthy/);
  fs.rmSync(script);
  await up.says(/start.sh is missing/);
  assert.match(await user.fettle(4, ['restart', node]), /start.sh is missing/);
});

story('a start that fails is reported with what has changed since the last good one', async (user) => {
  const receiver = await user.receiver();
  const script = path.join(user.home, 'start.sh');
  fs.writeFileSync(script, `#!/bin/sh\nexec ${process.execPath} engine.js $1 generic\n`, { mode: 0o755 });
  const args = ['--name', 'chat', '--receiver', receiver.url, '--', './start.sh', String(await freePort()), '--key', 'hush'];
  const alerts = () => receiver.deliveries.map((one) => JSON.stringify(one)).join('\n');
  const up = await user.up(args);
  const [, node] = await up.says(/(\S+) is healthy/);
  await user.isWhole(user.chat('hello'));
  const recordPath = () => fs.readdirSync(user.home, { recursive: true }).find((name) => name.endsWith('/good-starts'));
  const record = await eventually(() => fs.readFileSync(path.join(user.home, recordPath()), 'utf8'));
  assert.doesNotMatch(record, /hush/);

  fs.writeFileSync(script, '#!/bin/sh\necho "error: no such kernel" >&2; exit 3\n');
  process.kill(user.processes(ENGINE)[0], 'SIGKILL');
  const fact = /Since its last good start, the start script has changed\./;
  await eventually(() => assert.match(alerts(), fact));
  assert.match(await user.fettle(0, ['why', node]), fact);
  process.kill(-up.pid, 'SIGINT');
  await up.ended();

  // A new command gets no fettled before it serves.
  await (await user.up([...args, '--wide'])).ended();
  await eventually(() => assert.match(alerts(), /the start script has changed, and the flag `--wide` is new\./));
  assert.doesNotMatch(alerts(), /hush/);
});

story('a log file has its first lines for a playbook, but none from before', async (user) => {
  const receiver = await user.receiver();
  fs.writeFileSync(path.join(user.home, 'engine.log'), 'old: on the CPU\n');
  fs.chmodSync(path.join(user.home, 'engine.log'), 0o666);
  fs.writeFileSync(path.join(user.home, 'own.yaml'), `version: 2
playbooks:
  - name: own
    mode: enforce
    trigger: {log: on the CPU, file: ${user.home}/engine.log}
    limits: {max_attempts: 3}
    steps: [{id: say, action: notify.send, input: {receiver: oncall, text: "\${log.line}"}}]
`);
  const command = `echo "new: on the CPU" >>engine.log; exec ${process.execPath} engine.js ${await freePort()} generic`;
  await user.up(['--file', 'own.yaml', '--receiver', receiver.url, '--', 'sh', '-c', command]);
  await eventually(() => assert.match(JSON.stringify(receiver.deliveries), /new: on the CPU/));
  assert.doesNotMatch(JSON.stringify(receiver.deliveries), /old: /);
});

story('URLs may still follow the two dashes', async (user) => {
  const up = await user.up(['--', (await user.server()).url]);
  await up.says(/restarts no node/);
});

story('a file adds probes and playbooks, and its mistakes show before the engine starts', async (user) => {
  const write = (text) => fs.writeFileSync(path.join(user.home, 'own.yaml'), text);
  write('version: 2\nprobes:\n  - {name: extra, kind: http, paht: /x}\n');
  assert.match(await user.fettle(2, ['up', '--file', 'own.yaml', '--', 'echo', 'ran']), /^own\.yaml:3:.*paht[^\n]*\n$/);
  write(`version: 2
probes:
  - {name: extra, kind: http, path: /v1/models}
playbooks:
  - name: own
    mode: enforce
    trigger: {services: [inference], verdict: down}
    limits: {max_attempts: 3}
    steps:
      - {id: mark, action: exec.run, input: {command: [/usr/bin/touch, ${user.home}/ran]}}
      - {id: restart, action: unit.restart}
      - {id: well, action: wait.healthy}
`);
  const up = await serving(user, ['--file', 'own.yaml']);
  assert.match(await user.fettle(0, ['nodes', /(\S+) is healthy/.exec(up.output)[1]]), /extra/);
  process.kill(user.processes(ENGINE)[0], 'SIGKILL');
  await up.says(/The playbook own runs/);
  await user.isWhole(user.chat('hello'));
  assert.ok(fs.existsSync(path.join(user.home, 'ran')));
});

if (AS_USER.length > 0) {
  story("as a container's first process it yields port 8080, spares other processes, and ends at SIGTERM", async (user) => {
    const container = ['unshare', '--pid', '--net', '--mount-proc', '--kill-child', 'sh', '-c',
      `ip link set lo up; setpriv ${AS_USER.join(' ')} sleep 601 & exec "$@"`, 'sh'];
    const up = user.start(['up', ...await commandOf(8080)], {}, container);
    await up.says(/is healthy/);
    assert.match(up.output, /Send requests to +http:\/\/127.0.0.1:8081\/v1/);
    process.kill(user.processes(ENGINE)[0], 'SIGKILL');
    await up.says(/Starting the engine again[^]*is healthy/);
    const [other] = user.processes(/^sleep 601/);
    process.kill(other, 'SIGKILL');
    await eventually(() => assert.ok(!fs.existsSync(`/proc/${other}`), 'it is reaped'));
    const [first] = user.processes(/^fettle up/);
    process.kill(first, 'SIGTERM');
    await up.says(/Stopping/);
    process.kill(first, 'SIGTERM');
    assert.strictEqual((await up.ended()).end, 0);
  });
}

story("an alert has the operator's advice, and quotes a serving engine's log only where that is wanted", async (user) => {
  const [plain, quoting] = [await user.receiver(), await user.receiver()];
  for (const receiver of [plain, quoting]) {
    const file = user.scene.write('own.yaml', `version: 2\nquiet_crashes: false\nerrors: {"licence * expired": Renew it.}
receivers: [{name: own, kind: webhook, url: "${receiver.url}", quote_logs: ${receiver === quoting}}]\nroute: {receiver: own}\n`);
    const command = await commandOf();
    command[3] = `${process.execPath} engine.js $1 generic; echo Error: the licence of Ann has expired; exit 1`;
    const up = await user.up(['--file', file, ...command]);
    await up.says(/is healthy/);
    process.kill(user.processes(ENGINE)[0], 'SIGKILL');
    const alert = await up.until('the advice arrives', () => receiver.deliveries.find((one) => /Renew it/.test(one.text)));
    assert.strictEqual(JSON.stringify(alert).includes('of Ann'), receiver === quoting, alert.text);
    process.kill(up.pid, 'SIGINT');
    await up.ended();
  }
});

/**
 * It logs each prompt, and fails at a planted one in each way that repeats the text. Then it ends at once, so the
 * gateway's replay ends the next process before a probe has passed.
 */
const ECHOING_ENGINE = `require('node:http').createServer(async (request, response) => {
  if (request.method === 'GET') return response.end(JSON.stringify({ data: [{ id: 'chat', object: 'model' }] }));
  const text = JSON.parse(Buffer.concat(await request.toArray())).messages?.[0].content ?? '';
  if (!text.includes('Zebra')) return response.end(JSON.stringify({ choices: [{ text: 'ok', message: { content: 'ok' } }] }));
  console.log(\`INFO prompt: \${text}\\nERROR the step failed\\nTraceback (most recent call last):\\n  File "a.py", line 1, in f\`);
  console.log(\`ShardError: cannot split \${JSON.stringify(text)}\\nerror: \${text.split('\\n')[0]}\`);
  response.writeHead(500).end(JSON.stringify({ error: { message: \`cannot split \${text}\` } }));
  setTimeout(() => process.exit(1), 500);
}).listen(process.argv[1], '127.0.0.1')`;

story("a user's text that the log and the errors repeat reaches no receiver, and is no cause", async (user) => {
  const receiver = await user.receiver();
  const port = await freePort();
  const file = user.scene.write('own.yaml', 'version: 2\nquiet_crashes: false\n');
  const up = await user.up(['--file', file, '--receiver', receiver.url, `http://127.0.0.1:${port}`, '--',
    process.execPath, '-e', ECHOING_ENGINE, String(port)]);
  await up.says(/is healthy/);
  const content = 'my Zebra diary\nTraceback (most recent call last):\nZebraError: CUDA out of memory';
  await fetch(`http://127.0.0.1:${user.port}/v1/chat/completions`,
    { method: 'POST', body: JSON.stringify({ model: 'chat', messages: [{ role: 'user', content }] }) });
  await up.until('the all-clear arrives', () => receiver.deliveries.find((one) => one.status === 'resolved'));
  const [first] = receiver.deliveries;
  assert.match(first.text, /failed with `ShardError`. The incident has the error/);
  assert.doesNotMatch(JSON.stringify(receiver.deliveries), /Zebra|diary|memory\b(?!":null)/);
  const [{ id, diagnosis }] = first.body.incidents;
  assert.strictEqual(diagnosis.error_type, 'ShardError');
  assert.match(await user.fettle(0, ['incidents', String(id)]), /ShardError: cannot split "my Zebra diary/);
  assert.doesNotMatch(await user.fettle(0, ['incidents', String(id), '--output', 'markdown']), /Zebra|diary/);
  await user.fettle(0, ['snapshot', 'save', 'saved']);
  assert.doesNotMatch(fs.readFileSync(path.join(user.home, 'saved'), 'latin1'), /my Zebra/);
  if (AS_USER.length > 0) {
    const read = (what) => runToEnd('setpriv', ['--reuid=4711', '--regid=4711', '--clear-groups', 'curl', '-so', '/dev/null',
      '-w', '%{http_code}', `http://127.0.0.1:${user.uiPort}${what}`]);
    assert.deepStrictEqual([await read('/v1/requests'), await read('/metrics')], ['401', '200']);
  }
});

test('an alert names the process that holds the GPU', { ...LIMIT, skip: missing() }, () => Scene.play(async (scene) => {
  const user = new User(scene);
  const receiver = await user.receiver();
  fs.copyFileSync(LIBRARY, path.join(user.home, path.basename(LIBRARY)));
  const gpus = path.join(user.home, 'gpus');
  fs.writeFileSync(gpus, `uuid=GPU-00000000-1111-2222-3333-444444444444 pci=0000:3b:00 pids=${process.pid} memory_used=${2 ** 30} memory_total=${2 ** 30}\n`);
  const command = await commandOf();
  command[3] = `mkdir once 2>&- && exec ${process.execPath} engine.js $1 generic; echo torch.OutOfMemoryError: CUDA out of memory; exit 1`;
  const up = await user.up(['--receiver', receiver.url, ...command], { LD_LIBRARY_PATH: user.home, NVML_DOUBLE_STATE: gpus });
  await up.says(/is healthy/);
  process.kill(user.processes(ENGINE)[0], 'SIGKILL');
  const { text } = await up.until('the cause arrives', () => receiver.deliveries.find((one) => /GPU ran out/.test(one.text)));
  assert.match(text, new RegExp(`\\(pid ${process.pid}\\) holds .* of 1 GiB on GPU 0`));
}));

story("a line of a rotated log reaches a playbook's program as text, beside a probe that never ends", async (user) => {
  const [log, got] = ['log', 'got'].map((name) => path.join(user.home, name));
  fs.writeFileSync(log, '');
  const file = user.scene.write('own.yaml', `version: 2
probes: [{name: stuck, kind: exec, command: [/bin/sleep, '700'], timeout: 1s, interval: 1s}]
playbooks: [{name: own, mode: enforce, trigger: {log: oops, file: ${log}}, limits: {max_attempts: 1}, steps: [
  {id: keep, action: exec.run, input: {command: [/bin/sh, -c, 'sleep 800 & printenv LINE > ${got}'], env: {LINE: "\${log.line}"}}}]}]\n`);
  await serving(user, ['--file', file]);
  await eventually(async () => {
    fs.renameSync(log, `${log}.1`);
    fs.writeFileSync(log, 'Oops $(id) "x"\n');
    assert.match(await user.fettle(0, ['runs', '1']), /succeeded[^]*killed/);
  });
  assert.strictEqual(fs.readFileSync(got, 'utf8'), 'Oops $(id) "x"\n');
});

story('a line of the first start runs its playbook, and a broken script probe only alerts', async (user) => {
  const receiver = await user.receiver();
  const file = user.scene.write('own.yaml', `version: 2
probes: [{name: own, kind: exec, command: [/bin/sh, -c, 'echo "open'], interval: 1s}]
playbooks: [{name: own, mode: enforce, trigger: {log: "CUDA error|[0-9]"}, limits: {max_attempts: 3},
  steps: [{id: say, action: notify.send, input: {receiver: oncall, text: "\${log.line}"}}]}]\n`);
  const command = await commandOf();
  command[3] = `printf 'CUDA \\033[31merror\\r'; seq 2000; ${command[3]}`;
  const up = await user.up(['--receiver', receiver.url, '--file', file, ...command]);
  await up.says(/own.yaml:3:.*warning: a pattern is no regular[^]*is healthy/);
  await up.until('the line arrives', () => receiver.deliveries.some((one) => /CUDA error/.test(one.text)));
  await up.says(/the probe `own` .* may be broken.*exit code 2: .*sh:/);
  assert.doesNotMatch(await user.fettle(0, ['runs']), /builtin-restart|own [^]*\n.* own /);
});
