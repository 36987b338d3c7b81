// Many small requests for embeddings: what does one cost at the gateway and its fettled, and at HAProxy?
'use strict';

const http = require('node:http');
const { Engine } = require('../../support/js/engine/engine.js');
const { freePort } = require('../../support/js/scene.js');
const { PROXIES } = require('../gateway/proxies.js');
const { cpuMsOf, pin } = require('../lib/usage.js');

const RATE = 1500; // a second
const [WARM_UP_SECONDS, SECONDS] = [1, 6];
const CONNECTIONS = 64;
/** With a lower `maxconn`, HAProxy closes idle connections to the server to save descriptors. */
const HAPROXY_ROOM = 4000;
const RESPONSE = JSON.stringify({
  object: 'list',
  data: [{ object: 'embedding', index: 0, embedding: Array.from({ length: 384 }, (_, i) => Number(Math.sin(i).toFixed(8))) }],
  usage: { prompt_tokens: 12, total_tokens: 12 },
});

/** @param {import('./up.js').Scene} scene */
async function startEngine(scene) {
  const engine = new Engine({ port: await freePort() });
  const serve = engine.script;
  engine.script = (call) => (call.request.url === '/v1/embeddings'
    ? call.response.writeHead(200, { 'content-type': 'application/json', 'content-length': RESPONSE.length }).end(RESPONSE)
    : serve(call));
  await engine.start();
  scene.atEnd(() => engine.stop());
  return engine;
}

/** Sends at an even rate, and returns when all have their response. @type {(port: number, model: string, agent: http.Agent, seconds: number) => Promise<void>} */
async function send(port, model, agent, seconds) {
  const ask = (/** @type {number} */ n) => new Promise((resolve, reject) => {
    http.request({ agent, host: '127.0.0.1', port, method: 'POST', path: '/v1/embeddings', headers: { 'content-type': 'application/json' } })
      .on('error', reject)
      .on('response', (response) => response.resume().on('end', () => (response.statusCode === 200 ? resolve(n) : reject(new Error(`status ${response.statusCode}`)))))
      .end(JSON.stringify({ model, input: `The sentence number ${n} of a document that is being indexed.` }));
  });
  const sent = [];
  for (const began = performance.now(); sent.length < RATE * seconds; await new Promise((resolve) => setTimeout(resolve, 1))) {
    while (sent.length < RATE * Math.min(seconds, (performance.now() - began) / 1000)) sent.push(ask(sent.length));
  }
  await Promise.all(sent);
}

/** @type {(scene: import('./up.js').Scene) => Promise<import('./up.js').Figure[]>} */
async function embeddings(scene) {
  const { pinned, unpin } = pin();
  scene.atEnd(unpin);
  const engine = await startEngine(scene);
  /** Microseconds of CPU for each request, at the proxy and at its fettled. @param {string} proxy */
  const costAt = async (proxy) => {
    const port = await freePort();
    const { pid, fettled } = await PROXIES[proxy].start(scene, { port, servers: [{ name: 'a', port: engine.port }], streams: HAPROXY_ROOM }, pinned);
    const agent = new http.Agent({ keepAlive: true, maxSockets: CONNECTIONS });
    const used = () => [cpuMsOf(pid), fettled ? cpuMsOf(fettled) : 0];
    await send(port, engine.model, agent, WARM_UP_SECONDS);
    const before = used();
    await send(port, engine.model, agent, SECONDS);
    const cost = used().map((ms, i) => (1000 * (ms - before[i])) / (RATE * SECONDS));
    agent.destroy();
    return cost;
  };
  const [[haproxy], [gateway, fettled]] = [await costAt('haproxy'), await costAt('gateway')];
  return [
    { name: 'µs at HAProxy', value: haproxy },
    { name: 'µs at the gateway', value: gateway },
    { name: 'µs at fettled', value: fettled },
    { name: "both, by HAProxy's", value: (gateway + fettled) / haproxy, limit: 2 },
  ];
}

module.exports = { embeddings };
