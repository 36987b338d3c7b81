// Model: guesslang (text → programming language, 54 classes) by its TensorFlow.js weights, which
// the npm package holds. One inference at a time, as on one GPU, so the queue and its metrics are
// real. Owns the counters and the faults that can be switched on; knows no HTTP.
// An inference takes two steps: one reads the prompt, and one writes the result. As in vLLM, the gauges
// change only when a step has ended, so a hang that begins while it is idle shows no request.
'use strict';

const fs = require('fs');
const { setTimeout: sleep } = require('timers/promises');
const { ModelOperations } = require('@vscode/vscode-languagedetection');

const NAME = 'guesslang';
const WAITING_MAX = 64;
const LEAKED_MAX = 10000;
const WARM_UP_TEXT = 'int main(void) { return 0; }';
const BUCKETS_S = [0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, Infinity];

/** Prompts of tests: one that takes so many milliseconds, and one that no server can answer. */
const LONG_PROMPT = /^long (\d{1,5})$/;
const POISON = 'poison';

const FREEZE_AFTER_MS = 50; // once the answer to who asked for it is out

const ENGINE_DEAD = 'EngineCore encountered an issue. See stack trace (above) for the root cause.';

class QueueFull extends Error {}

function standStill() {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0);
}

class Model {
  constructor() {
    this.operations = new ModelOperations({ minContentSize: 1 });
    this.last = Promise.resolve();
    this.waiting = 0;
    this.steps = 0;
    this.gauges = { running: 0, waiting: 0 };
    this.dead = false;
    /** The `reject` of each promise of whileAlive() that is open. */
    this.pending = new Set();
    this.succeeded = 0;
    this.failed = 0;
    this.promptTokens = 0;
    this.seconds = { sum: 0, buckets: BUCKETS_S.map(() => 0) };
    this.fault = {};
    this.leaked = [];
  }

  /** Loads the weights; the first inference is what loads them. */
  async load() {
    this.labels = (await this.operations.runModel(WARM_UP_TEXT)).map((one) => one.languageId);
  }

  /**
   * The languages of `text`, the likeliest first: [{languageId, confidence}].
   * Throws at once if it does not accept the request: QueueFull when too many wait already. The
   * promise is rejected if the engine dies first.
   */
  infer(text) {
    this.#accept(text);
    this.waiting += 1;
    const answer = this.last.then(() => this.#inferNow(text));
    this.last = answer.catch(() => {});
    return this.whileAlive(answer);
  }

  /** Settles as `work` does, or is rejected when the engine dies. */
  whileAlive(work) {
    return new Promise((resolve, reject) => {
      this.pending.add(reject);
      work.then(resolve, reject).finally(() => this.pending.delete(reject));
    });
  }

  /**
   * Faults that leave /health green: slow_ms, error_rate (0 to 1), wrong, nan, hang (for ever,
   * until a restart), truncate, stall_stream_ms (before each word but the first), fd_leak (a request), model (the name of
   * another one), garbage (what a model writes whose numbers are broken),
   * slow_share (of the requests that slow_ms is for), freeze (the whole process stands still, deaf to
   * SIGTERM), spares (error_rate leaves out prompts with this text). {} clears them.
   * With `dies` the engine ends for good: every request fails, those that run too.
   */
  setFault(fault) {
    this.fault = fault;
    for (const descriptor of this.leaked.splice(0)) fs.closeSync(descriptor);
    if (fault.freeze) setTimeout(standStill, FREEZE_AFTER_MS);
    if (fault.dies) {
      this.dead = true;
      for (const reject of this.pending) reject(new Error(ENGINE_DEAD));
    }
  }

  #accept(text) {
    if (this.dead) throw new Error(ENGINE_DEAD);
    if (this.waiting >= WAITING_MAX) throw new QueueFull(`${WAITING_MAX} requests wait already`);
    const { error_rate: errorRate, spares } = this.fault;
    const spared = spares !== undefined && text.includes(spares);
    const injected = errorRate && !spared && Math.random() < errorRate;
    if (!injected && text !== POISON) return;
    this.failed += 1;
    throw new Error(
      injected ? 'CUDA error: an illegal memory access was encountered (injected)' : 'this prompt fails everywhere',
    );
  }

