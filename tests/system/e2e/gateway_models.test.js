// What fettled tells the gateway of its nodes' models, and the lists that clients get.
'use strict';

const assert = require('node:assert');
const { describe, it } = require('node:test');
const { MODEL } = require('../../support/js/api.js');
const { eventually } = require('../../support/js/eventually.js');
const { GatewayHost } = require('../../support/js/gateway_host.js');
const { request } = require('../../support/js/http.js');
const { untilLogged } = require('../../support/js/light.js');
const { TOKENS } = require('../../support/js/reciting_engine.js');
const { Scene } = require('../../support/js/scene.js');
const { WAIT_MS } = require('../../support/js/scripted_server.js');

const story = (title, body) =>
  it(title, { timeout: 5 * WAIT_MS }, () => Scene.play(async (scene) => body(await GatewayHost.prepare(scene))));

/** From now on, `respond` serves this path. */
function serve(server, url, respond) {
  const others = server.script;
  server.script = (call) => (call.request.url === url ? respond(call) : others(call));
}
const lists = (server, ...data) => serve(server, '/v1/models', (call) => call.respond(200, { object: 'list', data }));
const untilModels = (host, ...wanted) =>
  eventually(async () => assert.deepStrictEqual((await host.config()).servers.map(({ models }) => models), wanted));

/** An Ollama with room for one model. `loads` has each that a request made it load. */
function asOllama(server, onDisk) {
  const ollama = { loaded: onDisk[0], loads: [], afterPost() {} };
  const recite = server.script;
  const line = (content) => `${JSON.stringify({ model: ollama.loaded, message: { role: 'assistant', content }, done: !content })}\n`;
  server.script = (call) => {
    if (call.request.method !== 'POST') return recite(call);
    if (call.json.model !== ollama.loaded) ollama.loads.push(ollama.loaded = call.json.model);
    if (call.request.url.startsWith('/v1/')) recite(call);
    else call.open('application/x-ndjson').response.end([...TOKENS.slice(0, call.json.options?.num_predict), ''].map(line).join(''));
    return ollama.afterPost(call);
  };
  lists(server, ...onDisk.map((id) => ({ id, owned_by: 'library' })));
  serve(server, '/api/version', (call) => call.respond(200, { version: '0.24.0' }));
  serve(server, '/api/show', (call) => call.respond(200, { capabilities: ['completion'] }));
  serve(server, '/api/ps', (call) => call.respond(200, { models: [{ name: ollama.loaded }] }));
  return ollama;
}

describe('models at the gateway', { concurrency: 4 }, () => {
  story('the lists follow the nodes, outlive them and fettled, and a difference is reported', async (host) => {
    const { a, b } = host.site.servers;
    await host.start();
    await untilModels(host, [MODEL], [MODEL]);
    lists(b, { id: MODEL, owned_by: 'vllm' }, { id: 'z-sql', parent: MODEL });
    await untilModels(host, [MODEL], [MODEL, 'z-sql']);
    await untilLogged(host.fettled, /gateway\.models service=chat: a lacks models that a peer lists: z-sql/, WAIT_MS);
    b.die();
    await host.scene.processes.kill('fettled').exit;
    lists(a, { id: MODEL, aliases: ['z-alias'] });
    await host.startFettled();
    await untilModels(host, [MODEL, 'z-alias'], [MODEL, 'z-sql']);
    await host.untilDoctorSays(/b lacks models that a peer lists: z-alias/);
  });

  story('llama.cpp servers with one file in different folders have the same model', async (host) => {
    for (const server of Object.values(host.site.servers)) {
      lists(server, { id: `/${server.name}/m.gguf`, owned_by: 'llamacpp' });
      for (const url of ['/v1/embeddings', '/v1/rerank']) serve(server, url, (call) => call.respond(501));
    }
    await host.start();
    await untilModels(host, ['/a/m.gguf', '/b/m.gguf'], ['/a/m.gguf', '/b/m.gguf']);
  });

  story('the gateway learns what a router and an Ollama have in memory', async (host) => {
    const { a, b } = host.site.servers;
    const models = ['x:latest', 'y:latest'];
    const holds = (inRouter, inOllama) => {
      lists(a, ...models.map((id) => ({ id, status: { value: id === inRouter ? 'loaded' : 'unloaded' } })));
      serve(b, '/api/ps', (call) => call.respond(200, { models: [{ name: inOllama }] }));
    };
    asOllama(b, models);
    holds(...models);
    const sent = host.tapOrders();
    await host.start();
    await eventually(() => assert.deepStrictEqual(sent('suspicions').at(-1).loaded, { a: ['x:latest'], b: ['y:latest'] }));
    holds('y:latest', 'x:latest');
    await eventually(() => assert.deepStrictEqual(sent('suspicions').at(-1).loaded, { a: ['y:latest'], b: ['x:latest'] }));
  });

  story('the proof does not bring back a model that a user has evicted', async (host) => {
    const ollama = asOllama(host.site.servers.a, ['x:latest', 'y:latest']);
    ollama.afterPost = (call) => {
      const isCanary = call.body.includes('Repeat exactly');
      if (!isCanary) ollama.loaded = 'y:latest';
    };
    host.write({ nodes: 'a', more: { engine: 'ollama', agreement: 'off' } });
    await host.site.start();
    await host.startFettled();
    await untilLogged(host.fettled, /gateway\.proof service=chat model=y:latest/, WAIT_MS);
    assert.deepStrictEqual(ollama.loads, []);
  });

  story('an Ollama with other models than all its peers is healthy', async (host) => {
    const { a, b, c } = host.site.servers;
    for (const server of [a, b]) asOllama(server, ['x:latest']);
    asOllama(c, ['y:latest']);
    host.write({ nodes: 'abc', more: { engine: 'ollama', agreement: 'off' } });
    await host.site.start();
    await host.startFettled();
    const canaries = () => c.seen.filter((call) => call.request.url === '/api/show').length;
    await host.scene.bus.until('five canaries at c', WAIT_MS, () => canaries() >= 5);
    await host.untilHealthy();
  });

  story("a client's list is merged, and needs the client's own key", async ({ site }) => {
    for (const { name } of Object.values(site.servers)) {
      serve(site.servers[name], '/api/tags', (call) => {
        const { authorization, 'accept-encoding': encoding } = call.request.headers;
        if (authorization !== 'Bearer k') return call.respond(401, { error: 'no key' });
        return call.respond(200, encoding ? 'compressed' : { models: [{ name: 'all' }, { name, size: 1 }] });
      });
    }
    await site.start();
    await site.configure();
    const get = (headers) => request({ port: site.port, path: '/api/tags', headers, timeoutMs: WAIT_MS });
    const { body } = await get({ authorization: 'Bearer k', 'accept-encoding': 'gzip' });
    assert.deepStrictEqual(JSON.parse(body).models, [{ name: 'all' }, ...[...'abc'].map((name) => ({ name, size: 1 }))]);
    assert.strictEqual((await get({})).status, 401);
  });
});
