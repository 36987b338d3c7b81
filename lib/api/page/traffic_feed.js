// Keeps the traffic that the page shows current: one round of reads a second, each of a bounded size,
// however many requests there are. A hidden tab reads nothing.
import { read } from './api.js';
import { POLL_MS, historyPath, requestsPath, summaryPaths } from './traffic_model.js';

/** @typedef {import('./traffic_model.js').Shown} Shown */

/** A slow member is left alone this many times as long as its last round took. */
const REST = 2;
const PAUSE_MAX_MS = 10000;
const GAP_MS = 150; // between two rounds, while somebody types

export class TrafficFeed {
  /**
   * `lists`: by path, the chart's history and the requests, or an Error.
   * @type {{traffic?: import('./traffic_model.js').Summary, trafficFails: boolean,
   *   lists: Map<string, any>}}
   */
  state = { trafficFails: false, lists: new Map() };

  #shown;
  #changed;
  /** @type {ReturnType<typeof setTimeout> | undefined} */
  #timer;
  #busy = false;
  #wanted = false;
  #stopped = false;

  /**
   * @param {() => Shown | null} shown null: the fleet is not known yet, or the page is locked
   * @param {() => void} changed
   */
  constructor(shown, changed) {
    this.#shown = shown;
    this.#changed = changed;
  }

  stop() {
    this.#stopped = true;
    clearTimeout(this.#timer);
  }

  /** The page shows something else now. */
  refresh() {
    this.#wanted = true;
    if (!this.#busy) this.#schedule(GAP_MS);
  }

  /** @param {number} ms */
  #schedule(ms) {
    clearTimeout(this.#timer);
    if (!this.#stopped) this.#timer = setTimeout(() => this.#round(), ms);
  }

  async #round() {
    const shown = this.#shown();
    if (document.hidden) return; // refresh() follows when it is seen again
    if (!shown) return this.#schedule(GAP_MS);
    this.#busy = true;
    this.#wanted = false;
    const began = performance.now();
    try {
      await this.#read(shown);
      this.state.trafficFails = false;
    } catch {
      this.state.trafficFails = true; // Live finds the cause, and shows it
    }
    const took = performance.now() - began;
    this.#busy = false;
    this.#schedule(this.#wanted ? GAP_MS
      : Math.min(PAUSE_MAX_MS, Math.max(POLL_MS - took, REST * took)));
    if (!this.#stopped) this.#changed();
  }

  /** @param {Shown} shown */
  async #read(shown) {
    const parts = await Promise.all(summaryPaths(shown).map((path) => read(path)));
    const traffic = { ...parts[0], nodes: parts.flatMap(({ nodes }) => nodes) };
    const paths = [historyPath, requestsPath].map((path) => path({ ...shown, traffic }));
    const held = shown.route.query.paused ? this.state.lists : new Map();
    const lists = await Promise.all(paths.filter(Boolean).map(async (path) =>
      /** @type {const} */ ([path, held.get(path) ?? await read(path).catch((error) => error)])));
    Object.assign(this.state, { traffic, lists: new Map(lists) });
  }
}
