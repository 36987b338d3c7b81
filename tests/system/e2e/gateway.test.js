// The gateway with fettled, used through OpenAI's official SDK.
'use strict';

const assert = require('node:assert');
const { describe, it } = require('node:test');
const { OpenAI } = require('openai');
const { BALANCER, gateway } = require('../../support/js/balancers.js');
const { HELD_AT, HOLD, MODEL, TEXT } = require('../../support/js/engine/model.js');
const { eventually } = require('../../support/js/eventually.js');
const { Scene } = require('../../support/js/scene.js');
const { WAIT_MS } = require('../../support/js/scripted_server.js');
const { Site } = require('../../support/js/site.js');
const { vllm } = require('../../support/js/site_options.js');

const FATAL = 'This ends a server';
const WARM_UP_RESPONSES = 30;

/** A streamed chat. `done` gives its text, or the SDK's error. */
function chat(site, content, keys = {}) {
  const sdk = new OpenAI({ baseURL: `http://127.0.0.1:${site.port}/v1`, apiKey: 'unused' });
  const stop = new AbortController();
  const answer = { text: '', stop };
  const read = async () => {
    const body = { model: MODEL, messages: [{ role: 'user', content }], stream: true, ...keys };
    for await (const chunk of await sdk.chat.completions.create(body, { signal: stop.signal })) {
      answer.text += chunk.choices[0]?.delta.content ?? '';
      site.bus.changed();
    }
    return answer.text;
  };
  answer.done = read().catch((error) => error);
  return answer;
}

/** An answer that stands in its middle, and the node that writes it. */
async function held(site, keys) {
  const answer = chat(site, HOLD, keys);
  await site.bus.until('the first tokens', WAIT_MS, () => answer.text === HELD_AT);
  return [answer, site.nodes.find((node) => node.held.length > 0).name];
}

/** Returns when fettled can know the usual time of their requests. */
async function startUsers(site) {
  const users = site.users({ prompt: 'Question {n}', everyMs: 80 }).start();
  await users.next(WARM_UP_RESPONSES);
  return users;
}

const untilDown = (site, node) => site.until(`why ${node}`, ({ verdict }) => verdict === 'down');
const untilMetric = (site, series, value) => eventually(async () => assert.strictEqual(await site.metric(`fettle_gateway_${series}`), value));

const story = (title, names, body, engine) => it(title, { timeout: 5 * WAIT_MS }, () => Scene.play(async (scene) => {
  const service = { ...vllm('1s', '3s'), hang_after: '2s' };
  const site = await Site.start(scene, { nodes: [...names], engine: { recites: true, ...engine }, balancer: gateway(), service });
  await site.balancer.untilProven();
  await body(site);
}));

