// A real HAProxy that somebody else changes too: a person at its socket, a restart.
'use strict';

const assert = require('node:assert');
const { test } = require('node:test');
const { haproxyAnswers } = require('../../support/js/haproxy.js');
const { Scene } = require('../../support/js/scene.js');
const {
  HEALTHY_MS,
  ISOLATED_MS,
  RESTORED_MS,
  smallestFiles,
  startAll,
  startMember,
  ask,
  untilSays,
  allHealthy,
} = require('../../support/js/standalone.js');

const SET_RIGHT_MS = 1000;

/** One command at HAProxy's socket, as a person would give it. */
const say = (files, command) => haproxyAnswers(files.haproxy.socket, command);

async function isolatedByFettle(scene, files) {
  const { watch } = await startAll(scene, files);
  await startMember(scene, files);
  await untilSays(files, HEALTHY_MS, allHealthy, 'status');
  const killed = performance.now();
  await scene.processes.kill('server-chat-a').exit;
  await scene.bus.until('HAProxy holds chat-a in maintenance', ISOLATED_MS, () =>
    watch.changeTo('chat-a', 'maint', killed),
  );
  await untilSays(files, ISOLATED_MS, (why) => why.admin === 'isolated', 'why', 'chat-a');
  return watch;
}

test('what a person sets at HAProxy is adopted, and stays', { timeout: 120000 }, () =>
  Scene.play(async (scene) => {
    const files = await smallestFiles(scene);
    const watch = await isolatedByFettle(scene, files);
    assert.strictEqual(await say(files, 'set server be_chat/chat-a state ready'), '');
    const adopted = performance.now();
    const why = await untilSays(files, ISOLATED_MS, (one) => one.admin === 'in_service', 'why', 'chat-a');
    assert.strictEqual(why.verdict, 'down');
    assert.strictEqual(why.owner, 'person');
    assert.match(why.blocked_by[0].reason, /an operator put it back/);
    const [incident] = (await ask(files, 'incidents')).incidents;
    assert.ok(
      incident.timeline.some((one) => /external: an operator set chat-a to ready/.test(one.reason)),
      'the incident tells it',
    );

    await scene.startModelServer('chat-a', files.servers[0].port);
    await untilSays(files, HEALTHY_MS, allHealthy, 'status');
    assert.ok(!watch.changes.some((one) => one.server === 'chat-a' && one.state === 'maint' && one.at > adopted));

    assert.strictEqual(await say(files, 'set server be_chat/chat-b state maint'), '');
    await untilSays(files, ISOLATED_MS, (one) => one.admin === 'isolated', 'why', 'chat-b');
    assert.strictEqual((await ask(files, 'why', 'chat-b')).owner, 'person');
    assert.strictEqual((await ask(files, 'restore', 'chat-b')).state, 'succeeded');
    await untilSays(files, ISOLATED_MS, (one) => one.admin === 'in_service', 'why', 'chat-b');
  }),
);

/** When HAProxy first answered `command` so. */
async function untilSaid(files, command, wanted) {
  const end = performance.now() + ISOLATED_MS;
  while (performance.now() < end) {
    const said = await say(files, command).catch(() => '');  // it may be restarting
    if (wanted(said)) return performance.now();
    await new Promise((resolve) => setTimeout(resolve, 10));
  }
  return assert.fail(`HAProxy never said so to: ${command}`);
}

/** Another process of HAProxy that knows only its file; the old one is killed, or ends when idle. */
const ANOTHER_PROCESS = {
  restarted: async (scene, file) => {
    await scene.processes.kill('haproxy').exit;
    scene.processes.start('haproxy-new', 'haproxy', ['-db', '-f', file]);
  },
  reloaded: async (scene, file) => {
    const old = scene.processes.started.get('haproxy');
    old.asked = true;
    scene.processes.start('haproxy-new', 'haproxy', ['-db', '-f', file, '-sf', String(old.pid)]);
  },
};

for (const [how, replace] of Object.entries(ANOTHER_PROCESS)) {
  test(`a ${how} HAProxy gets the dead node taken out again within a second, and the gap is told`,
    { timeout: 120000 },
    () =>
      Scene.play(async (scene) => {
        const files = await smallestFiles(scene);
        const watch = await isolatedByFettle(scene, files);
        watch.close();
        const old = `Pid: ${scene.processes.started.get('haproxy').pid}\n`;
        await replace(scene, files.haproxy.file);
        const up = await untilSaid(files, 'show info', (said) => said && !said.includes(old));
        const out = await untilSaid(files, 'show servers state be_chat', (said) =>
          / chat-a \S+ \d+ 1 /.test(said));
        assert.ok(out - up < SET_RIGHT_MS, `it took ${out - up} ms`);
        const { runs } = await untilSays(
          files,
          ISOLATED_MS,
          (said) =>
            said.runs.some((one) => one.playbook === 'builtin-reassert' && one.state === 'succeeded'),
          'runs',
        );
        assert.strictEqual(runs.filter((one) => one.playbook === 'builtin-reassert').length, 1);
        const told = (await ask(files, 'incidents')).incidents.find((one) => one.service === 'fettle');
        assert.match(told.reason, /was restarted \(process [\d@]+ → [\d@]+\) and had chat-a in its traffic/);
        assert.notStrictEqual(told.resolved_at, null);

        await scene.startModelServer('chat-a', files.servers[0].port);
        await untilSays(files, RESTORED_MS, (one) => one.admin === 'in_service', 'why', 'chat-a');
      }),
  );
}

test('a person cancels a run and tries it again', { timeout: 120000 }, () =>
  Scene.play(async (scene) => {
    const files = await smallestFiles(scene);
    require('node:fs').appendFileSync(
      files.spec,
      `playbooks:
  - name: heal
    mode: enforce
    trigger: {verdict: down}
    steps:
      - {id: out, action: traffic.isolate, timeout: 5s}
      - {id: wait, action: wait.healthy, timeout: 10m}
      - {id: back, action: traffic.restore}
`,
    );
    await isolatedByFettle(scene, files);
    const cancelled = await ask(files, 'cancel', '1', '--reason', 'no');
    assert.strictEqual(cancelled.state, 'cancelled');
    const why = await ask(files, 'why', 'chat-a');
    assert.strictEqual(why.would.playbook, 'heal');
    assert.match(why.blocked_by.map((one) => one.reason).join(), /run 1 was cancelled by .*: no/);
    await assert.rejects(ask(files, 'cancel', '1'), /exit 4\n/);
    await assert.rejects(ask(files, 'retry', '9'), /exit 4\n/);

    assert.match((await ask(files, 'retry', '1', '--no-wait')).message, /run 2/);
    await scene.startModelServer('chat-a', files.servers[0].port);
    const run = await untilSays(files, RESTORED_MS, (one) => one.state === 'succeeded', 'runs', '2');
    assert.deepStrictEqual(run.steps.map((step) => step.state), ['skipped', 'succeeded', 'succeeded']);
  }),
);
