// Keeps `state` current. Happy path: an event → one refresh after a pause, however many events
// came. Failures: no leader (stale reads), no member (the old data stays, and is marked), no stream
// (polling), 401 (everything stops until a token is given).
import { listen, ping, read, token } from './api.js';
import { detailPaths, nodesOf, pauseMs } from './model.js';

const POLL_MS = 10000; // looks and votes change without an event
const GATHER_MS = 200; // a verdict and its isolation come as several events, and share one read
const RETRY_MS = 2000;
const PING_EVERY_MS = 2000; // a frozen member leaves the stream open
const HIDDEN_POLL_MS = 60000;
const BUDGET_MS = 30000;
const RECONNECT_MAX_MS = 10000;

export class Live {
  /** `details`: by path its answer or an Error. */
  state = { nodes: [], details: new Map(), budgets: [] };

  #route;
  #changed;
  #timer;
  #stream;
  #reconnect;
  #pings = setInterval(() => this.#ping(), PING_EVERY_MS);
  #busy = false;
  #wanted = false;
  #stopped = false;
  #notBefore = 0;
  #budgetsDue = 0;
  #turn = 0;

  /** `route()` says what is shown; `changed()` is called after each change of the state. */
  constructor(route, changed) {
    this.#route = route;
    this.#changed = changed;
  }

  stop() {
    this.#stopped = true;
    clearTimeout(this.#timer);
    clearInterval(this.#pings);
    this.#hangUp();
  }

  /** A hidden tab gives up its stream: a browser has only six connections to a host. */
  wake() {
    this.#hangUp();
    if (this.#stopped) return;
    if (!document.hidden) this.#follow(RETRY_MS / 4);
    this.refresh();
  }

  /** As soon as the pause allows. */
  refresh() {
    if (this.#wanted) return;
    this.#wanted = true;
    if (!this.#busy) this.#schedule();
  }

  /** Reads what the route shows beside the overview. */
  async readDetails() {
    const { fleet } = this.state;
    if (!fleet) return;
    const turn = ++this.#turn;
    const detail = async (path) =>
      [path, await read(path, fleet.stale_ms !== undefined).catch((error) => error)];
    const details = await Promise.all(detailPaths(fleet, this.#route()).map(detail));
    if (turn === this.#turn) this.#set({ details: new Map(details) });
  }

  #set(changes) {
    if (this.#stopped) return;
    Object.assign(this.state, changes);
    this.#changed();
  }

  /** The next read that succeeds clears the failure. */
  async #ping() {
    if (document.hidden || this.state.failure || !this.state.fleet) return;
    const askedAt = Date.now();
    const failure = await ping().then(() => null, (error) => error);
    if (!failure || this.state.readAt > askedAt) return;
    this.#set({ failure });
    this.refresh();
  }

  #schedule() {
    clearTimeout(this.#timer);
    if (this.#stopped) return;
    const troubled = this.state.failure || this.state.fleet?.stale_ms !== undefined;
    const poll = document.hidden ? HIDDEN_POLL_MS : troubled ? RETRY_MS : POLL_MS;
    const soon = this.state.fleet ? GATHER_MS : 0;
    const wait = Math.max(this.#notBefore - performance.now(), this.#wanted ? soon : poll);
    this.#timer = setTimeout(() => this.#readAll(), wait);
  }

  async #readAll() {
    this.#busy = true;
    this.#wanted = false;
    let took = 0;
    try {
      const began = performance.now();
      const fleet = await this.#readFleet();
      if (fleet.stale_ms === undefined) took = performance.now() - began;
      this.#set({ fleet, nodes: nodesOf(fleet), readAt: Date.now(), failure: null });
      await Promise.all([this.readDetails(), this.#readSeldom()]);
    } catch (failure) {
      if (failure.status === 401) this.#lock();
      else this.#set({ failure });
    }
    this.#busy = false;
    this.#notBefore = performance.now() + pauseMs(this.state.nodes.length, took);
    this.#schedule();
  }

  /** While no leader is known, a linearizable read would only wait. */
  async #readFleet() {
    if (this.state.failure || this.state.fleet?.stale_ms !== undefined) {
      const known = await read('overview', true);
      if (!known.cluster.leader) return known;
    }
    return read('overview').catch((error) => {
      if (error.status === 503 || error.name === 'TimeoutError') return read('overview', true);
      throw error;
    });
  }

  /** The page works without these two, so their failures only leave them out. */
  async #readSeldom() {
    if (performance.now() < this.#budgetsDue) return;
    this.#budgetsDue = performance.now() + BUDGET_MS;
    const [slo, user] = await Promise.all(
      [read('slo', true), this.state.user ?? (token.get() && read('whoami'))]
        .map((one) => Promise.resolve(one).catch(() => null)));
    this.#set({ budgets: slo?.services ?? [], user });
  }

  #lock() {
    if (this.#stopped) return;
    const refused = token.get() !== null;
    token.forget();
    this.#set({ locked: true, refused, fleet: null, nodes: [], user: null, failure: null });
    this.stop();
  }

  #hangUp() {
    clearTimeout(this.#reconnect);
    this.#stream?.abort();
    this.#stream = null;
    this.state.streaming = false;
  }

  /** Each new stream begins with a refresh, so missed events need no replay. */
  async #follow(retryMs) {
    const stream = (this.#stream = new AbortController());
    await listen(stream, {
      opened: () => {
        this.#set({ streaming: true });
        this.refresh();
      },
      event: ({ kind }) => kind?.startsWith('lease.') || this.refresh(),
    }).catch(() => {}); // the next refresh finds the cause, and shows it
    if (this.#stream !== stream) return;
    const wasOpen = this.state.streaming;
    if (wasOpen) this.refresh();
    const wait = wasOpen ? RETRY_MS / 4 : Math.min(2 * retryMs, RECONNECT_MAX_MS);
    this.#reconnect = setTimeout(() => this.#follow(wait), wait * (0.5 + Math.random() / 2));
    this.#set({ streaming: false });
  }
}
