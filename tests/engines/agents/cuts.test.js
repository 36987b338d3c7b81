// Real engines stream generated turns at each API. Each stream is cut before each of its events, some a second time
// at the peer, and the official SDK must see what it sees of the uncut stream without the gateway.
// FETTLE_SEED draws the turns, FETTLE_ENGINE names one engine, and FETTLE_CELL is a regular expression for the subtests.
'use strict';

const assert = require('node:assert');
const { test } = require('node:test');
const { GatewaySite } = require('../../support/js/gateway_site.js');
const { Scene } = require('../../support/js/scene.js');
const { SERVERS, unavailable } = require('../servers.js');
const { fettleUp, startEngine, startRelay } = require('./fleet.js');
const { scriptedModel } = require('./script.js');
const { dice, drawTurns } = require('./turns.js');
const { VIEWERS } = require('./views.js');

const SEED = process.env.FETTLE_SEED ?? '1';
const CHOSEN = new RegExp(process.env.FETTLE_CELL ?? '');
const ENGINES = process.env.FETTLE_ENGINE ? [process.env.FETTLE_ENGINE] : ['llamacpp', 'ollama'];
const TURNS = drawTurns(SEED);
const TURN_MS = 120000;

/** The APIs of each engine. `ends`: turns whose begun text it cannot continue. `lacks`: turns that fail even uncut. */
const APIS = {
  llamacpp: { chat: {}, messages: { lacks: /object/ }, responses: { lacks: /object/ } },
  ollama: { chat: { ends: /object/ }, messages: { lacks: /object/ }, responses: { ends: /object/ }, ollama_chat: { ends: /object/ } },
  // After an empty reasoning, it takes the rest of a text for reasoning.
  newest_vllm: { chat: { ends: /^text|object/ }, messages: { ends: /text|object/ }, responses: { ends: /^text|object/ } },
};
/** Any other turn that is cut before its text begins anew, and the client keeps the reasoning that it has got. */
const CONTINUES_REASONING = { llamacpp: /text|call/ };
assert.ok(ENGINES.every((engine) => engine in APIS), `FETTLE_ENGINE must be one of ${Object.keys(APIS).join(', ')}`);

/** One engine is both nodes. fettled only makes the proofs: it would take nodes out that cut every stream. */
async function startSite(scene, engine) {
  const { port } = await startEngine(scene, engine, 'a', scriptedModel(TURNS.flatMap(({ rules }) => rules)));
  const nodes = [await startRelay(scene, port), await startRelay(scene, port)];
  const { service } = await fettleUp(scene, nodes);
  await scene.processes.kill('up', 'SIGTERM').exit;
  const gateway = new GatewaySite(scene);
  await gateway.start();
  await gateway.configure({ ...service, listen: `127.0.0.1:${gateway.port}` });
  return { nodes, url: `http://127.0.0.1:${gateway.port}`, proven: service.proven };
}

let requests = 0;

/** `cuts` has, for each attempt, the number of events that pass. `attempts` has the events that did. */
async function stream({ nodes }, url, api, { prompt, parts }, cuts) {
  const attempts = [];
  const watch = () => {
    const [limit, passed] = [cuts[attempts.length], []];
    attempts.push(passed);
    return async (event) => {
      if (passed.length === limit) return 'cut';
      passed.push(event);
      return 'pass';
    };
  };
  for (const node of nodes) node.watch = watch;
  requests += 1;
  const viewing = VIEWERS[api](url, `${prompt} ${requests}`, { tools: parts.includes('call'), schema: parts.includes('object') });
  return { attempts, ...await viewing.then((view) => ({ view }), (error) => ({ error })) };
}

/** Whether these events have a word of the text. */
const hasText = (events) => events.some((event) => {
  const data = JSON.parse(/\{[^]*/.exec(event)?.[0] ?? '{}');
  const text = data.type === 'response.output_text.delta' ? data.delta : data.delta?.text;
  return /\w/.test(text ?? (data.choices?.[0]?.delta ?? data.message)?.content ?? '');
});

/** Returns how the stream fared, or throws. */
function judge({ view, error, attempts }, uncut, { mayEnd, mayRestart }) {
  if (error && mayEnd && attempts.some(hasText)) return 'ended with an error';
  if (error) throw error;
  const anew = mayRestart && !hasText(attempts[0]) && view.reasoning.endsWith(uncut.reasoning) &&
    view.text.trimStart() === uncut.text.trimStart() && view.reasoning + view.text !== uncut.reasoning + uncut.text;
  const { reasoning, text } = anew ? view : uncut;
  // A rescued stream may keep a rule of the API that the engine's own breaks.
  const kept = Object.fromEntries(Object.entries(view.form).filter(([, value]) => value === true));
  assert.deepStrictEqual(view, { ...uncut, form: { ...uncut.form, ...kept }, reasoning, text });
  return anew ? 'equal after beginning anew' : 'equal';
}

async function cutEverywhere(t, site, api, turn, limits) {
  const { view: uncut, error, attempts: [events] } = await stream(site, site.nodes[0].url, api, turn, []);
  assert.ok(!error, `uncut: ${error}\n${events?.join('')}`);
  assert.strictEqual(uncut.reasoning.trim() !== '', turn.parts.includes('reasoning'), uncut.reasoning);
  assert.deepStrictEqual(uncut.calls.map(({ input }) => input.command), turn.commands);
  if (turn.parts.includes('object')) assert.ok(JSON.parse(uncut.text).colours);
  else assert.strictEqual(uncut.text.trim(), turn.text);
  assert.deepStrictEqual((await stream(site, site.url, api, turn, [])).view, uncut, 'uncut, through the gateway');

  const below = dice(`${SEED} ${t.name}`);
  const once = events.map((_, index) => [index]);
  const twice = once.filter(() => below(3) === 0).map(([first]) => [first, below(events.length - first)]);
  const [outcomes, failures] = [{}, []];
  for (const cuts of [...once, ...twice]) {
    const result = await stream(site, site.url, api, turn, cuts);
    try {
      const outcome = judge(result, uncut, limits);
      outcomes[outcome] = (outcomes[outcome] ?? 0) + 1;
    } catch (failure) {
      failures.push({ cuts, why: `the last event that passed: ${result.attempts[0]?.at(-1)}${failure.message}` });
    }
  }
  t.diagnostic(`${t.name}: ${JSON.stringify(outcomes)}`);
  assert.ok(failures.length === 0, `with seed ${SEED}, these cuts of ${events.length} events fail: ` +
    `${failures.map(({ cuts }) => cuts.join('+')).join(' ')}\nOf the first, ${failures[0]?.why}`);
}

for (const engine of ENGINES) {
  test(`${engine}: an SDK sees a cut stream as the uncut one`, { skip: engine in SERVERS && unavailable(engine) }, (t) =>
    Scene.play(async (scene) => {
      const site = await startSite(scene, engine);
      t.diagnostic(`proven: ${JSON.stringify(site.proven)}`);
      for (const [api, { ends, lacks }] of Object.entries(APIS[engine])) {
        for (const turn of TURNS) {
          const shape = turn.parts.join(' ');
          if (lacks?.test(shape) || !CHOSEN.test(`${api}, ${shape}`)) continue;
          const limits = { mayEnd: ends?.test(shape), mayRestart: !CONTINUES_REASONING[engine]?.test(shape) };
          await t.test(`${api}, ${shape}`, { timeout: TURN_MS }, (cell) => cutEverywhere(cell, site, api, turn, limits));
        }
      }
    }));
}
