// Witness: compares the group's events, and its orders to HAProxy, with what the soak really did
// to the nodes. It keeps a few facts for each node and each open run, and no history.
'use strict';

const DECISIONS = ['verdict.changed', 'incident.opened', 'incident.resolved', 'run.started',
  'run.finished', 'node.admin_changed'];
const QUORUM = 2;

const needsReason = ({ kind }) => DECISIONS.includes(kind);

class Witness {
  constructor(promises) {
    this.promises = promises;
    this.broken = new Set(); // nodes, from their kill until they are back in service
    this.deadAndOut = new Set(); // nodes, from their isolation until their process starts again
    this.ordered = new Map(); // node → the state that was last ordered at HAProxy
    this.attempts = new Map(); // open run → the attempts that it has started
    this.newest = [0, 0];
    this.events = 0;
  }

  /** Several members tell the same events in the same order. Each event counts once. */
  event(event) {
    if (!event.id) return; // a gap
    const id = event.id.split('.').map(Number);
    if ((id[0] - this.newest[0] || id[1] - this.newest[1]) <= 0) return;
    this.newest = id;
    this.events += 1;
    const { kind, node, value, reason } = event;
    if (needsReason(event))
      this.promises.reason.check(reason, `${kind} ${event.id} has no reason`);
    if (kind === 'verdict.changed' && value === 'down')
      this.promises.verdict.check(this.broken.has(node), `${node} lives, but is down: ${reason}`);
    if (kind === 'run.finished') this.attempts.delete(event.run);
    if (kind === 'step.started') this.#attempt(event);
  }

  #attempt({ run, step, value }) {
    const started = this.attempts.get(run) ?? new Set();
    const key = `${step}, ${value}`;
    this.promises.runs.check(!started.has(key), `run ${run} started twice: ${key}`);
    this.attempts.set(run, started.add(key));
  }

  /** The incident of a node that is down now. */
  incident({ id, votes }) {
    const against = new Set(votes.filter((one) => one.opinion === 'down').map((v) => v.observer));
    const problem = `incident ${id} has no quorum: ${JSON.stringify(votes)}`;
    this.promises.verdict.check(against.size >= QUORUM, problem);
  }

  /** A command on its way to HAProxy. */
  command(line) {
    const [, node, state] = /^set server \S+\/(\S+) state (\w+)/.exec(line) ?? [];
    if (!node) return;
    this.ordered.set(node, state);
    const { harm, stale } = this.promises;
    if (state === 'ready') harm.check(!this.deadAndOut.has(node), `${node} is dead, but: ${line}`);
    else stale.check(this.broken.has(node), `${node} has no fault now, but: ${line}`);
  }

  /** `events` are from the API. `printed` is the CLI's text, and `log` the member's log. */
  sameReasons(events, printed, log) {
    const decisions = events.filter(needsReason);
    const { reason: checks } = this.promises;
    checks.check(decisions.length > 0, 'the API has no decision to compare');
    for (const { id, reason } of decisions) {
      checks.check(printed.includes(reason), `the CLI lacks the reason of ${id}: ${reason}`);
      const line = `index=${id.split('.')[0]}: ${reason}`;
      checks.check(log.includes(line), `the log lacks the reason of ${id}: ${reason}`);
    }
  }
}

module.exports = { Witness };
