// The canary and the checks of results with trained models, at real engines and with the profiles' defaults.
'use strict';

const assert = require('node:assert');
const path = require('node:path');
const { test } = require('node:test');
const { startMapped } = require('../../engines/mapped_server.js');
const { MODEL, unavailable } = require('../../engines/servers.js');
const { copyModel, damageModel, missingModel } = require('../../engines/trained/models.js');
const { eventually } = require('../../support/js/eventually.js');
const { Scene, freePort } = require('../../support/js/scene.js');
const { SmallGroup, NAMES } = require('../../support/js/small_group.js');

/** @typedef {import('../../engines/trained/models.js').Kind} Kind */

const WITHIN_MS = 600000;
const [MEMBER] = NAMES;

/** One server that a single member watches, so that no quorum hides a false finding. */
class Watched {
  /**
   * The spec names neither the model nor the type of request, and the model's name tells nothing.
   * @param {Scene} scene
   * @param {string} engine
   * @param {Kind} kind
   * @param {string} keys further keys of the service, each with its comma
   */
  async start(scene, engine, kind, keys) {
    const port = await freePort();
    const model = copyModel(kind, path.join(scene.folder, 'model.gguf'));
    const flags = kind === 'rerank' ? ['--reranking'] : [];
    const embeds = kind !== 'chat';
    const { server, weights } = await startMapped(scene, engine, { name: 'a', port, model, embeds, flags });
    this.damage = async (/** @type {number} */ noise) => {
      await damageModel(kind, weights, noise);
      if (engine !== 'ollama' || !embeds) return;
      // Ollama does not map this model, so it must load it again.
      await server.ask('/api/generate', { model: MODEL, keep_alive: 0 });
      await server.until('the model is unloaded', () => /** @type {any} */ (server).runners().length === 0);
      await server.ask('/api/embed', { model: MODEL, input: 'hi' });
    };
    const spec = `version: 1
services: [{name: trained, engine: ${engine}, ${keys} nodes: [{name: a, address: "127.0.0.1:${port}"}]}]\n`;
    this.group = await SmallGroup.make(scene, { spec, names: [MEMBER] });
    await this.group.start(MEMBER);
  }

  /** @type {(check: (node: any) => void) => Promise<void>} Waits until the node's view passes the check. */
  until = (check) => eventually(async () => check(await this.group.get(MEMBER, '/v1/nodes/a')), WITHIN_MS);

  /** @returns {Promise<string[]>} */
  async incidents() {
    return (await this.group.get(MEMBER, '/v1/incidents')).incidents.map((/** @type {any} */ one) => one.reason);
  }

  /** Two canaries have passed, and nothing was ever held against the node. */
  async assertHealthy() {
    await this.until((node) => {
      const { looks } = node.probes.find((/** @type {any} */ one) => one.probe === 'canary');
      assert.ok(looks.filter((/** @type {any} */ look) => look.outcome === 'pass').length >= 2, JSON.stringify(looks));
      assert.strictEqual(node.verdict, 'healthy');
    });
    assert.deepStrictEqual(await this.incidents(), []);
  }

  /**
   * @param {number} noise
   * @param {RegExp} reason
   */
  async assertFinds(noise, reason) {
    await this.damage(noise);
    await eventually(async () => assert.match((await this.incidents()).join('\n'), reason), WITHIN_MS);
  }
}

/**
 * @param {string} name
 * @param {string} engine
 * @param {Kind} kind
 * @param {(watched: Watched) => Promise<void>} body
 * @param {string} [keys] as for Watched.start()
 */
function story(name, engine, kind, body, keys = '') {
  test(`${engine}: ${name}`, { timeout: 3 * WITHIN_MS, skip: unavailable(engine) || missingModel(kind) }, () =>
    Scene.play(async (/** @type {Scene} */ scene) => {
      const watched = new Watched();
      await watched.start(scene, engine, kind, keys);
      await body(watched);
    }));
}

for (const engine of ['llamacpp', 'ollama']) {
  story('an instruction model is healthy, and 10% noise is found', engine, 'chat', async (watched) => {
    await watched.until((node) => assert.strictEqual(node.agreement.models[0]?.method, 'logprobs'));
    await watched.assertHealthy();
    await watched.assertFinds(0.1, /differ from its baseline .* instead of/s);
  });

  story('an embedder is recognised and healthy, and 20% noise is found', engine, 'embeddings', async (watched) => {
    await watched.until((node) => assert.strictEqual(node.agreement.models[0]?.method, 'embeddings'));
    await watched.assertHealthy();
    await watched.assertFinds(0.2, /differ from its baseline/);
  });
}

// The depth check waits for a node that has room. conda-forge's llama.cpp is too slow for that on a busy machine.
// Its prompt may take an eighth of the canary's timeout, and one thread needs 10 s for 1,024 tokens.
// The budget keeps it at that length, because this small model sometimes misses beyond it.
story('an instruction model recalls the number of the depth check', 'ollama', 'chat', async (watched) => {
  await watched.until(({ agreement }) => assert.ok(agreement.models[0]?.recalled_tokens >= 1024, JSON.stringify(agreement)));
  await watched.assertHealthy();
}, 'probes: [{name: canary, timeout: 4m, depth: {tokens_per_hour: 8192}}],');

story('a reranker is recognised and healthy, and NaN is found', 'llamacpp', 'rerank', async (watched) => {
  await watched.assertHealthy();
  await watched.assertFinds(NaN, /writes nonsense/);
});
