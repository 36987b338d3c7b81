// What fettled tells the gateway of its nodes' models, and the lists that clients get.
'use strict';

const assert = require('node:assert');
const { describe } = require('node:test');
const { MODEL, TOKENS } = require('../../support/js/engine/model.js');
const { eventually } = require('../../support/js/eventually.js');
const { configure, lists, serve, start, story } = require('../../support/js/gateway_story.js');
const { request } = require('../../support/js/http.js');
const { untilLogged } = require('../../support/js/processes.js');
const { WAIT_MS } = require('../../support/js/scripted_server.js');

const untilModels = (site, ...wanted) =>
  eventually(async () => assert.deepStrictEqual((await site.balancer.service()).servers.map(({ models }) => models), wanted));

/** An Ollama with room for one model. `loads` has each that a request made it load. */
function asOllama(server, onDisk) {
  const ollama = { loaded: onDisk[0], loads: [], shows: 0, afterPost() {} };
  const recite = server.script;
  const line = (content) => `${JSON.stringify({ model: ollama.loaded, message: { role: 'assistant', content }, done: !content })}\n`;
  server.script = (call) => {
    if (call.request.method !== 'POST') return recite(call);
    if (JSON.parse(call.body).model !== ollama.loaded) ollama.loads.push(ollama.loaded = JSON.parse(call.body).model);
    if (call.request.url.startsWith('/v1/')) recite(call);
    else call.response.setHeader('content-type', 'application/x-ndjson').end([...TOKENS.slice(0, JSON.parse(call.body).options?.num_predict), ''].map(line).join(''));
    return ollama.afterPost(call);
  };
  lists(server, ...onDisk.map((id) => ({ id, owned_by: 'library' })));
  serve(server, '/api/version', (call) => call.respond(200, { version: '0.24.0' }));
  serve(server, '/api/show', (call) => {
    ollama.shows += 1;
    call.respond(200, { capabilities: ['completion'] });
  });
  serve(server, '/api/ps', (call) => call.respond(200, { models: [{ name: ollama.loaded }] }));
  return ollama;
}

describe('models at the gateway', { concurrency: 4 }, () => {
  story('the lists follow the nodes, outlive them and fettled, and a difference is reported', async (site) => {
    const [a, b] = site.nodes;
    await start(site);
    await untilModels(site, [MODEL], [MODEL]);
    lists(b, { id: MODEL, owned_by: 'vllm' }, { id: 'z-sql', parent: MODEL });
    await untilModels(site, [MODEL], [MODEL, 'z-sql']);
    await untilLogged(site.fettled, /gateway\.models service=chat: a lacks models that a peer lists: z-sql/, WAIT_MS);
    b.stop();
    await site.kill('fettled');
    lists(a, { id: MODEL, aliases: ['z-alias'] });
    await site.startFettle();
    await untilModels(site, [MODEL, 'z-alias'], [MODEL, 'z-sql']);
    await site.untilDoctorSays(/b lacks models that a peer lists: z-alias/);
  });

  story('llama.cpp servers with one file in different folders have the same model, unless the sizes differ', async (site) => {
    for (const server of site.nodes) {
      lists(server, { id: `/${server.name}/m.gguf`, owned_by: 'llamacpp' });
      for (const url of ['/v1/embeddings', '/v1/rerank']) serve(server, url, (call) => call.respond(501));
    }
    await start(site);
    await untilModels(site, ['/a/m.gguf', '/b/m.gguf'], ['/a/m.gguf', '/b/m.gguf']);
    lists(site.node('b'), { id: '/b/m.gguf', aliases: ['other'], owned_by: 'llamacpp', meta: { size: 2 } });
    await untilModels(site, ['/a/m.gguf'], ['/b/m.gguf', 'other']);
  });

  story('the gateway learns what a router and an Ollama have in memory', async (site, gateway) => {
    const [a, b] = site.nodes;
    const models = ['x:latest', 'y:latest'];
    const holds = (inRouter, inOllama) => {
      lists(a, ...models.map((id) => ({ id, status: { value: id === inRouter ? 'loaded' : 'unloaded' } })));
      serve(b, '/api/ps', (call) => call.respond(200, { models: [{ name: inOllama }] }));
    };
    asOllama(b, models);
    holds(...models);
    const sent = gateway.tapOrders();
    await start(site);
    await eventually(() => assert.deepStrictEqual(sent('suspicions').at(-1).loaded, { a: ['x:latest'], b: ['y:latest'] }));
    holds('y:latest', 'x:latest');
    await eventually(() => assert.deepStrictEqual(sent('suspicions').at(-1).loaded, { a: ['y:latest'], b: ['x:latest'] }));
  });

  story('the proof does not bring back a model that a user has evicted', async (site) => {
    const ollama = asOllama(site.node('a'), ['x:latest', 'y:latest']);
    ollama.afterPost = (call) => {
      const isCanary = call.body.includes('Repeat exactly');
      if (!isCanary) ollama.loaded = 'y:latest';
    };
    await start(site, { nodes: ['a'], service: { engine: 'ollama', agreement: 'off' } });
    await untilLogged(site.fettled, /gateway\.proof service=chat model=y:latest/, WAIT_MS);
    assert.deepStrictEqual(ollama.loads, []);
  });

  story('an Ollama with other models than all its peers is healthy', async (site) => {
    const [a, b, c] = site.nodes;
    for (const server of [a, b]) asOllama(server, ['x:latest']);
    const ollama = asOllama(c, ['y:latest']);
    await start(site, { nodes: ['a', 'b', 'c'], service: { engine: 'ollama', agreement: 'off' } });
    await eventually(() => assert.ok(ollama.shows >= 5, 'five canaries at c'));
    await site.untilHealthy();
  });

  story("a client's list is merged, and needs the client's own key", async (site, gateway) => {
    for (const { name } of site.nodes) {
      serve(site.node(name), '/api/tags', (call) => {
        const { authorization, 'accept-encoding': encoding } = call.request.headers;
        if (authorization !== 'Bearer k') return call.respond(401, { error: 'no key' });
        return call.respond(200, encoding ? 'compressed' : { models: [{ name: 'all' }, { name, size: 1 }] });
      });
    }
    await gateway.start();
    await configure(site);
    const get = (headers) => request({ port: site.port, path: '/api/tags', headers, timeoutMs: WAIT_MS });
    const { body } = await get({ authorization: 'Bearer k', 'accept-encoding': 'gzip' });
    assert.deepStrictEqual(JSON.parse(body).models, [{ name: 'all' }, ...[...'abc'].map((name) => ({ name, size: 1 }))]);
    assert.strictEqual((await get({})).status, 401);
  });
});
