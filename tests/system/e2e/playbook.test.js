// An operator's own playbook on real parts: its steps, its texts, and what observe only notes down.
'use strict';

const assert = require('node:assert');
const { test } = require('node:test');
const { HaproxyWatch } = require('../../support/js/haproxy_watch.js');
const { Scene } = require('../../support/js/scene.js');
const { Site } = require('../../support/js/site.js');
const { ISOLATED_MS, SMALLEST } = require('../../support/js/site_options.js');

const playbook = (mode) => `playbooks:
  - name: replace
    mode: ${mode}
    trigger: {verdict: down, services: [chat]}
    steps:
      - {id: switch, action: traffic.isolate, timeout: 5s, retry: {count: 2, delay: 200ms}}
      - {id: tell, action: notify.send, input: {receiver: oncall, severity: warning, text: "\${node.name} is out: \${incident.reason}"}, on_failure: continue}
      - {id: back, action: wait.healthy, timeout: 60s}
      - {id: return, action: traffic.restore}
`;

const runsOf = (said, name) => said.runs.filter((run) => run.playbook === name);

test("an operator's playbook isolates, tells in its own words, waits and restores",
  { timeout: 200000 },
  () =>
    Scene.play(async (scene) => {
      const site = await Site.start(scene, { ...SMALLEST, spec: playbook('enforce') });
      const watch = await site.balancer.watch(HaproxyWatch.FAST_MS);
      const killed = performance.now();
      await site.node('chat-a').stop();
      await scene.bus.until('HAProxy holds chat-a in maintenance', ISOLATED_MS, () =>
        watch.changeTo('chat-a', 'maint', killed),
      );
      await scene.bus.until("the playbook's own text", ISOLATED_MS, () =>
        site.receiver.of(1, 'firing').some((one) => /chat-a is out: connection refused/.test(one.text)),
      );
      const waiting = await site.until('runs', (said) => runsOf(said, 'replace')[0]?.step === 'back', ISOLATED_MS);
      assert.strictEqual(waiting.runs.length, 1, 'the built-in playbook stands back');

      await site.node('chat-a').start();
      const done = await site.until('runs', (said) => runsOf(said, 'replace')[0].state !== 'running' && runsOf(said, 'replace')[0].state !== 'waiting');
      const [run] = runsOf(done, 'replace');
      assert.strictEqual(run.state, 'succeeded');
      assert.deepStrictEqual(
        run.steps.map((step) => [step.id, step.state]),
        [['switch', 'succeeded'], ['tell', 'succeeded'], ['back', 'succeeded'], ['return', 'succeeded']],
      );
      await scene.bus.until('HAProxy has chat-a back', HaproxyWatch.SEEN_MS, () => watch.changeTo('chat-a', 'ready', killed));
      const [incident] = (await site.view('incidents')).incidents;
      assert.ok(incident.resolved_at && incident.mttr_ms > 0);
    }),
);

test('a playbook in observe notes what it would do; the built-in one acts', { timeout: 200000 }, () =>
  Scene.play(async (scene) => {
    const site = await Site.start(scene, { ...SMALLEST, spec: playbook('observe') });
    const watch = await site.balancer.watch(HaproxyWatch.FAST_MS);
    const killed = performance.now();
    await site.node('chat-b').stop();
    await scene.bus.until('HAProxy holds chat-b in maintenance', ISOLATED_MS, () =>
      watch.changeTo('chat-b', 'maint', killed),
    );
    const { runs } = await site.view('runs');
    const [observed] = runsOf({ runs }, 'replace');
    assert.strictEqual(observed.mode, 'observe');
    assert.ok(observed.steps.every((step) => step.tasks.length === 0), 'no host was asked to act');
    assert.strictEqual(runsOf({ runs }, 'builtin-isolate').length, 1);
  }),
);

test('a step that can never work is refused, unless it is in force: then it gets an alert', { timeout: 200000 }, () =>
  Scene.play(async (scene) => {
    const site = await Site.start(scene, { ...SMALLEST, balancer: undefined, spec: playbook('enforce') });
    const never = /playbooks\.replace\.switch: traffic\.isolate can never work: chat has no `traffic`/;
    await scene.bus.until('the alert', ISOLATED_MS, () => site.alerts().some((one) => never.test(one.text)));
    await assert.rejects(site.fettle('validate', '-f', site.files.spec), /spec\.yaml:\d+:\d+: .*traffic\.isolate can never work/);

    const diff = (text) => site.fettle('apply', '--dry-run', '-f', site.write('next.yaml', text));
    await diff(site.spec().replace('timeout: 60s', 'timeout: 90s'));
    const promoting = site.spec().replace('      - {id: back', '      - {id: new, action: service.promote}\n$&');
    await assert.rejects(diff(promoting), /playbooks.replace.new: service.promote can never work: chat has no node with `role: standby`/);
  }),
);
