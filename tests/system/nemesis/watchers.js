// Watchers: each follows the store's changes from one member for a while, then from another, and goes on
// after the last change that it saw. Nothing may be missing, come twice, or be another change than others
// saw; and in the end each watcher has the same picture of the store as who reads it.
'use strict';

const http = require('node:http');
const { setTimeout: sleep } = require('node:timers/promises');
const { request } = require('../../support/js/http.js');

const WATCHERS = 2;
const PINNED_MS = [1000, 6000];
const AGAIN_AFTER_MS = 100;
const AGREED_MS = 30000;

/** What all watchers saw, and what the clients know of it. */
class Changes {
  constructor() {
    this.by = new Map(); // revision → the change
    this.wrong = null;
  }

  /** The change that a revision names is always the same one. */
  take(revision, change, who) {
    const known = this.by.get(revision);
    if (known === undefined) this.by.set(revision, change);
    else if (known !== change) this.wrong ??= `${who}: revision ${revision} was ${known}, now ${change}`;
  }
}

class Watcher {
  constructor({ name, cluster, prefix, rng, changes, bus }) {
    Object.assign(this, { name, cluster, prefix, rng, changes, bus });
    this.last = 0;
    this.picture = new Map(); // key → {revision, value}; no value: it was deleted
    this.seen = new Set();
    this.gaps = []; // {from, to}: after a reset only the newest change of each key is told
  }

  async run(stopped) {
    while (!stopped()) {
      await this.#follow(this.rng.pick(this.cluster.names), this.rng.int(...PINNED_MS), stopped);
      await sleep(AGAIN_AFTER_MS);
    }
  }

  #follow(member, ms, stopped) {
    return new Promise((resolve) => {
      const path = `/v1/kv?watch=${encodeURIComponent(this.prefix)}&since=${this.last}`;
      const asked = http.request({ socketPath: this.cluster.socket(member), path, agent: false });
      const end = performance.now() + ms;
      const timer = setInterval(() => {
        if (stopped() || performance.now() > end) asked.destroy();
      }, AGAIN_AFTER_MS);
      asked.on('error', () => {});
      asked.on('close', () => {
        clearInterval(timer);
        resolve();
      });
      asked.on('response', (response) => {
        if (response.statusCode !== 200) return asked.destroy();
        let text = '';
        response.setEncoding('utf8');
        response.on('error', () => {});
        response.on('data', (chunk) => {
          const parts = (text + chunk).split('\n\n');
          text = parts.pop();
          for (const part of parts) this.#take(part);
        });
      });
      asked.end();
    });
  }

  #take(part) {
    const data = part.split('\n').find((line) => line.startsWith('data: '));
    if (data === undefined) return; // a sign of life
    const { kind, key, value, revision } = JSON.parse(data.slice(6));
    if (kind === 'reset') {
      this.gaps.push({ from: this.last, to: revision });
      this.last = 0;
      this.picture.clear();
      return;
    }
    if (revision <= this.last) {
      this.changes.wrong ??= `${this.name}: revision ${revision} came after ${this.last}`;
    }
    this.last = revision;
    this.seen.add(revision);
    this.changes.take(revision, JSON.stringify([key, kind, value]), this.name);
    this.picture.set(key, { revision, value: kind === 'put' ? JSON.stringify(value) : undefined });
    this.bus.changed();
  }

  /** It must have seen the change, and has not. */
  misses(revision) {
    const excused = this.gaps.some(({ from, to }) => revision > from && revision <= to);
    return !this.seen.has(revision) && !excused;
  }

  /** Its picture of the key is what a reader was told. */
  agrees(key, { status, value, revision }) {
    const own = this.picture.get(key);
    if (status === 404) return own === undefined || own.value === undefined;
    return own !== undefined && own.revision === revision && own.value === JSON.stringify(value);
  }
}

class Watchers {
  constructor({ cluster, prefix, rng, bus }) {
    Object.assign(this, { cluster, bus, changes: new Changes(), whole: false });
    this.all = Array.from({ length: WATCHERS }, (_, i) =>
      new Watcher({ name: `w${i}`, cluster, prefix, rng: rng.split(), changes: this.changes, bus }));
  }

  works() {
    return this.all.map((watcher) => (stopped) => watcher.run(stopped));
  }

  /** Waits until each of them has the picture that a reader has now. */
  async agree(keys) {
    for (const key of keys) {
      const where = { socketPath: this.cluster.socket(this.cluster.names[0]), path: `/v1/kv/${key}` };
      const { status, body } = await request(where);
      const now = { status, ...JSON.parse(body) };
      await this.bus.until(`every watcher knows ${key} as it is: ${body}`, AGREED_MS, () =>
        this.all.every((watcher) => watcher.agrees(key, now)),
      );
    }
    this.whole = true;
  }

  /** What an acknowledged write did must be what watchers saw of its revision. */
  missed(written) {
    for (const [revision, change] of written) {
      const seen = this.changes.by.get(revision);
      if (seen !== undefined && seen !== change) return `revision ${revision} wrote ${change}, seen was ${seen}`;
      // Before they all agree with a reader, some may only be late.
      const misses = this.whole && this.all.find((watcher) => watcher.misses(revision));
      if (misses) return `${misses.name} never saw revision ${revision}, ${change}`;
    }
    return this.changes.wrong;
  }

  figures() {
    const sum = (of) => this.all.reduce((total, watcher) => total + of(watcher), 0);
    return { seen: sum(({ seen }) => seen.size), resets: sum(({ gaps }) => gaps.length) };
  }
}

module.exports = { Watcher, Watchers, Changes };
