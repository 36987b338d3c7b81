// Flaps: nodes are killed, must leave HAProxy's traffic, start again, and must return. Nodes take
// turns, so with the default figures each one rests for over 10 minutes and gets a new incident.
'use strict';

const { STEERS } = require('./spec.js');

/** Keeps a group that is stalled far from a panic, which needs half of the service to fail. */
const BROKEN_SHARE_MAX = 0.25;
/** A node needs about this long to be seen healthy. Earlier questions would only cost CPU. */
const RETURN_MS = 2000;

class Flaps {
  constructor({ setting, witness, promises }) {
    Object.assign(this, { setting, witness, promises, done: 0, returning: new Set() });
    this.resting = [...setting.targets.flapping];
  }

  /** Starts one flap, and does not wait for it. */
  begin() {
    const { length } = this.setting.targets.flapping;
    if (this.resting.length > length * (1 - BROKEN_SHARE_MAX))
      this.#inBackground(() => this.withDeadNode((node) => this.isolated(node)));
  }

  /** Runs `body(node)` while the next node is dead. */
  withDeadNode(body) {
    return this.withDead(this.resting, ({ name }) => body(name));
  }

  /** Runs `body(target)` while the first of `queue` is dead. It queues again once it serves. */
  async withDead(queue, body) {
    const target = queue.shift();
    if (!target) throw new Error('no node is left to kill: too many have not returned');
    for (const { name } of target.nodes) this.witness.broken.add(name);
    await this.setting.kill(target.name);
    try {
      await body(target);
    } finally {
      for (const { name } of target.nodes) this.witness.deadAndOut.delete(name);
      this.setting.startTarget(target);
      this.#inBackground(async () => {
        for (const { name } of target.nodes) await this.#restored(name);
        target.servesSince = performance.now();
        queue.push(target);
        this.done += 1;
      });
    }
  }

  /** Waits until the dead node is out of traffic, at HAProxy and for the group. */
  async isolated(node) {
    const { setting, witness } = this;
    await setting.until(`${node} is ordered out`, () => witness.ordered.get(node) === 'maint');
    witness.deadAndOut.add(node);
    const { incident } = await this.#agreed(node, 'down', 'isolated', 'maint');
    witness.incident(await setting.json(STEERS, `/v1/incidents/${incident}`));
  }

  async #restored(node) {
    await this.setting.pass(RETURN_MS);
    await this.#agreed(node, 'healthy', 'in_service', 'ready');
    this.witness.broken.delete(node);
    this.witness.ordered.delete(node);
  }

  #agreed(node, verdict, admin, state) {
    const { setting } = this;
    return setting.until(`${node} is ${verdict}, ${admin}, and ${state} at HAProxy`, async () => {
      const view = await setting.json(STEERS, `/v1/nodes/${node}`);
      if (view.verdict !== verdict || view.admin !== admin)
        throw new Error(`it is ${view.verdict} and ${view.admin}: ${view.reason}`);
      return (await setting.stateOf(node)) === state && view;
    });
  }

  #inBackground(body) {
    const work = this.promises.progress.guard(body).then(() => this.returning.delete(work));
    this.returning.add(work);
  }

  async finish() {
    while (this.returning.size > 0) await Promise.all(this.returning);
  }
}

module.exports = { Flaps };
