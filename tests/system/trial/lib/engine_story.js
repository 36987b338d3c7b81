// The story with a real engine: one server is killed, and another one hangs behind a green health
// path. Each must leave traffic and return. The witnesses are the load balancer and the users.
'use strict';

const path = require('node:path');
const { LongResponse } = require('./long_response.js');

/** @typedef {import('./engine_trial.js').EngineTrial} EngineTrial */
/**
 * @typedef {object} Figures of one fault
 * @property {number} isolated_ms from the fault until the load balancer sent no new requests there
 * @property {number} restored_ms from the end of the fault until it did so again
 * @property {number} failed requests
 * @property {number} failed_after_isolation
 */
/**
 * @typedef {object} Result
 * @property {boolean} ok
 * @property {string} engine
 * @property {string} version
 * @property {string} model
 * @property {Figures | null} kill
 * @property {Figures | null} hang
 * @property {{before_hang: number, in_all: number}} [hung_response] its tokens; only with vLLM
 * @property {number} duration_s
 * @property {string[]} why
 */

const FACT_MS = 240000;
const SERVED_MEANWHILE = 4;

/** @type {(engine: string) => Result} */
const emptyResult = (engine) =>
  ({ ok: false, engine, version: '', model: '', kill: null, hang: null, duration_s: 0, why: [] });

/**
 * Waits until the node has left traffic, ends the fault, and waits until the node serves again.
 * @param {EngineTrial} trial
 * @param {{node: string, began: number, end: () => Promise<void>}} fault
 * @param {string[]} why gets what did not hold
 * @returns {Promise<Figures>}
 */
async function leavesAndReturns(trial, { node, began, end }, why) {
  const { balancer, bus, load, timeline, watch } = trial;
  const out = await bus.until(`${balancer.title} sends ${node} no new requests`, FACT_MS, () =>
    watch.changes.find((one) => one.server === node && one.state !== 'ready' && one.at >= began));
  await bus.until('the other servers serve', FACT_MS, () => load.started(out.at).length >= SERVED_MEANWHILE);
  if (watch.changeTo(node, 'ready', out.at)) why.push(`${node} returned to traffic while it was faulty`);
  const ended = performance.now();
  await end();
  const back = await bus.until(`${balancer.title} has ${node} ready again`, FACT_MS, () =>
    watch.changeTo(node, 'ready', ended));
  await bus.until(`${node} serves users again`, FACT_MS, () =>
    load.started(back.at).some((one) => one.ok && one.server === node));
  await bus.until('the requests from before are over', FACT_MS, () =>
    [...load.running].every((one) => one.at >= back.at));
  await trial.untilVerdict(node, 'healthy', FACT_MS);

  const late = load.failed(out.at);
  if (late.length > 0) why.push(`${late.length} requests failed after ${node} left traffic: ${late[0].said}`);
  const other = watch.changes.find((one) => one.server !== node && one.at >= began);
  if (other) why.push(`the healthy server ${other.server} was set to ${other.state}`);
  const failed = load.failed(began).length;
  timeline.calm();
  timeline.say('client', `${node} serves again; ${failed} of ${load.started(began).length} requests failed`, 'green');
  return {
    isolated_ms: Math.round(out.at - began),
    restored_ms: Math.round(back.at - ended),
    failed,
    failed_after_isolation: late.length,
  };
}

/**
 * @param {EngineTrial} trial
 * @param {string} node
 * @param {string[]} why
 * @param {() => void} [beforeRelease]
 * @returns {Promise<Figures>}
 */
async function hang(trial, node, why, beforeRelease) {
  const { timeline } = trial;
  const server = trial.engines.get(node);
  const { how, release } = await server.hang(path.dirname(trial.binaries.fettled));
  const began = performance.now();
  timeline.kill(began);
  timeline.say('demo', `${node} hangs: ${how}`, 'bold', began);
  const end = async () => {
    const { status } = await server.ask(server.healthPath);
    if (status !== 200) why.push(`${server.healthPath} of the hung server gave ${status}, not 200`);
    timeline.say('demo', `${server.healthPath} of ${node} still gives ${status}; the hang ends now`, 'bold');
    beforeRelease?.();
    await release();
  };
  return leavesAndReturns(trial, { node, began, end }, why);
}

/**
 * The hang begins while a user gets a response from the node. The response must stand still, and go on
 * to its end afterwards.
 * @param {EngineTrial} trial
 * @param {string} node
 * @param {Result} result
 */
async function hangInResponse(trial, node, result) {
  const { bus, timeline } = trial;
  const response = await LongResponse.from(trial, node, FACT_MS);
  timeline.say('client', `${node} has begun a response of ${LongResponse.TOKENS} tokens`);
  let before = 0;
  result.hang = await hang(trial, node, result.why, () => {
    before = response.tokens();
    if (response.ended) result.why.push('the long response ended before the hang did');
    timeline.say('client', `the response stands at token ${before}`);
  });
  await bus.until('the long response ends', FACT_MS, () => response.ended);
  if (!response.isWhole()) result.why.push(`the long response was cut after ${response.tokens()} tokens`);
  result.hung_response = { before_hang: before, in_all: response.tokens() };
  timeline.say('client', `the response has ended with token ${response.tokens()}`);
}

/**
 * Fills `result`; its `why` gets what did not hold.
 * @param {EngineTrial} trial
 * @param {Result} result
 */
async function tell(trial, result) {
  const { bus, load } = trial;
  result.version = trial.version;
  result.model = trial.model;
  await bus.until('each server has served a user', FACT_MS, () =>
    trial.serverNames.every((name) => load.started(0).some((one) => one.ok && one.server === name)));
  const killed = { node: 'a', began: trial.killServer('a'), end: () => trial.startServer('a') };
  result.kill = await leavesAndReturns(trial, killed, result.why);
  // The generated models of the other engines end a response too soon.
  if (trial.engine === 'vllm') await hangInResponse(trial, 'b', result);
  else result.hang = await hang(trial, 'b', result.why);
}

module.exports = { tell, emptyResult };
