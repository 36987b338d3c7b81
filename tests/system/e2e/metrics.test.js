// What a member tells a Prometheus server while a backend dies and comes back, and what
// `fettle status --check` tells a monitoring system meanwhile.
'use strict';

const assert = require('node:assert');
const { execFile, spawn } = require('node:child_process');
const path = require('node:path');
const { test } = require('node:test');
const { request, untilAnswers } = require('../../support/js/http.js');
const { FETTLE, READY_MS, Scene, freePort } = require('../../support/js/scene.js');
const { Site } = require('../../support/js/site.js');
const { CLUSTER, ISOLATED_MS, SMALLEST } = require('../../support/js/site_options.js');
const { NAMES } = require('../../support/js/small_group.js');

const CHECK = { ok: 0, warning: 1, critical: 2, unknown: 3 };

async function scrape(where) {
  const answer = await request({ ...where, path: '/metrics' });
  assert.strictEqual(answer.status, 200);
  assert.strictEqual(answer.headers['content-type'], 'text/plain; version=0.0.4; charset=utf-8');
  return answer.body;
}

/** The value of the series as it is written, `name{label="value"}`. */
function value(text, series) {
  const line = text.split('\n').find((one) => one.startsWith(`${series} `));
  assert.ok(line, `no series ${series} in\n${text}`);
  return Number(line.slice(series.length + 1));
}

/** Rejects with what promtool finds wrong. */
function promtool(text) {
  return new Promise((resolve, reject) => {
    const tool = spawn('promtool', ['check', 'metrics'], { stdio: ['pipe', 'pipe', 'pipe'] });
    let said = '';
    for (const out of [tool.stdout, tool.stderr]) out.on('data', (part) => (said += part));
    tool.once('error', reject);
    tool.once('close', (code) => {
      if (code === 0 && said === '') return resolve();
      reject(new Error(`promtool: exit ${code}\n${said}`));
    });
    tool.stdin.end(text);
  });
}

/** {code, said} of `fettle status --check` on the socket. */
function check(socket) {
  return new Promise((resolve) => {
    execFile(FETTLE, ['--socket', socket, 'status', '--check'], (error, stdout) =>
      resolve({ code: error ? error.code : 0, said: stdout }),
    );
  });
}

test('--check cannot tell while no quorum has a view', { timeout: 60000 }, () =>
  Scene.play(async (scene) => {
    const looks = ['live', 'port'].map((name) => `{name: ${name}, kind: http, path: /not-there}`);
    const site = await Site.prepare(scene, { ...SMALLEST, service: { engine: 'generic', probes: `[${looks}]` } });
    await site.startNodes();
    await site.balancer.start();
    await site.startFettle();
    const said = await check(site.files.socket);
    assert.strictEqual(said.code, CHECK.unknown);
    assert.strictEqual(said.said, 'UNKNOWN: waiting for the first check of chat\n');
  }));

test('the numbers follow a backend that dies and comes back; --check follows too',
  { timeout: 200000 },
  () =>
    Scene.play(async (scene) => {
      const site = await Site.prepare(scene, SMALLEST);
      assert.strictEqual((await check(site.files.socket)).code, CHECK.unknown, 'nobody answers');
      await site.start();
      const watch = await site.balancer.watch();
      const ok = await check(site.files.socket);
      assert.deepStrictEqual([ok.code, ok.said.slice(0, 3)], [CHECK.ok, 'OK:']);

      const before = await scrape({ port: site.files.api });
      await promtool(before);
      assert.strictEqual(value(before, 'fettle_ready'), 1);
      assert.strictEqual(value(before, 'fettle_raft_is_leader'), 1);
      assert.strictEqual(value(before, 'fettle_service_nodes_healthy{service="chat"}'), 2);
      assert.strictEqual(value(before, 'fettle_incidents_opened_total'), 0);
      assert.ok(value(before, 'fettle_probe_looks_total{kind="http",outcome="pass"}') > 0);
      assert.ok(value(before, 'fettle_raft_persist_seconds_count') > 0);
      assert.ok(value(before, 'process_resident_memory_bytes') > 1e6);
      const started = value(before, 'process_start_time_seconds');
      assert.ok(Math.abs(Date.now() / 1000 - started) < 120, 'it started just now');

      const killed = performance.now();
      await site.node('chat-a').stop();
      await scene.bus.until('HAProxy holds chat-a in maintenance', ISOLATED_MS, () =>
        watch.changeTo('chat-a', 'maint', killed),
      );
      await site.until('runs', (said) => said.runs[0]?.state === 'succeeded', ISOLATED_MS);
      const down = await scrape({ socketPath: site.files.socket });
      await promtool(down);
      const node = 'service="chat",node="chat-a"';
      assert.strictEqual(value(down, `fettle_node_verdict{${node},verdict="down"}`), 1);
      assert.strictEqual(value(down, `fettle_node_verdict{${node},verdict="healthy"}`), 0);
      assert.strictEqual(value(down, `fettle_node_admin{${node},admin="isolated"}`), 1);
      assert.strictEqual(value(down, 'fettle_service_nodes_healthy{service="chat"}'), 1);
      assert.strictEqual(value(down, 'fettle_incidents_opened_total'), 1);
      assert.strictEqual(value(down, 'fettle_incidents_open'), 1);
      assert.strictEqual(value(down, 'fettle_incident_detection_seconds_count'), 1);
      assert.strictEqual(
        value(down, 'fettle_runs_finished_total{mode="enforce",state="succeeded"}'),
        1,
      );
      assert.strictEqual(value(down, 'fettle_tasks_finished_total{result="done"}'), 1);
      const refused = 'fettle_probe_looks_total{kind="http",outcome="refused"}';
      assert.ok(value(down, refused) + value(down, refused.replace('http', 'tcp')) > 0);
      const warning = await check(site.files.socket);
      assert.deepStrictEqual([warning.code, warning.said.slice(0, 8)], [CHECK.warning, 'WARNING:']);

      await site.node('chat-b').stop();
      await site.until('status', (said) => said.services[0].verdict === 'down', ISOLATED_MS);
      const critical = await check(site.files.socket);
      assert.strictEqual(critical.code, CHECK.critical);
      assert.match(critical.said, /^CRITICAL: down: chat; 3 open incidents\n/);

      await site.startNodes();
      await site.until('incidents', (said) => said.incidents.every((one) => one.resolved_at));
      const after = await scrape({ port: site.files.api });
      await promtool(after);
      assert.strictEqual(value(after, 'fettle_incidents_resolved_total'), 3);
      assert.strictEqual(value(after, 'fettle_incidents_open'), 0);
      assert.strictEqual(value(after, 'fettle_incident_recovery_seconds_count'), 3);
      assert.strictEqual((await check(site.files.socket)).code, CHECK.ok);
      await site.view('freeze', '--reason', 'a test');
      assert.strictEqual(value(await scrape({ port: site.files.api }), 'fettle_frozen'), 1);
      assert.match((await check(site.files.socket)).said, /^WARNING: 0 open incidents; frozen\n/);
    }),
);

