// The only llama.cpp is away for four minutes. The SDKs' streams wait behind an nginx that has its default timeouts and buffers.
'use strict';

const assert = require('node:assert');
const { test } = require('node:test');
const { gateway } = require('../../support/js/balancers.js');
const { nginxConfig, startNginx } = require('../../support/js/nginx.js');
const { Scene, freePort } = require('../../support/js/scene.js');
const { Site } = require('../../support/js/site.js');
const { LlamaServer, MODEL, chat, unavailable } = require('../servers.js');
const { load } = require('./installed.js');

const START_MS = 240000;
const TOO_LONG = { messages: [{ role: 'user', content: 'a b '.repeat(20000) }] };

/** @type {(stream: Promise<AsyncIterable<any>>, textOf: (event: any) => string | undefined) => Promise<string>} */
async function read(stream, textOf) {
  let text = '';
  for await (const event of await stream) text += textOf(event) ?? '';
  return text;
}

/** @type {(port: number) => Promise<string[]>} The texts of three APIs, two errors of the engine, and an unstreamed text. */
function askAll(port) {
  const options = { apiKey: 'none', maxRetries: 0 };
  const openai = new (load('openai').OpenAI)({ ...options, baseURL: `http://127.0.0.1:${port}/v1` });
  const anthropic = new (load('@anthropic-ai/sdk').Anthropic)({ ...options, baseURL: `http://127.0.0.1:${port}` });
  const greedy = { temperature: 0, stream: true };
  return Promise.all([
    openai.chat.completions.stream(chat(8, greedy)).finalContent(),
    read(openai.responses.create({ model: MODEL, input: 'hi', max_output_tokens: 8, ...greedy }), (event) => event.delta),
    anthropic.messages.stream(chat(8, greedy)).finalText(),
    openai.chat.completions.stream(chat(8, TOO_LONG)).finalContent(),
    anthropic.messages.stream(chat(8, TOO_LONG)).finalText(),
    openai.chat.completions.create(chat()).then(({ choices }) => choices[0].message.content),
  ].map((result) => result.catch((/** @type {Error} */ error) => `raised: ${error.message}`)));
}

test('streams outlast a start of four minutes', { skip: unavailable('llamacpp') }, () => Scene.play(async (scene) => {
  const node = new LlamaServer(scene, { name: 'a', port: await freePort() });
  const site = await Site.prepare(scene, { nodes: [node], balancer: gateway(), service: { engine: 'llamacpp' }, traffic: { keep_alive: true } });
  await site.startNodes();
  await site.balancer.start();
  await site.startFettle();
  await site.balancer.untilStates('a:ready');
  await site.until('nodes a', ({ verdict }) => verdict === 'healthy'); // requests wait long only for a node that has passed its probes
  const nginx = nginxConfig(scene.folder, await freePort(), [{ port: site.port }], { main: ['user root;'] });
  await startNginx(scene.processes, { ...nginx, text: nginx.text.replace(/^ *proxy_(?!pass|temp).*\n/gm, '') });
  const texts = (await askAll(nginx.port)).slice(0, 3);
  for (const text of texts) assert.match(text, /^(?!raised).*\w/);

  await node.kill();
  const waiting = askAll(nginx.port);
  await scene.bus.pass(START_MS);
  await node.start();
  const results = await waiting;
  assert.deepStrictEqual(results.slice(0, 3), texts);
  for (const error of results.slice(3, 5)) assert.match(error, /^raised: .*context size/);
  assert.match(results[5], /^raised: 504/, 'nginx ends a request that gets no comments');
}));
