// The cases of the bench 'wrong'. Each fault comes to the second of three servers.
'use strict';

/** @typedef {import('../../engines/layered_model.js').Variant} Variant */
/**
 * @typedef {object} Case
 * @property {string} engine
 * @property {string} text
 * @property {'out' | 'warned' | 'alone'} expected
 * @property {boolean} [batched] users send bursts, and the second server has Q4_0
 * @property {number} [threads] of the third server; the others have one
 * @property {Variant} [damage]
 * @property {boolean} [restart] the damage comes with a restart
 * @property {boolean} [enforce] the service has `agreement: enforce`
 * @property {import('./relay.js').Fault} [relay]
 */

/** @type {Record<string, [string, Variant]>} */
const DAMAGES = {
  letters: ['weights that write random letters', { letters: true }],
  noise: ['20% noise in the weights, with fluent text', { noise: 0.2 }],
  other_model: ['another model under the same name', { seed: 2 }],
  embeddings: ['50% noise in the weights of an embedding model', { embeds: true, noise: 0.5 }],
};

/** @type {Record<string, Omit<Case, 'engine'>>} */
const FAULTS = {
  healthy_batched: { text: 'no fault: batched load, and one server in Q4_0', batched: true, expected: 'alone' },
  healthy_threads: { text: 'no fault: one server has two threads', threads: 2, expected: 'alone' },
  long_prompts: { text: 'it loses the beginning of long prompts', relay: 'long_prompts', expected: 'out' },
  cache_hits: { text: 'its prefix cache is corrupt', relay: 'cache_hits', expected: 'out' },
};
for (const [name, [text, damage]] of Object.entries(DAMAGES)) {
  if (name !== 'other_model') FAULTS[`${name}_running`] = { text: `${text}, while it runs`, damage, expected: 'out' };
  FAULTS[`${name}_restarted`] = { text: `${text}, after a restart`, damage, restart: true, expected: 'warned' };
  FAULTS[`${name}_enforced`] = {
    text: `${text}, after a restart, with enforce`, damage, restart: true, enforce: true, expected: 'out',
  };
}

/** @type {Record<string, Case>} the longest first */
const CASES = Object.fromEntries(Object.entries(FAULTS).flatMap(([name, fault]) =>
  ['llamacpp', 'ollama'].map((engine) => [`${engine}/${name}`, { ...fault, engine }])));

module.exports = { CASES };