test('a member that is cut off still answers a scrape, and says so', { timeout: 200000 }, () =>
  Scene.play(async (scene) => {
    const { group } = await Site.start(scene, CLUSTER);
    const left = await group.leaderBy('m1');
    const where = { port: group.member(left).apiPort };
    const others = NAMES.filter((name) => name !== left);
    const before = await scrape(where);
    await promtool(before);
    for (const peer of others) {
      assert.strictEqual(value(before, `fettle_peer_up{peer="${peer}"}`), 1);
    }
    assert.strictEqual(value(before, 'fettle_raft_leader_silence_seconds'), 0);
    await group.kill(...others);
    await group.untilGet(left, '/v1/status?consistency=stale', ISOLATED_MS, (said) => said.cluster.leader === null);
    const alone = await scrape(where);
    await promtool(alone);
    assert.strictEqual(value(alone, 'fettle_raft_has_leader'), 0);
    assert.strictEqual(value(alone, 'fettle_ready'), 0);
    assert.ok(value(alone, 'fettle_raft_leader_silence_seconds') > 0);
    assert.strictEqual(value(alone, 'fettle_service_nodes{service="chat"}'), 2);
    for (const peer of others) {
      assert.strictEqual(value(alone, `fettle_peer_up{peer="${peer}"}`), 0);
    }
    assert.strictEqual((await check(group.member(left).socket)).code, CHECK.unknown);
  }),
);

test('Prometheus finds the nodes by itself', { timeout: 120000 }, () =>
  Scene.play(async (scene) => {
    const site = await Site.start(scene, SMALLEST);
    const port = await freePort();
    const config = scene.write(
      'prometheus.yml',
      `global: {scrape_interval: 1s}
scrape_configs:
  - job_name: engines
    http_sd_configs: [{url: "http://127.0.0.1:${site.files.api}/v1/discovery/chat?format=http_sd", refresh_interval: 1s}]
    relabel_configs: [{source_labels: [__meta_fettle_node], target_label: node}]
`,
    );
    scene.processes.start('prometheus', 'prometheus', [
      `--config.file=${config}`,
      `--storage.tsdb.path=${path.join(scene.folder, 'prometheus')}`,
      `--web.listen-address=127.0.0.1:${port}`,
    ]);
    await untilAnswers(scene.bus, 'Prometheus answers', READY_MS, { port, path: '/-/ready' });
    const end = performance.now() + READY_MS;
    for (;;) {
      const { body } = await request({ port, path: '/api/v1/targets?state=active' });
      const { activeTargets: found } = JSON.parse(body).data;
      const nodes = found.map((one) => [one.labels.node, one.labels.instance]).toSorted();
      const wanted = site.nodes.map((one) => [one.name, `127.0.0.1:${one.port}`]);
      if (JSON.stringify(nodes) === JSON.stringify(wanted)) break;
      assert.ok(performance.now() < end, `Prometheus knows ${body}`);
      await scene.bus.pass(200);
    }
  }),
);
