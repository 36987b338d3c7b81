// Clients: writes with idempotency keys, reads, and streams that come and go.
'use strict';

const { judge, requestOf } = require('../nemesis/clients.js');

const REPEAT_PERCENT = 3;
const STREAM_MS = [200, 3000];
const STREAMS = ['/v1/events', '/v1/kv?watch=soak/'];
const READS = ['/v1/status', '/v1/status?consistency=stale', '/v1/members', '/v1/services',
  '/v1/nodes', '/v1/nodes/flapping-0/why', '/v1/incidents', '/v1/runs', '/v1/slo', '/v1/spec',
  '/v1/discovery', '/v1/kv/soak/0', '/v1/nodes/nobody', '/metrics', '/readyz'];
const EXPECTED = [200, 404, 503, 504];

class Clients {
  constructor({ setting, promises, rng }) {
    Object.assign(this, { setting, promises, rng });
    this.counts = { writes: 0, reads: 0, streams: 0 };
    this.sent = 0;
    this.acknowledged = new Map(); // key → {value, revision}
  }

  /**
   * Each write names the revision that was last acknowledged. So it is refused if the write before
   * it was lost, or if the group applies a repeated request again. One caller at a time for a key.
   */
  async write(key) {
    const { kept } = this.promises;
    const value = String((this.sent += 1)).padStart(12, '0');
    const before = this.acknowledged.get(key)?.revision ?? 0;
    const asked = { key, op: 'cas', input: { value, revision: before }, once: `soak-${value}` };
    const { revision } = await this.#answer(asked);
    kept.check(revision > before, `${key} is no longer at the acknowledged revision ${before}`);
    if (!revision) return void this.acknowledged.set(key, await this.#answer({ key, op: 'read' }));
    this.acknowledged.set(key, { value, revision });
    this.counts.writes += 1;
    if (!this.rng.chance(REPEAT_PERCENT)) return;
    const again = await this.#answer(asked);
    kept.check(again.revision === revision, `the repeat of ${asked.once} got another answer`);
  }

  #answer(asked, member) {
    const { setting, rng } = this;
    return setting.until(`${asked.op} of ${asked.key} is answered`, async () => {
      const answer = await setting.ask(member ?? rng.pick(setting.awake()), requestOf(asked));
      const { outcome, output } = judge(asked.op, answer);
      return outcome === 'ok' && output;
    });
  }

  /** The member must answer with the last acknowledged write of the key. */
  async verify(checks, member, key) {
    const read = JSON.stringify(await this.#answer({ key, op: 'read' }, member));
    const wanted = JSON.stringify(this.acknowledged.get(key));
    checks.check(read === wanted, `${member} has ${key} as ${read}, acknowledged was ${wanted}`);
  }

  async read() {
    const { setting, rng } = this;
    const path = rng.pick(READS);
    const answer = await setting.ask(rng.pick(setting.awake()), { path }).catch(() => null);
    if (!answer) return; // a fault hit the member
    this.promises.progress.check(EXPECTED.includes(answer.status), `${path}: ${answer.status}`);
    if (answer.status === 200) this.counts.reads += 1;
  }

  /** A stream has no end: the time limit hangs up. An answer that ends is a refusal. */
  async stream() {
    const { setting, rng } = this;
    const asked = { path: rng.pick(STREAMS), timeoutMs: rng.int(...STREAM_MS) };
    const answer = await setting.ask(rng.pick(setting.awake()), asked).catch(() => null);
    const refused = answer && answer.status !== 200;
    this.promises.progress.check(!refused, `${asked.path} is refused: ${answer?.body}`);
    this.counts.streams += 1;
  }
}

module.exports = { Clients };