  /** Never ends in an engine that hangs or is dead. `running`: the requests that run after it. */
  async #endStep(running) {
    if (this.fault.hang || this.dead) await new Promise(() => {});
    this.steps += 1;
    this.gauges = { running, waiting: this.waiting };
  }

  async #inferNow(text) {
    this.waiting -= 1;
    await this.#endStep(1);
    const began = process.hrtime.bigint();
    try {
      await this.#suffer(text);
      const ranked = this.#distort(await this.operations.runModel(text));
      this.succeeded += 1;
      this.promptTokens += countTokens(text);
      return ranked;
    } catch (error) {
      this.failed += 1;
      throw error;
    } finally {
      await this.#endStep(0);
      this.#count(Number(process.hrtime.bigint() - began) / 1e9);
    }
  }

  /** As the server names it. */
  get name() {
    return this.fault.model || NAME;
  }

  async #suffer(text) {
    const { slow_ms: slowMs, fd_leak: fdLeak } = this.fault;
    if (slowMs && Math.random() < (this.fault.slow_share ?? 1)) await sleep(slowMs);
    const [, lasts] = LONG_PROMPT.exec(text) || [];
    if (lasts) await sleep(Number(lasts));
    for (let i = 0; i < (fdLeak || 0) && this.leaked.length < LEAKED_MAX; i += 1) {
      this.leaked.push(fs.openSync('/dev/null', 'r'));
    }
  }

  #distort(ranked) {
    if (this.fault.garbage) return ranked.map((one) => ({ ...one, languageId: '!' }));
    const order = this.fault.wrong ? [...ranked].reverse() : ranked;
    return this.fault.nan ? order.map((one) => ({ ...one, confidence: NaN })) : order;
  }

  #count(seconds) {
    this.seconds.sum += seconds;
    BUCKETS_S.forEach((bound, i) => {
      if (seconds <= bound) this.seconds.buckets[i] += 1;
    });
  }

  /** Prometheus text, with vLLM's names where vLLM has one. */
  metrics() {
    const label = `model_name="${NAME}"`;
    const one = (name, type, value) => [`# TYPE ${name} ${type}`, `${name}{${label}} ${value}`];
    const latency = 'vllm:e2e_request_latency_seconds';
    return [
      ...one('vllm:num_requests_running', 'gauge', this.gauges.running),
      ...one('vllm:num_requests_waiting', 'gauge', this.gauges.waiting),
      ...one('vllm:iteration_tokens_total_count', 'counter', this.steps),
      ...one('vllm:kv_cache_usage_perc', 'gauge', this.gauges.running ? 0.5 : 0),
      ...one('vllm:request_success_total', 'counter', this.succeeded),
      ...one('vllm:prompt_tokens_total', 'counter', this.promptTokens),
      ...one('inference_errors_total', 'counter', this.failed),
      `# TYPE ${latency} histogram`,
      ...BUCKETS_S.map((bound, i) => {
        const le = bound === Infinity ? '+Inf' : bound;
        return `${latency}_bucket{${label},le="${le}"} ${this.seconds.buckets[i]}`;
      }),
      `${latency}_sum{${label}} ${this.seconds.sum}`,
      `${latency}_count{${label}} ${this.seconds.buckets.at(-1)}`,
      '# TYPE process_resident_memory_bytes gauge',
      `process_resident_memory_bytes ${process.memoryUsage().rss}`,
      '',
    ].join('\n');
  }
}

function countTokens(text) {
  return text.split(/\s+/).filter((word) => word !== '').length;
}

module.exports = { Model, QueueFull, NAME, countTokens };