function answers() {
  story('an answer outlives its killed server, and is counted as saved', 'abc', async (site) => {
    const [answer, node] = await held(site);
    site.node(node).stop();
    assert.strictEqual(await answer.done, TEXT);
    await untilMetric(site, 'saved_total{service="chat",how="continued"}', 1);
    await untilMetric(site, 'requests_total{service="chat"}', 1);
    await eventually(async () => assert.strictEqual((await site.incidentOf(node)).saved.continued, 1));
  });

  story('an answer outlives its hung server, which is still convicted', 'abc', async (site) => {
    const users = await startUsers(site);
    const [answer, node] = await held(site);
    site.node(node).setFault('hang');
    assert.strictEqual(await answer.done, TEXT);
    await untilDown(site, node);
    await users.finish();
    users.assertNoneFailed();
    await untilMetric(site, 'saved_total{service="chat",how="continued"}', 1);
    await eventually(async () => assert.strictEqual((await site.incidentOf(node)).saved.continued, 1));
  });

  story('an answer outlives fettled and an upgrade of the gateway, and is rescued without either', 'abc', async (site) => {
    const [first] = await held(site);
    await site.kill('fettled');
    const before = (await site.balancer.survey()).process;
    site.scene.processes.signal(BALANCER, 'SIGHUP');
    await eventually(async () => assert.notStrictEqual((await site.balancer.survey()).process, before));
    await site.startFettle();
    await site.untilHealthy();
    for (const engine of site.nodes) engine.release();
    assert.strictEqual(await first.done, TEXT);
    await site.kill('fettled');
    const [second, node] = await held(site);
    site.node(node).stop();
    assert.strictEqual(await second.done, TEXT);
  });

  story('an answer that cannot be saved makes the SDK raise, and is counted as lost', 'ab', async (site) => {
    const [answer, node] = await held(site, { guided_regex: '.*' });
    site.node(node).stop();
    const error = await answer.done;
    assert.ok(error instanceof OpenAI.APIError, error);
    assert.strictEqual(error.code, 'not_continuable');
    await untilMetric(site, 'lost_total{service="chat",reason="not_continuable"}', 1);
  });

  story('a node that sleeps gets no request, and the last one keeps them waiting until it wakes', 'ab', async (site) => {
    const asleep = new Set();
    const asked = [];
    for (const engine of site.nodes) {
      const serve = engine.script;
      engine.script = (call) => {
        if (call.request.url === '/is_sleeping') return call.respond(200, { is_sleeping: asleep.has(engine.name) });
        if (call.body.includes('Awake?')) asked.push(engine.name);
        return serve(call);
      };
    }
    const sleep = async (name) => {
      asleep.add(name);
      await site.until(`why ${name}`, ({ verdict }) => verdict === 'degraded');
    };
    for (const engine of site.nodes) engine.stop(); // or Fettle would remember for minutes that the path is missing
    await Promise.all(site.nodes.map((engine) => untilDown(site, engine.name).then(() => engine.start())));
    await site.untilHealthy();
    await sleep('a');
    for (let i = 0; i < 6; i += 1) assert.strictEqual(await chat(site, `Awake? ${i}`).done, TEXT);
    assert.deepStrictEqual(asked.splice(0), Array(6).fill('b'));
    await sleep('b');
    const waits = chat(site, 'Awake? Anybody?');
    await eventually(async () => assert.strictEqual((await site.balancer.survey()).status.waiting, 1));
    asleep.delete('a');
    assert.strictEqual(await waits.done, TEXT);
    assert.deepStrictEqual(asked, ['a']);
  });

  story('an answer outlives the restart of a single server, and so does a new request', 'a', async (site) => {
    const [answer] = await held(site);
    site.node('a').stop();
    await untilDown(site, 'a');
    const fresh = chat(site, 'Anybody there?');
    await untilMetric(site, 'waiting{service="chat"}', 2);
    await site.node('a').start();
    assert.deepStrictEqual([await answer.done, await fresh.done], [TEXT, TEXT]);
  });
}

function fatalRequests() {
  const ways = {
    crashes: (engine) => engine.stop(),
    hangs: (engine) => engine.setFault('hang'),
  };
  // Where the gateway knows of only one slot, the second attempt may yield it before the hang shows.
  for (const [how, batches] of [['crashes', true], ['hangs', true], ['hangs', false]]) {
    const nodes = batches ? 'nodes' : 'nodes with one slot';
    story(`a fatal request that is repeated ${how} at most two of three ${nodes}, and is named`, 'abc', async (site) => {
      const victims = [];
      for (const engine of site.nodes) {
        engine.onPrompt = (prompt) => {
          if (prompt !== FATAL) return;
          if (!victims.includes(engine.name)) victims.push(engine.name);
          ways[how](engine);
        };
      }
      await startUsers(site);
      const first = chat(site, FATAL);
      await eventually(() => assert.strictEqual(victims.length, 2));
      for (const node of victims) await untilDown(site, node);
      first.stop.abort();
      // The gateway learns of the second hang one poll after the verdict, so this repeat may still get in.
      assert.strictEqual((await chat(site, FATAL).done).status, 422);
      const again = await chat(site, FATAL).done;
      assert.deepStrictEqual([again.status, again.code, victims.length], [422, 'refused', 2]);
      assert.strictEqual(await chat(site, 'And now?').done, TEXT);
      await eventually(async () => {
        const { evidence } = await site.incidentOf(victims[0]);
        assert.match(evidence['fatal-requests'] ?? '', /POST \/v1\/chat\/completions from 127\.0\.0\.1, \d+ bytes/);
      });
    }, { batches });
  }
}

describe('with fettled', { concurrency: 4 }, () => {
  fatalRequests();
  answers();
});
