// The default trial. First `fettle up --` runs one model server, which hangs in a response. Then `fettle up`
// is in front of two, and one is killed in a response, first without the gateway and then with it.
'use strict';

const fs = require('node:fs');
const path = require('node:path');
const { Request, TRIAL_MODEL } = require('../../../support/js/client.js');
const { request } = require('../../../support/js/http.js');
const { freePort } = require('../../../support/js/ports.js');
const { childrenOf } = require('../../../support/js/threads.js');
const { MODEL_SERVER, Trial } = require('./trial.js');

const WAIT_MS = 120000;
const LOOK_MS = 20;
const TOKEN_MS = 250;
const KILL_AFTER_WORDS = 4;
const QUESTION = {
  model: 'guesslang',
  temperature: 0,
  max_tokens: 24,
  messages: [{ role: 'user', content: 'int main(void) { return 0; }' }],
};

/** The lines of `fettle up` that the story shows, and its words for them. The others are only in the log. @type {[RegExp, string][]} */
const SHOWN = [
  [/^(Send requests to|Web UI|Saved|Lost) .*/, '$&'],
  [/^\S+ is down: .*/, '$&'],
  [/^(\S+ is healthy).*/, '$1'],
  [/^(\S+) is out of traffic.*/, '$1 gets no more requests'],
  [/^(\S+) is back in traffic.*/, '$1 gets requests again'],
  [/^Starting the engine again.*/, 'Restarting the server'],
  [/.* now go on after a crash.*/, 'Ready: this model can continue an interrupted response'],
];

/** @typedef {{ok: boolean, healed: object | null, control: object | null, saved: object | null, duration_s: number, why: string[]}} Result */

/** @type {(text: string) => string[]} */
const wordsOf = (text) => text.split(/\s+/).filter(Boolean);
/** @type {(text: string) => string} */
const quoted = (text) => `"${wordsOf(text).join(' ')}"`;
/** Under qemu-user, the server's parents also have it among their later arguments. @type {(pid: number) => number[]} */
const serverBelow = (pid) =>
  (fs.readFileSync(`/proc/${pid}/cmdline`, 'utf8').split('\0')[1] === MODEL_SERVER ? [pid] : childrenOf(pid).flatMap(serverBelow));

class GatewayTrial extends Trial {
  /** @type {{name: string, port: number}[]} */
  servers = [];
  port = 0;
  /** The lines of `fettle up` so far. @type {string[]} */
  printed = [];

  /** @returns {Result} */
  static emptyResult() {
    return { ok: false, healed: null, control: null, saved: null, duration_s: 0, why: [] };
  }

  async start() {
    this.timeline.say('demo', `The files and logs are in ${this.folder}`, 'dim');
    this.receiver.onDelivery = ({ status, text }) =>
      this.timeline.say(status === 'resolved' ? 'all-clear' : 'alert', text, status === 'resolved' ? 'green' : 'red');
    this.receiverPort = await freePort();
    await this.receiver.listen(this.receiverPort);
  }

