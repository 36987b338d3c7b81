// The files of etc/prometheus and etc/grafana, in a real Prometheus that scrapes a real group.
'use strict';

const assert = require('node:assert');
const fs = require('node:fs');
const path = require('node:path');
const { test } = require('node:test');
const { gateway, haproxy } = require('../../support/js/balancers.js');
const { request } = require('../../support/js/http.js');
const { runToEnd } = require('../../support/js/processes.js');
const { eventually } = require('../../support/js/eventually.js');
const { BIN, ROOT, Scene, freePort } = require('../../support/js/scene.js');
const { Site } = require('../../support/js/site.js');
const { QUICK } = require('../../support/js/site_options.js');
const { serviceYaml } = require('../../support/js/yaml.js');

const etc = (file) => path.join(ROOT, 'etc', file);
const read = (file) => fs.readFileSync(etc(file), 'utf8');
const VARIABLES = { $job: 'fettle', $service: '.*', $__rate_interval: '1m', $__range: '1h' };
/** The rules' tests take some seconds of CPU time, of which a busy host gives little. */
const RULES_MS = 180000;
const SELECTOR = /\b(?:(?:fettle|process|gen_ai)_\w+|up\b)(?:\{[^}]*\})?/g;

test('each alert rule has a test, and passes it', { timeout: 2 * RULES_MS }, async () => {
  await runToEnd('promtool', ['check', 'config', '--syntax-only', etc('prometheus/prometheus.yml')]);
  await runToEnd('promtool', ['test', 'rules', etc('prometheus/fettle.test.yml')], RULES_MS);
  assert.deepStrictEqual(
    read('prometheus/fettle.test.yml').match(/(?<=- alertname: )\w+/g),
    read('prometheus/fettle.rules.yml').match(/(?<=- alert: )\w+/g),
  );
});

/** Prometheus with the example's file, changed for members on loopback. Gives `api(path)`. */
async function startPrometheus(scene, group) {
  const targets = group.members.map((one) => `127.0.0.1:${one.apiPort}`);
  const config = read('prometheus/prometheus.yml')
    .replace(/^ *(scheme|tls_config):.*\n/gm, '')
    .replace(/targets: .*/, `targets: ${JSON.stringify(targets)}`)
    .replace('15s', '1s');
  scene.write('fettle.rules.yml', read('prometheus/fettle.rules.yml'));
  const port = await freePort();
  scene.processes.start('prometheus', 'prometheus', [
    `--config.file=${scene.write('prometheus.yml', config)}`,
    `--storage.tsdb.path=${path.join(scene.folder, 'prometheus')}`,
    `--web.listen-address=127.0.0.1:${port}`,
  ]);
  return async (where) => {
    const { status, body } = await request({ port, path: `/api/v1/${where}`, timeoutMs: 30000 });
    assert.strictEqual(status, 200, `${decodeURIComponent(where)}: ${body}`);
    return JSON.parse(body).data;
  };
}

/** [{expr, labels}]: the queries of panels and variables, and the labels that Grafana shows. */
function dashboardQueries() {
  const { panels, templating } = JSON.parse(read('grafana/fettle.json'));
  const ofVariables = templating.list.filter((one) => one.type === 'query').map(({ query }) => {
    const [, expr, label] = /^label_values\((.*), (\w+)\)$/.exec(query);
    return { expr, labels: [label] };
  });
  const ofPanels = panels.flatMap((panel) => panel.targets ?? []).map(({ expr, legendFormat }) =>
    ({ expr, labels: legendFormat.match(/(?<=\{\{)\w+/g) ?? [] }));
  return [...ofVariables, ...ofPanels];
}

/** `chat` is behind HAProxy, and `talk` behind a gateway beside m1. */
async function startSite(scene) {
  const talk = await Site.prepare(scene, { nodes: ['talk-a'], engine: { generic: true }, balancer: gateway() });
  const { traffic, allow, config, file, socket } = talk.balancer;
  await talk.startNodes();
  scene.processes.start('gateway', path.join(BIN, 'fettle-gateway'), ['--socket', socket, '--state', file]);
  const site = await Site.start(scene, {
    ...QUICK, balancer: haproxy(), cluster: {}, allow, config,
    service: { ...QUICK.service, slo: { availability: '99%', window: '30d' } },
    spec: serviceYaml('talk', talk.nodes, { ...QUICK.service, traffic: { ...traffic, hosts: ['m1'], wait: '1s' } }),
  });
  return { site, talk };
}

test('dashboard and rules find their data at a real group', { timeout: 200000 }, () =>
  Scene.play(async (scene) => {
    const { site, talk } = await startSite(scene);
    const api = await startPrometheus(scene, site.group);
    await eventually(async () => assert.strictEqual((await api('query?query=fettle_ready')).result.length, 3));
    site.nodes[0].stop();
    talk.users({ everyMs: 250, mix: [{ prompt: 'slowly' }, { get: '/closed' }] }).start();

    const found = (expr) => eventually(async () => {
      const filled = expr.replace(/\$\w+/g, (name) => VARIABLES[name]);
      const { result } = await api(`query?query=${encodeURIComponent(filled)}`);
      assert.ok(result.length > 0, `no data: ${filled}`);
      return result;
    });
    await found('rate(gen_ai_server_time_per_output_token_seconds_count[1m]) > 0');
    talk.nodes[0].stop();
    await found('rate(fettle_gateway_lost_total[1m]) > 0');
    await talk.nodes[0].start();
    for (const { expr, labels } of dashboardQueries()) {
      const [{ metric }] = await found(expr);
      for (const label of labels) assert.ok(metric[label], `no label ${label}: ${expr}`);
    }
    const rules = (await api('rules')).groups.flatMap((one) => one.rules);
    for (const selector of rules.flatMap((rule) => rule.query.match(SELECTOR))) await found(selector);
    const firing = async (name) => (await found(rules.find((rule) => rule.name === name).query)).map((one) => one.metric);
    await eventually(async () =>
      assert.deepStrictEqual(await firing('FettleNodeDown'), [{ job: 'fettle', service: 'chat', node: 'chat-a' }]));
    assert.deepStrictEqual(await firing('FettleRequestsLost'), [{ job: 'fettle', service: 'talk' }]);
    scene.processes.kill('gateway');
    assert.strictEqual((await firing('FettleGatewayDown'))[0].service, 'talk');
  }));
