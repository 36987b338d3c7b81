// The disk is full or read-only, or the data on it is damaged.
'use strict';

const assert = require('node:assert');
const fs = require('node:fs');
const path = require('node:path');
const { execFileSync } = require('node:child_process');
const { test } = require('node:test');
const { eventually } = require('../../support/js/eventually.js');
const { runToEnd } = require('../../support/js/processes.js');
const { FETTLED, Scene, freePort } = require('../../support/js/scene.js');
const { Site } = require('../../support/js/site.js');
const { CLUSTER, QUICK, SMALLEST } = require('../../support/js/site_options.js');
const { story } = require('../../support/js/up_user.js');

const DISK = '4m';
const RESERVE_BYTES = 512 << 10;
const WITHIN_MS = 60000;
const skip = process.getuid() === 0 ? false : 'needs root: it mounts a small file system';

/** A small file system of the test's own at `folder`. */
function mountSmall(scene, folder, options = 'mode=700') {
  fs.mkdirSync(folder, { recursive: true });
  execFileSync('mount', ['-t', 'tmpfs', '-o', `size=${DISK},nr_inodes=200,${options}`, 'fettle-test', folder]);
  // After the processes: what is mounted lazily ends with its last user.
  scene.atEnd(() => execFileSync('umount', ['-l', folder]));
}

/** Takes all the room that is left. */
function fill(file) {
  const part = Buffer.alloc(64 << 10);
  const handle = fs.openSync(file, 'a');
  try {
    for (;;) fs.writeSync(handle, part);
  } catch (error) {
    assert.strictEqual(error.code, 'ENOSPC');
  } finally {
    fs.closeSync(handle);
  }
}

const remount = (folder, options) => execFileSync('mount', ['-o', `remount,${options}`, folder]);

/** Each makes the file system at `folder` unwritable, and returns what undoes that. */
const FAULTS = {
  'is full': (folder) => {
    fill(path.join(folder, 'ballast'));
    return () => fs.rmSync(path.join(folder, 'ballast'));
  },
  'has no inodes': (folder) => {
    const { files, ffree } = fs.statfsSync(folder);
    remount(folder, `nr_inodes=${files - ffree}`);
    return () => remount(folder, `nr_inodes=${files}`);
  },
  'is read-only': (folder) => {
    remount(folder, 'ro');
    return () => remount(folder, 'rw');
  },
};

const put = (site, key, value = 'kept') => site.view('kv', 'put', key, JSON.stringify(value));
const hasIncident = (site, pattern, wanted = true) => site.until('incidents', ({ incidents }) =>
  wanted === incidents.some((one) => !one.resolved_at && pattern.test(one.reason)), WITHIN_MS);
const isolates = async (site, name) => {
  await site.node(name).stop();
  await site.until(`nodes ${name}`, (node) => node.admin === 'isolated');
};

/** Overwrites all but the first page of a database. Returns its new bytes. */
function damage(file) {
  const bytes = fs.readFileSync(file).fill('x', 4096);
  fs.writeFileSync(file, bytes);
  return bytes;
}

test('on a full disk the member alerts, writes from its reserve and then to memory, and loses nothing',
  { timeout: 180000, skip },
  () =>
    Scene.play(async (scene) => {
      const site = await Site.prepare(scene, QUICK);
      mountSmall(scene, site.files.data);
      const { fettled: member } = await site.start();
      const reserve = () => fs.statSync(path.join(site.files.data, 'reserve')).size;
      await eventually(() => assert.strictEqual(reserve(), RESERVE_BYTES));
      const ballast = path.join(site.files.data, 'ballast');
      for (const key of ['one', 'two', 'three']) {
        fill(ballast); // a download takes whatever becomes free
        await put(site, key);
      }
      await hasIncident(site, /data directory.* is full/);

      fill(ballast);
      member.asked = true;
      const writes = Promise.allSettled([...'abcdefghijkl'].map((key) => put(site, key, 'x'.repeat(60000))));
      await member.exit;
      assert.strictEqual(member.how, 'exit code 75');
      await site.startFettle();
      await writes;
      await put(site, 'four');
      await hasIncident(site, /is full.* in memory/);
      await site.kill('fettled', 'SIGKILL');
      await site.startFettle();

      fs.rmSync(ballast);
      await eventually(() => hasIncident(site, /data directory/, false)); // it starts anew
      assert.strictEqual(reserve(), RESERVE_BYTES);
      assert.ok(!fs.existsSync(`${site.files.socket}.data`));
      for (const key of ['one', 'two', 'three', 'four']) {
        assert.match(await site.fettle('kv', 'get', key), /kept/);
      }
    }),
);

