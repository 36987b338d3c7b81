// Traffic: is every server at the real HAProxy as the group wants it? Faults may delay that. Once
// all is healed it must soon be so and stay so, also if an order was obeyed after it was given up.
'use strict';

const { request } = require('../../support/js/http.js');

const LOOK_EVERY_MS = 100;
const ASK_EVENTS_EVERY = 5; // looks
const ASK_MS = 1000;
const WRONG_MAX_MS = 1000; // once every member is ready
const RIGHT_MS = 30000; // to be asked about it at all

/** How long servers are not as the group wants them, while nothing is done to the group. */
class Mismatches {
  constructor() {
    this.longestMs = 0;
    this.rest();
  }

  /** Faults begin: nothing counts. */
  rest() {
    this.healedAt = null;
    this.wrong = new Map(); // node → since when
    this.right = new Set(); // nodes that were right after the healing
  }

  /** All is healed since `now`. */
  begin(now) {
    this.rest();
    this.healedAt = now;
  }

  /**
   * `wanted`: node → admin, the group's word; `held`: server → state, HAProxy's. Which nodes
   * differ, and since when: [{node, admin, state, since}].
   */
  look(now, wanted, held) {
    const differ = [];
    if (this.healedAt === null) return differ;
    for (const [node, admin] of wanted) {
      const state = held.get(node);
      const right = (admin === 'in_service') === (state === 'ready');
      if (!right && !this.wrong.has(node)) {
        this.wrong.set(node, this.right.has(node) ? now : this.healedAt);
      }
      const since = this.wrong.get(node) ?? now;
      this.longestMs = Math.max(this.longestMs, now - since);
      if (!right) differ.push({ node, admin, state, since });
      if (!right) continue;
      this.wrong.delete(node);
      this.right.add(node);
    }
    return differ;
  }
}

/** What the group's events tell of its orders. Every member tells them, under the same ids. */
class Orders {
  constructor() {
    this.events = new Map();
  }

  /** Lines of JSON; the id of the last, or null. */
  hear(lines) {
    let last = null;
    for (const line of lines.split('\n').filter(Boolean)) {
      const event = JSON.parse(line);
      if (!event.id) continue; // a gap
      last = event.id;
      const counts = event.kind === 'node.admin_changed' || event.value === 'late answer';
      if (counts) this.events.set(event.id, event);
    }
    return last;
  }

  /** `done`: late answers that say so. Most say that the order was refused, as it must be. */
  count() {
    const events = [...this.events.values()];
    const changes = (value) =>
      events.filter((one) => one.kind === 'node.admin_changed' && one.value === value).length;
    const late = events.filter((one) => one.value === 'late answer');
    return {
      isolations: changes('isolated'),
      restorations: changes('in_service'),
      lateAnswers: late.length,
      done: late.filter(({ reason }) => /attempt: done/.test(reason)).length,
    };
  }
}

/** A dead node to which HAProxy sends nothing harms nobody: its return waits for its health. */
function isDeadAndOut({ name, admin, verdict }, states) {
  return admin === 'in_service' && verdict === 'down' && states.get(name) !== 'ready';
}

class Traffic {
  constructor({ cluster, bus }) {
    Object.assign(this, { cluster, bus });
    this.mismatches = new Mismatches();
    this.orders = new Orders();
    this.heard = new Map(); // member → the last event that it told
    this.turn = 0;
    this.disturbed();
  }

  /** Faults begin. */
  disturbed() {
    this.mismatches.rest();
    this.readyAt = null;
    this.seen = null; // the last look since the healing
  }

  healed() {
    this.mismatches.begin(performance.now());
  }

  /**
   * Every member is ready: from now on a server that is wrong for over a second is a failure.
   * Before, who was resumed or started must find the others. Waits until all servers are right.
   */
  right() {
    this.readyAt = performance.now();
    return this.bus.until('HAProxy is as the group wants it', RIGHT_MS, () =>
      this.seen?.differ.length === 0,
    );
  }

  /** All nodes live, so the group must bring each back into service. */
  whole() {
    const inService = ([, admin]) => admin === 'in_service';
    return this.bus.until('every node is back in service', RIGHT_MS, () =>
      this.seen?.differ.length === 0 && this.seen.dead === 0 && this.seen.wanted.every(inService),
    );
  }

  async run(stopped) {
    while (!stopped()) {
      this.turn += 1;
      if (this.mismatches.healedAt !== null) await this.#look();
      if (this.turn % ASK_EVENTS_EVERY === 0) await this.hearAll();
      await this.bus.pass(LOOK_EVERY_MS);
    }
  }

  async #look() {
    const { names, service } = this.cluster;
    const { healedAt } = this.mismatches;
    const said = await this.#ask(names[this.turn % names.length], '/v1/nodes');
    if (said === null || this.mismatches.healedAt !== healedAt) return; // faults began meanwhile
    const now = performance.now();
    const { nodes } = JSON.parse(said);
    const wanted = nodes.map(({ name, admin }) => [name, admin]);
    const counts = nodes.filter((node) => !isDeadAndOut(node, service.watch.states));
    const differ = this.mismatches.look(
      now,
      counts.map(({ name, admin }) => [name, admin]),
      service.watch.states,
    );
    this.seen = { wanted, differ, dead: nodes.length - counts.length };
    this.bus.changed();
    const judgedFrom = this.readyAt ?? now;
    const stays = differ.find(({ since }) => now - Math.max(since, judgedFrom) > WRONG_MAX_MS);
    if (!stays) return;
    const { node, admin, state, since } = stays;
    const what = `HAProxy holds ${node} as ${state}, the group wants it ${admin}`;
    this.bus.fail(new Error(`${what}, for ${Math.round(now - since)} ms already`));
  }

  /** Who was just started tells again what it has applied anew; ids tell what is known. */
  async hearAll() {
    for (const name of this.cluster.names) {
      const since = this.heard.get(name) ?? '0';
      const said = await this.#ask(name, `/v1/events?since=${since}`);
      if (said !== null) this.heard.set(name, this.orders.hear(said) ?? since);
    }
  }

  /** The answer's text; null: none, or no good one. */
  async #ask(name, path) {
    const where = { socketPath: this.cluster.socket(name), path, timeoutMs: ASK_MS };
    try {
      const { status, body } = await request(where);
      return status === 200 ? body : null;
    } catch {
      return null;
    }
  }
}

module.exports = { Mismatches, Orders, Traffic };
