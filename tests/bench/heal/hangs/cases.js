// The cases of `./dev bench heal --hangs`. They cover each value of each dimension, not every combination.
'use strict';

/**
 * @typedef {object} Case
 * @property {'vllm' | 'sglang' | 'generic'} profile
 * @property {'haproxy' | 'nginx' | 'traefik' | 'litellm' | 'none'} balancer
 * @property {1 | 3} nodes
 * @property {number} patienceS after which a client gives up
 * @property {{begins: 'idle' | 'response', cpu: 'still' | 'spins', times: 1 | 2}} [hang]
 * @property {{kind: 'long_response' | 'long_prompt' | 'compilation', seconds: number}} [work] in the place of a hang
 * @property {boolean} [real] the real vLLM runs, not the stand-in
 * @property {boolean} [noCounters] the engine has no /metrics, although its profile reads them
 * @property {boolean} [noUnit] the spec does not name the node's unit
 */

/** A hung engine must serve again within this time and its start-up time. */
const LIMIT_S = 180;
const PATIENT = { patienceS: 540 }; // below the recommended timeouts of the load balancers

/** @returns {Case} */
const hang = (profile, balancer, nodes, begins, cpu, { times = 1, ...more } = {}) =>
  ({ profile, balancer, nodes, patienceS: 60, hang: { begins, cpu, times }, ...more });

/** @returns {Case} */
const work = (balancer, nodes, kind, seconds, more = {}) =>
  ({ profile: 'vllm', balancer, nodes, ...PATIENT, work: { kind, seconds }, ...more });

/** @type {Record<string, Case>} The hosts boot in this order, so the longest cases come first. */
const CASES = {
  haproxy_twice: hang('vllm', 'haproxy', 3, 'response', 'spins', { times: 2 }),
  haproxy_idle: hang('vllm', 'haproxy', 3, 'idle', 'spins', PATIENT),
  haproxy_sglang: hang('sglang', 'haproxy', 1, 'response', 'still', { times: 2 }),
  haproxy_generic: hang('generic', 'haproxy', 1, 'idle', 'still'),
  haproxy_no_unit: hang('vllm', 'haproxy', 3, 'response', 'still', { noUnit: true }),
  nginx_twice: hang('vllm', 'nginx', 3, 'idle', 'still', { times: 2 }),
  nginx_sglang: hang('sglang', 'nginx', 3, 'idle', 'spins'),
  nginx_generic: hang('generic', 'nginx', 3, 'response', 'spins'),
  traefik_single: hang('vllm', 'traefik', 1, 'idle', 'spins'),
  traefik_twice: hang('sglang', 'traefik', 3, 'response', 'still', { times: 2 }),
  litellm_response: hang('vllm', 'litellm', 3, 'response', 'spins'),
  litellm_idle: hang('vllm', 'litellm', 3, 'idle', 'still', PATIENT),
  direct_twice: hang('vllm', 'none', 1, 'response', 'still', { times: 2 }),
  direct_idle: hang('vllm', 'none', 1, 'idle', 'spins', PATIENT),
  real_idle: hang('vllm', 'haproxy', 1, 'idle', 'still', { real: true, ...PATIENT }),
  real_response: hang('vllm', 'nginx', 1, 'response', 'still', { real: true }),
  long_response: work('haproxy', 1, 'long_response', 200, { noCounters: true }),
  long_prompt: work('haproxy', 3, 'long_prompt', 200),
  compilation: work('nginx', 3, 'compilation', 55),
};

const namesWhere = (holds) => Object.keys(CASES).filter((name) => holds(CASES[name]));

/** Further names for --only. */
const GROUPS = {
  stand_ins: namesWhere((one) => !one.real),
  real: namesWhere((one) => one.real),
};

module.exports = { CASES, GROUPS, LIMIT_S };