for (const fault of ['has no inodes', 'is read-only']) {
  test(`a member starts on a disk that ${fault}, repairs, alerts once, and leaves its data alone`, { timeout: 180000, skip }, () =>
    Scene.play(async (scene) => {
      const site = await Site.prepare(scene, SMALLEST);
      mountSmall(scene, site.files.data);
      await site.start();
      await site.untilHealthy();
      await put(site, 'before');
      await site.kill('fettled', 'SIGTERM');
      const stored = () => ['group.db', 'host.db'].map((name) => fs.readFileSync(path.join(site.files.data, name)));
      const before = stored();
      const undo = FAULTS[fault](site.files.data);

      await site.startFettle();
      await assert.rejects(runToEnd(FETTLED, ['--config', site.files.member]), /in use by another process/);
      assert.match(await site.fettle('kv', 'get', 'before'), /kept/);
      await isolates(site, 'chat-a');
      const alerts = () => site.alerts().filter((one) => /data directory.* in memory/.test(one.text));
      await eventually(() => assert.strictEqual(alerts().length, 1));
      assert.match(alerts()[0].text, fault === 'is read-only' ? /Read-only file system/ : /is full/);
      assert.deepStrictEqual(stored(), before);

      // As a reboot does, this loses the copy.
      await site.kill('fettled', 'SIGKILL');
      fs.rmSync(`${site.files.socket}.data`, { recursive: true });
      undo();
      await site.startFettle();
      assert.match(await site.fettle('kv', 'get', 'before'), /kept/);
    }),
  );
}

for (const database of ['group.db', 'host.db']) {
  test(`a damaged ${database} is set aside, and the program that ran is not repeated`, { timeout: 180000 }, () =>
    Scene.play(async (scene) => {
      const runs = path.join(scene.folder, 'runs');
      const program = scene.write('repair.sh', `#!/bin/sh\necho $FETTLE_NODE >>${runs}\nsleep 20\n`);
      fs.chmodSync(program, 0o755);
      const site = await Site.start(scene, {
        ...QUICK,
        nodes: [...'abcdef'].map((letter) => `chat-${letter}`), // so that two failures are no panic
        route: SMALLEST.route,
        nodeKeys: () => ({ host: 'solo' }),
        config: { name: 'solo' },
        allow: { exec: [program] },
        spec: `playbooks:
  - name: repair
    mode: enforce
    trigger: {verdict: down}
    limits: {max_attempts: 1, window: 1h}
    steps: [{id: run, action: exec.run, timeout: 10s, input: {command: [${program}]}}]
`,
      });
      await site.untilHealthy();
      await site.node('chat-a').stop();
      await eventually(() => assert.strictEqual(fs.readFileSync(runs, 'utf8'), 'chat-a\n'));
      await site.kill('fettled', 'SIGTERM');
      const bytes = damage(path.join(site.files.data, database));

      await site.startFettle();
      await eventually(() => assert.ok(site.alerts().some((one) => /has damaged data: .*\.db/.test(one.text))));
      const aside = fs.readdirSync(site.files.data).filter((name) => name.startsWith('damaged-'));
      assert.deepStrictEqual(fs.readFileSync(path.join(site.files.data, aside.find((name) => name.endsWith(database)))), bytes);
      await site.until('runs', (view) => view.runs.length > 0 && view.runs.every((run) => run.finished_at));
      await site.node('chat-b').stop();
      await eventually(() => assert.strictEqual(fs.readFileSync(runs, 'utf8'), 'chat-a\nchat-b\n'));

      for (const name of aside) fs.rmSync(path.join(site.files.data, name));
      await hasIncident(site, /damaged/, false);
    }),
  );
}

