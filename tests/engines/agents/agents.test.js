// An agent's turn outlives its server: real agents and SDKs, `fettle up`, and two real llama.cpp servers.
// FETTLE_CELL is a regular expression that chooses among the tests, as in 'codex, freeze in call'.
'use strict';

const assert = require('node:assert');
const fs = require('node:fs');
const path = require('node:path');
const { test } = require('node:test');
const { setTimeout: pause } = require('node:timers/promises');
const { BIN, Scene } = require('../../support/js/scene.js');
const { unavailable } = require('../servers.js');
const { CLIENTS } = require('./clients.js');
const { fettleUp, startEngine, startRelay } = require('./fleet.js');
const { TEXT, THOUGHT, TWICE, scriptedModel } = require('./script.js');

const CHOSEN = new RegExp(process.env.FETTLE_CELL ?? '');
const TASK = `Write the file. ${TWICE}`;
const EVENT_MS = 25;
const SLOW_EVENT_MS = 600; // twice in each call, so that the clients get the gateway's signs of life
const JOB_MS = 180000; // below the agents' own timeouts
const GOAL_SECONDS = 10;

/** The fault comes before the event with this word. That of `call` is in the second call, when the first is whole. */
const PHASES = { reasoning: ' careful', text: ' lantern', call: ' pear' };

const FAULTS = {
  async kill(engine, node) {
    await engine.kill();
    node.close();
  },
  freeze(engine) {
    process.kill(engine.pid, 'SIGSTOP');
    return new Promise(() => {});
  },
  async hang(engine) { // only the computation: the web server still responds
    await engine.hang(BIN);
    return new Promise(() => {});
  },
};

/** Runs the task at a new fleet. `seconds`: from the first turn's request to the second's. */
async function work(scene, client, fault, phase) {
  const engines = await Promise.all(['a', 'b'].map((name) => startEngine(scene, 'llamacpp', name, scriptedModel())));
  const nodes = await Promise.all(engines.map(({ port }) => startRelay(scene, port)));
  let struck = false;
  nodes.forEach((node, index) => {
    const gate = async (event) => {
      await pause(/" (river|stone)"/.test(event) ? SLOW_EVENT_MS : EVENT_MS);
      if (!fault || struck || !event.includes(PHASES[phase])) return 'pass';
      struck = true;
      await FAULTS[fault](engines[index], node);
      return 'cut';
    };
    node.watch = (body) => (body.includes(TASK) ? gate : undefined);
  });
  const front = await startRelay(scene, (await fettleUp(scene, nodes)).port);
  const requests = [];
  front.watch = (body) => void requests.push({ body, at: performance.now() });

  const out = scene.write('work/out.txt', '');
  const home = fs.mkdtempSync(path.join(scene.folder, 'home-'));
  await CLIENTS[client]({ url: front.url, task: TASK, home, folder: path.dirname(out), signal: AbortSignal.timeout(JOB_MS) });

  assert.strictEqual(struck, Boolean(fault));
  const lines = fs.readFileSync(out, 'utf8').trimEnd().split('\n').sort();
  assert.deepStrictEqual(lines, ['apple river stone', 'pear river stone'], `each tool runs once: ${lines}`);
  assert.strictEqual(requests.length, 2, `two turns and no retry, but ${requests.length} requests`);
  const history = requests[1].body;
  assert.deepStrictEqual(history.match(/[^"]*keeper climbs[^"]*/g), [TEXT]);
  return { seconds: (requests[1].at - requests[0].at) / 1000, keepsReasoning: history.includes(THOUGHT) };
}

async function play(...cell) {
  let result;
  await Scene.play(async (scene) => {
    result = await work(scene, ...cell);
  });
  return result;
}

for (const client of Object.keys(CLIENTS)) {
  let withoutFault;
  for (const fault of Object.keys(FAULTS)) {
    for (const phase of Object.keys(PHASES)) {
      const cell = `${client}, ${fault} in ${phase}`;
      if (!CHOSEN.test(cell)) continue;
      test(`${cell}: the task ends without a retry, and each tool runs once`, { skip: unavailable('llamacpp') }, async (t) => {
        withoutFault ??= await play(client);
        const { seconds, keepsReasoning } = await play(client, fault, phase);
        assert.ok(keepsReasoning || !withoutFault.keepsReasoning, 'the fault takes the reasoning from the history');
        const extra = seconds - withoutFault.seconds;
        t.diagnostic(`${cell}: ${extra.toFixed(1)} s more than the ${withoutFault.seconds.toFixed(1)} s without a fault, ` +
          `${extra <= GOAL_SECONDS ? 'within' : 'ABOVE'} the goal of ${GOAL_SECONDS} s`);
      });
    }
  }
}
