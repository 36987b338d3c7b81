// Users: requests of the checking client at a steady pace, from this process or from inside a booted host.
// There it runs as `node users.js OPTIONS_AS_JSON` until stdin ends, and prints each ended request as a line of JSON.
'use strict';

const assert = require('node:assert');
const { once } = require('node:events');
const readline = require('node:readline');
const { COMPLETIONS, Request, TRIAL_MODEL } = require('./client.js');
const { inHost } = require('./systemd_host.js');
const { Bus } = require('./wait.js');

const WITHIN_MS = 240000;
const C_PROGRAM = '#include <stdio.h>\nint main(void) {\n  printf("fine\\n");\n  return 0;\n}\n';

/** For the trial's model server, whose inference is costly: many cheap requests, and one completion a second. */
const TRIAL_LOAD = {
  ...TRIAL_MODEL, everyMs: 20, runningMax: 64, timeoutMs: 2000,
  mix: [...Array(49).fill({ get: '/v1/models' }), { path: COMPLETIONS, prompt: C_PROGRAM, tokens: 3, stream: false, text: { pattern: '^c\\b' } }],
};

/**
 * @typedef {import('./client.js').Question} Question
 * @typedef {object} Pace
 * @property {number} [everyMs]
 * @property {boolean} [catchesUp] after a late timer, so that a busy host gets as many requests as an idle one
 * @property {number} [runningMax] while so many requests run, no other begins
 * @property {Partial<Question>[]} [mix] the requests take these keys in turn
 * @property {number} [addresses] the requests come from so many loopback addresses in turn
 * @property {{host: string, port: number}} [reference] in a host: each text must be what this engine gave directly
 */

/** Converts a request's times between the clock of a process and Unix time. */
function shifted(request, byMs) {
  const times = ['at', 'firstTokenAt', 'lastByteAt', 'end'].map((key) => [key, request[key] && request[key] + byMs]);
  return { ...request, ...Object.fromEntries(times) };
}

class Users {
  /** In the order of their start. From a host come only those that have ended. @type {Request[]} */
  requests = [];
  /** @type {(request: Request) => void} */
  onEnd = () => {};
  /** @type {Set<Request>} */
  running = new Set();
  #timer;
  #child;
  #exit;

  /**
   * @param {Bus} bus
   * @param {Question & Pace} options `{n}` in a prompt becomes the request's number, which makes it a new conversation
   * @param {import('./systemd_host.js').SystemdHost} [host] where start() runs them
   */
  constructor(bus, options, host) {
    Object.assign(this, { bus, options, host });
  }

  start() {
    if (this.host) return this.#startInHost();
    const { everyMs = 100, runningMax = 256, catchesUp } = this.options;
    clearInterval(this.#timer);
    let due = performance.now() + everyMs;
    this.#timer = setInterval(() => {
      do {
        if (this.running.size < runningMax) this.send();
      } while (catchesUp && (due += everyMs) <= performance.now());
    }, everyMs);
    return this;
  }

  #startInHost() {
    this.#child = this.host.spawn(process.execPath, inHost(__filename), JSON.stringify(this.options));
    this.#exit = once(this.#child, 'close');
    readline.createInterface({ input: this.#child.stdout }).on('line', (line) => {
      this.requests.push(shifted(JSON.parse(line), -performance.timeOrigin));
      this.#ended(this.requests.at(-1));
    });
    return this;
  }

  /** One more request, from this process. @param {Partial<Question>} [keys] */
  send(keys) {
    assert.ok(!this.host, "a host's users send only from inside it: use start()");
    const { mix = [{}], addresses } = this.options;
    const number = this.requests.length;
    const question = { from: addresses && `127.0.0.${2 + number % addresses}`, ...this.options, ...mix[number % mix.length], ...keys };
    for (const key of ['system', 'prompt']) question[key] &&= question[key].replace('{n}', number);
    const request = new Request(this.bus, question);
    this.requests.push(request);
    this.running.add(request);
    request.done.then(() => this.#ended(request));
    return request;
  }

  #ended(request) {
    this.running.delete(request);
    this.onEnd(request);
    this.bus.changed();
  }

  /** No new request begins. */
  stop() {
    clearInterval(this.#timer);
    this.#child?.stdin.end();
  }

  /** Stops, and gives up the running requests of this process. */
  leave() {
    this.stop();
    for (const request of this.running) request.leave();
  }

  /** Stops, and waits for the running requests. */
  async finish() {
    this.stop();
    await Promise.all([...this.running].map((request) => request.done));
    if (this.#exit) assert.deepStrictEqual(await this.#exit, [0, null], "the users' program failed");
  }

  /** The requests that began in [from, to) and have ended. */
  started(from = 0, to = Infinity) {
    return this.requests.filter((one) => one.ended && one.at >= from && one.at < to);
  }

  failed(from, to) {
    return this.started(from, to).filter((one) => !one.ok);
  }

  /** Waits until `count` requests that begin from now on have ended, and gives them. */
  async next(count, timeoutMs = WITHIN_MS) {
    const now = performance.now();
    await this.bus.until(`${count} more requests end`, timeoutMs, () => this.started(now).length >= count);
    return this.started(now);
  }

  assertNoneFailed() {
    const failed = this.failed().map(({ server, said, at, end }) =>
      `${server} ${said} (sent at ${new Date(performance.timeOrigin + at).toISOString()}, took ${Math.round(end - at)} ms)`);
    assert.ok(failed.length === 0, `${failed.length} of ${this.requests.length} requests failed:\n${failed.slice(0, 5).join('\n')}`);
  }
}

async function main(options) {
  const bus = new Bus();
  if (options.reference) {
    const { text, said } = await new Request(bus, { ...options, ...options.reference }).done;
    assert.ok(text && !said, `the reference engine gave no text: ${said}`);
    options.text = text;
  }
  const users = new Users(bus, options).start();
  users.onEnd = ({ body, done, ...request }) => console.log(JSON.stringify(shifted(request, performance.timeOrigin)));
  process.stdin.on('end', () => users.stop()).resume();
}

if (require.main === module) main(JSON.parse(process.argv[2]));

module.exports = { TRIAL_LOAD, Users };