  /** Returns once the gateway continues responses. @param {string} name @param {string[]} more its last arguments */
  async #up(name, more) {
    const since = this.printed.length;
    this.port = await freePort();
    const args = ['up', '--listen', `127.0.0.1:${this.port}`, '--ui-port', String(await freePort()), ...more];
    const folder = `FETTLE_UP_DIR=${path.join(this.folder, name)}`;
    this.timeline.say('demo', `${folder} fettle ${args.join(' ')}`, 'dim');
    this.#follow(this.processes.start(name, 'env', [folder, this.binaries.fettle, ...args]).log);
    await this.#untilPrints(/now go on after a crash/, since);
  }

  /** @param {Result} result @returns {Promise<Request>} an uncut response */
  async #healOnlyNode(result) {
    const { bus, timeline } = this;
    const port = await freePort();
    this.servers = [{ name: 'only', port }];
    timeline.say('demo', '1. Fettle runs a small model server, which will hang in the middle of a response', 'bold');
    this.receiver.secret = ''; // `fettle up` signs no alert
    await this.#up('up-one', ['--receiver', `http://127.0.0.1:${this.receiverPort}/hook`, '--',
      process.execPath, MODEL_SERVER, '--port', String(port), '--faults']);
    const uncut = new Request(bus, { ...TRIAL_MODEL, port: this.port, body: QUESTION });
    await bus.until('the first response ends', WAIT_MS, () => uncut.ended);
    if (!uncut.ok) throw new Error(`the first response failed: ${uncut.body}`);
    timeline.say('client', `the model guesses the language of some code, so a whole response is ${quoted(uncut.text)}`);

    const chat = await this.#beginResponse(this.port);
    timeline.say('client', `the server has written ${quoted(chat.text)}`);
    process.kill(serverBelow(this.processes.started.get('up-one').pid)[0], 'SIGSTOP');
    timeline.kill(performance.now());
    timeline.say('demo', 'The server hangs now. Fettle waits about 20 s to be sure, and then restarts it', 'bold');
    await bus.until('the response ends', WAIT_MS, () => chat.ended);
    const equal = chat.ok && chat.text === uncut.text;
    if (!equal) throw new Error(`the response did not outlive the hang: ${chat.body.slice(-300)}`);
    timeline.say('client', `the response went on, and is whole: ${quoted(chat.text)}`, 'green');
    await this.#untilPrints(/Starting the engine again/, 0);
    const { deliveries } = this.receiver;
    await bus.until('an alert arrives, and its all-clear', WAIT_MS, () => deliveries.some((one) => one.status === 'resolved'));
    result.healed = { equals_uncut: equal, longest_pause_ms: Math.round(chat.longestPauseMs), alert: deliveries[0].text };
    timeline.calm();
    await this.processes.kill('up-one', 'SIGTERM').exit;
    return uncut;
  }

  /** Returns after its first words. @param {number} port */
  async #beginResponse(port) {
    await this.#pace(TOKEN_MS);
    const chat = new Request(this.bus, { ...TRIAL_MODEL, port, body: QUESTION });
    await this.bus.until('the response begins', WAIT_MS, () => wordsOf(chat.text).length >= KILL_AFTER_WORDS || chat.ended);
    if (chat.ended) throw new Error(`the response ended before the fault: ${chat.body.slice(-300)}`);
    return chat;
  }

  async #startPeers() {
    this.timeline.say('demo', '2. With two servers, a response need not wait for a restart', 'bold');
    this.servers = [];
    for (const name of this.serverNames) this.servers.push({ name, port: await freePort() });
    await Promise.all(this.servers.map(({ name }) => this.startServer(name)));
    const since = this.printed.length;
    await this.#up('up', this.servers.map(({ port }) => `http://127.0.0.1:${port}`));
    // A server that crashes before it was ever healthy stays in traffic until a request fails there.
    for (const { port } of this.servers) await this.#untilPrints(new RegExp(`${port} is healthy`), since);
  }

  /** Fills `result`, and adds what did not hold to its `why`. @param {Result} result */
  async tell(result) {
    const uncut = await this.#healOnlyNode(result);
    await this.#startPeers();
    this.timeline.say('demo', 'For comparison, a client talks to a server directly, and that server crashes', 'bold');
    const { chat: cut } = await this.killInAnswer(this.servers[0].port);
    result.control = { whole: cut.ok, words: wordsOf(cut.text).length };
    if (cut.ok) result.why.push('control: the response was not cut');

    this.timeline.say('demo', 'Now the same crash, while the client talks to Fettle', 'bold');
    const since = this.printed.length;
    const { chat, wordsBefore } = await this.killInAnswer(this.port);
    result.saved = {
      whole: chat.ok,
      equals_uncut: chat.text === uncut.text,
      words_before_kill: wordsBefore,
      words: wordsOf(chat.text).length,
      longest_pause_ms: Math.round(chat.longestPauseMs),
    };
    if (!chat.ok) result.why.push(`the response was cut: ${chat.body.slice(-300)}`);
    else if (chat.text !== uncut.text) result.why.push('the saved response differs from the uncut one');
    else await this.#untilPrints(/Saved 1 request .*continued/, since);
  }

  /** Asks at `port`, kills the server that answers, and returns when that is in traffic again. */
  async killInAnswer(port = this.port) {
    const { bus, timeline } = this;
    const since = this.printed.length;
    const chat = await this.#beginResponse(port);
    const before = chat.text;
    const writer = this.servers.find(({ name }) => name === chat.headers['x-served-by']) ?? this.servers[0];
    timeline.say('client', `server ${writer.name} has written ${quoted(before)}`);
    this.killServer(writer.name);
    await bus.until('the response goes on or ends', WAIT_MS, () => chat.text !== before || chat.ended);
    if (!chat.ended) timeline.say('client', 'the next word arrives', 'green');
    await bus.until('the response ends', WAIT_MS, () => chat.ended);
    if (chat.ok) timeline.say('client', `the response went on: ${quoted(chat.text.slice(before.length))}`, 'green');
    else timeline.say('client', 'the response broke off', 'red');
    await this.#untilPrints(new RegExp(`${writer.port} is out of traffic`), since);
    timeline.calm();
    await this.startServer(writer.name);
    await this.#pace(0);
    await this.#untilPrints(new RegExp(`${writer.port} is back in traffic`), since);
    return { chat, wordsBefore: wordsOf(before).length };
  }

  /** The model is so quick that nobody could watch it write. @param {number} tokenMs */
  #pace(tokenMs) {
    const body = JSON.stringify({ stall_stream_ms: tokenMs });
    return Promise.all(this.servers.map(({ port }) =>
      request({ port, method: 'POST', path: '/fault', body, timeoutMs: WAIT_MS })));
  }

  /** `fettle up` names a server by its address. @param {string} text */
  #withNames(text) {
    return this.servers.reduce((so, { name, port }) => so.replaceAll(`127.0.0.1-${port}`, `server ${name}`), text);
  }

  /** @param {string} log */
  #follow(log) {
    let taken = 0;
    setInterval(() => {
      const lines = fs.existsSync(log) ? fs.readFileSync(log, 'utf8').split('\n').slice(0, -1) : [];
      for (const line of lines.slice(taken)) {
        taken += 1;
        this.printed.push(line);
        const text = line.replace(/^(fettle: )?(\d\d:\d\d:\d\d +)?/, '');
        const shown = SHOWN.find(([pattern]) => pattern.test(text));
        if (shown) this.timeline.say('fettle', this.#withNames(text.replace(...shown)), 'cyan');
      }
      this.bus.changed();
    }, LOOK_MS).unref();
  }

  /** @param {RegExp} pattern @param {number} since the number of the first line that counts */
  #untilPrints(pattern, since) {
    const printed = () => this.printed.slice(since).some((line) => pattern.test(line));
    return this.bus.until(`fettle up prints ${pattern}`, WAIT_MS, printed);
  }
}

module.exports = { GatewayTrial };
