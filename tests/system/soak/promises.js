// Promises: the record of all checks, by promise. A failed check is noted and the run goes on.
'use strict';

const FAILURES_KEPT = 10;
/** `unseen`: the part that a soak cannot observe, and the tests that check that part. */
const PROMISES = {
  verdict: { name: 'No lone verdict' },
  minority: { name: 'A minority never acts' },
  stale: {
    name: "A stale leader can't act",
    unseen: 'an order that meets a newer fence, and leases: Executor.AStaleLeader*, e2e_leases',
  },
  runs: { name: 'Runs survive their leader' },
  kept: {
    name: 'Nothing acknowledged is lost',
    unseen: 'power loss, full disks, torn writes, repeated pages: tests/store, ./dev sim, Outbox.*',
  },
  harm: {
    name: 'Bounded harm',
    unseen: 'rules other than last_node and only_healthy: the tests in docs/dev/rules.md',
  },
  reason: { name: 'Every decision carries its reason' },
  path: { name: 'The data path needs no Fettle' },
};

class Checks {
  constructor(name, say) {
    Object.assign(this, { name, say, checks: 0, failed: 0, failures: [] });
  }

  check(holds, problem) {
    this.checks += 1;
    if (holds) return;
    this.failed += 1;
    if (this.failures.length >= FAILURES_KEPT) return;
    this.failures.push(problem);
    this.say(`FAILED at ${new Date().toISOString()}: ${this.name}: ${problem}`);
  }

  /** An error of `body` is a failed check. */
  async guard(body) {
    try {
      await body();
    } catch (error) {
      this.check(false, error.message);
    }
  }

  why() {
    const problems = this.checks === 0 ? ['it was never checked'] : this.failures;
    return problems.map((problem) => `${this.name}: ${problem}`);
  }
}

class Promises {
  /** Has one field for each promise, and `progress` for the waits that belong to no promise. */
  constructor(say) {
    for (const [key, { name }] of Object.entries(PROMISES)) this[key] = new Checks(name, say);
    this.progress = new Checks('Progress', say);
  }

  failed() {
    return Object.values(this).reduce((sum, one) => sum + one.failed, 0);
  }

  why() {
    return Object.values(this).flatMap((one) => one.why());
  }

  figures() {
    return Object.entries(PROMISES).map(([key, { name, unseen = null }], i) => {
      const { checks, failed } = this[key];
      const ok = this[key].why().length === 0;
      return { number: i + 1, name, ok, checks, failed, not_observed: unseen };
    });
  }
}

module.exports = { Promises };
