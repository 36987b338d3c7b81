// Candidates: each wants to be the leader of its own kind, by a lease that one holder at a time has
// (docs/reference/api.md, "Elections"). Two who believe at the same time that they lead are a violation, and so is a
// token that does not grow from one leader to the next. Each counts its time from before it asked.
'use strict';

const { setTimeout: sleep } = require('node:timers/promises');
const { request } = require('../../support/js/http.js');

const CANDIDATES = 3;
const PATH = '/v1/leases/nemesis/leader';
const TERM_MS = 1000;
const RENEW_EVERY_MS = 250;
const ASK_EVERY_MS = 100;
const ANSWER_MS = 800;
const RESIGN_PERCENT = 4;

/** The terms of all candidates: {holder, token, from, to} by one clock. */
class Terms {
  constructor() {
    this.all = [];
  }

  begin(holder, token, from, to) {
    const term = { holder, token, from, to };
    this.all.push(term);
    return term;
  }

  /** A sentence about the first two that cannot both be; null: all is well. */
  wrong() {
    const terms = this.all.toSorted((a, b) => a.from - b.from);
    for (const [i, term] of terms.entries()) {
      const next = terms[i + 1];
      if (next === undefined || next.holder === term.holder) continue;
      const named = `${term.holder} (token ${term.token}) and ${next.holder} (token ${next.token})`;
      if (next.from < term.to) return `${named} both led for ${Math.round(term.to - next.from)} ms`;
      if (next.token <= term.token) return `${named}: the token does not grow`;
    }
    return null;
  }
}

class Candidate {
  constructor({ name, cluster, rng, terms }) {
    Object.assign(this, { name, cluster, rng, terms });
  }

  /** Under a new name for each term: an old release may still be on its way. */
  async run(stopped) {
    for (let term = 1; !stopped(); ) {
      this.holder = `${this.name}/${term}`;
      const asked = performance.now();
      const token = await this.#say('grant', { holder: this.holder, duration: `${TERM_MS}ms` });
      const now = performance.now();
      if (token === null || now >= asked + TERM_MS) {
        await sleep(ASK_EVERY_MS);
        continue;
      }
      await this.#lead(this.terms.begin(this.holder, token, now, asked + TERM_MS), stopped);
      term += 1;
    }
  }

  /** Until it resigns, or its time is over without a renewal. */
  async #lead(term, stopped) {
    while (performance.now() < term.to) {
      await sleep(Math.min(RENEW_EVERY_MS, Math.max(0, term.to - performance.now())));
      if (stopped() || this.rng.chance(RESIGN_PERCENT)) {
        term.to = Math.min(term.to, performance.now());
        await this.#say('release', { holder: term.holder, token: term.token });
        return;
      }
      const asked = performance.now();
      if (asked >= term.to) return;
      const token = await this.#say('renew', { holder: term.holder, token: term.token });
      if (token === null) continue;
      // An answer after the end is too late: it had stopped leading.
      if (performance.now() < term.to) term.to = Math.max(term.to, asked + TERM_MS);
    }
  }

  /** The token; null: no, or nobody knows. */
  async #say(verb, body) {
    const socketPath = this.cluster.socket(this.rng.pick(this.cluster.names));
    const text = JSON.stringify(body);
    const headers = { 'content-type': 'application/json' };
    const where = { socketPath, method: 'POST', path: `${PATH}/${verb}`, headers, body: text };
    const answer = await request({ ...where, timeoutMs: ANSWER_MS }).catch(() => null);
    return answer?.status === 200 ? JSON.parse(answer.body).token : null;
  }
}

class Candidates {
  constructor({ cluster, rng }) {
    this.terms = new Terms();
    this.all = Array.from({ length: CANDIDATES }, (_, i) =>
      new Candidate({ name: `candidate${i}`, cluster, rng: rng.split(), terms: this.terms }));
  }

  works() {
    return this.all.map((candidate) => (stopped) => candidate.run(stopped));
  }
}

module.exports = { Candidates, Terms };