test('a voter that cannot store makes no quorum, says why, and comes back by itself', { timeout: 240000, skip }, () =>
  Scene.play(async (scene) => {
    const site = await Site.prepare(scene, CLUSTER);
    const data = path.join(scene.folder, 'data', 'm3');
    mountSmall(scene, data);
    const { group } = await site.start();
    await site.untilHealthy();
    await group.kill('m3');
    const undo = FAULTS['is read-only'](data);
    group.launch('m3');
    await put(site, 'one');
    await eventually(() => assert.ok(site.alerts().some((one) => /m3 cannot write to .*Read-only/.test(one.text))), 2 * WITHIN_MS);
    await group.kill('m2');
    await assert.rejects(put(site, 'two'));
    undo();
    await eventually(() => put(site, 'three'), WITHIN_MS);
    await eventually(async () => assert.match(await group.fettle('m3', 'kv', 'get', 'one'), /kept/));
  }),
);

/** As `up` names it. It is removed when all the scene's processes have ended. */
async function folderInMemory(user, up) {
  const [, folder] = await up.says(/in memory, in (\/dev\/shm\/\S+)\./);
  user.scene.closers.unshift(() => [folder, `${folder}+data`].forEach((one) => fs.rmSync(one, { recursive: true, force: true })));
  return folder;
}

for (const [fault, cause] of Object.entries(skip ? {} : FAULTS)) {
  story(`\`fettle up\` serves, repairs and alerts on a disk that ${fault}, and keeps its history`, async (user) => {
    const disk = user.env.XDG_STATE_HOME;
    mountSmall(user.scene, disk, 'mode=777');
    const receiver = await user.receiver();
    const command = ['--', process.execPath, 'engine.js', String(await freePort()), 'generic'];
    fs.writeFileSync(path.join(user.home, 'own.yaml'), 'version: 2\nroute: {receiver: oncall, warn_after: 0s}\n');
    const start = async () => {
      const up = await user.up(['--name', 'chat', '--receiver', receiver.url, '--file', 'own.yaml', ...command]);
      await eventually(async () => assert.match(await user.fettle(0, ['status']), /^chat is healthy/), WITHIN_MS);
      return up;
    };
    const end = (up) => process.kill(up.pid, 'SIGTERM') && up.ended();
    await end(await start());
    const undo = cause(disk);

    const up = await start();
    const memory = await folderInMemory(user, up);
    await eventually(() => assert.ok(receiver.deliveries.some((one) => /disk of the data directory/.test(one.text))), WITHIN_MS);
    assert.match(await user.fettle(4, ['up', '--name', 'chat', ...command]), /^chat runs already/);
    await user.fettle(0, ['logs', 'chat']);
    const engines = () => user.processes(/^\S*node engine\.js/);
    const [first] = engines();
    process.kill(first, 'SIGKILL');
    await eventually(() => assert.ok(engines().some((pid) => pid !== first)), WITHIN_MS);

    undo();
    await end(up);
    await start();
    assert.ok(!fs.existsSync(memory) && !fs.existsSync(`${memory}+data`));
    assert.match(await user.fettle(0, ['incidents']), /^\d+ +chat/m);
  });
}

for (const name of skip ? [] : [[], ['--name', 'chat']]) {
  story(`\`${['fettle up', ...name].join(' ')}\` runs where its folder cannot even be made`, async (user) => {
    const disk = path.join(user.home, 'disk');
    mountSmall(user.scene, disk, 'mode=777,ro');
    Object.assign(user.env, { FETTLE_UP_DIR: `${disk}/up`, XDG_STATE_HOME: disk });
    const receiver = await user.receiver();
    const up = await user.up([...name, '--receiver', receiver.url, '--', process.execPath, 'engine.js', String(await freePort()), 'generic']);
    await folderInMemory(user, up);
    await eventually(async () => assert.match(await user.fettle(0, ['status']), / is healthy[^]*Read-only/), WITHIN_MS);
    await user.fettle(0, ['restart']);
    assert.strictEqual(receiver.deliveries.filter((one) => /Read-only file system/.test(one.text)).length, 1);
    process.kill(up.pid, 'SIGTERM');
    await up.ended();
  });
}
