// The trial with three servers of a real engine. Their probes come from the engine's shipped profile.
'use strict';

const { SERVERS, VllmServer, chat } = require('../../../engines/servers.js');
const { Request, TINY_MODEL } = require('../../../support/js/client.js');
const { SECRET_NAME, trafficText } = require('../../../support/js/members.js');
const { Users } = require('../../../support/js/users.js');
const { Trial } = require('./trial.js');

/** @typedef {import('../../../support/js/client.js').Question} Question */

const SHORT_CANARY = 'interval: 2s, timeout: 5s';
const LIGHT_CANARY = 'timeout: 30s, request: {stream: true, max_tokens: 4}';

/** @type {(word: string) => Question} The stream must have this word, which is one token. */
const capitalQuestion = (word) => ({
  path: '/v1/chat/completions',
  body: chat(8, { messages: [{ role: 'user', content: 'What is the capital of France?' }], temperature: 0, stream: true }),
  text: { pattern: word },
  finish: { pattern: '^(length|stop)$' },
});

/**
 * What the engine's model can serve. vLLM's takes 0.1 s of a core for each token, and each of three
 * members sends canaries to each of three servers: as shipped, these alone take a third of two cores.
 * @param {string} engine
 * @returns {{model: string, question: Question, everyMs: number, canary: string}}
 */
function defaultsOf(engine) {
  const generated = 'a generated model';
  if (engine !== 'vllm') return { model: generated, question: { ...TINY_MODEL, tokens: 8 }, everyMs: 400, canary: SHORT_CANARY };
  const [model, word] = VllmServer.hasTrainedModel() ? ['SmolLM2-135M-Instruct', 'Paris'] : [generated, 'keeper'];
  return { model, question: capitalQuestion(word), everyMs: 2000, canary: LIGHT_CANARY };
}

class EngineTrial extends Trial {
  /** @type {Map<string, any>} by name */
  engines = new Map();

  /**
   * @param {object} options
   * @param {string} options.binFolder
   * @param {boolean} options.keep
   * @param {import('./timeline.js').Timeline} options.timeline
   * @param {string} options.engine
   * @param {string} [options.balancer]
   * @param {boolean} [options.shippedTimings] the spec leaves the canary as the profile has it
   * @param {Question} [options.question] what users ask
   * @param {number} [options.everyMs] how often
   * @param {(folder: string) => object} [options.serverOptions] as for tests/engines/servers.js
   */
  constructor({ engine, shippedTimings, question, everyMs, serverOptions, ...rest }) {
    super({ ...rest, serverNames: ['a', 'b', 'c'] });
    this.engine = engine;
    const defaults = defaultsOf(engine);
    this.model = defaults.model;
    this.canary = shippedTimings ? '' : defaults.canary;
    this.question = question ?? defaults.question;
    this.everyMs = everyMs ?? defaults.everyMs;
    this.serverOptions = serverOptions?.(this.folder);
  }

  async start() {
    this.timeline.say('spec', `says engine: ${this.engine}${this.canary && `, and gives its canary ${this.canary}`}`);
    this.timeline.say('demo', `starts three nodes with ${this.model}`);
    await super.start();
  }

  healthPath() {
    return this.engines.get('a').healthPath;
  }

  makeLoad() {
    return new Users(this.bus, { ...this.question, port: this.balancer.port, everyMs: this.everyMs });
  }

  /**
   * At its first start a server gets one request of a user, which makes Ollama load the model.
   * @param {string} name
   */
  async startServer(name) {
    const { port } = this.servers.find((one) => one.name === name);
    const isFirst = !this.engines.has(name);
    if (isFirst) this.engines.set(name, new SERVERS[this.engine](this, { name, port, ...this.serverOptions }));
    const server = this.engines.get(name);
    await server.start();
    if (isFirst) await new Request(this.bus, { ...this.question, port }).done;
    this.version = await server.version();
    this.timeline.say('node', `${name} is ${this.version} on 127.0.0.1:${port} (pid ${server.pid})`, 'cyan');
  }

  /**
   * @param {string} name
   * @returns {number} when
   */
  killServer(name) {
    const server = this.engines.get(name);
    const { pid } = server;
    const at = performance.now();
    server.kill();
    this.timeline.kill(at);
    this.timeline.say('demo', `kill -9 of node ${name} (pid ${pid})`, 'bold', at);
    return at;
  }

  /**
   * @param {{host: string}} director
   * @returns {string}
   */
  specText(director) {
    const nodes = this.servers.map(({ name, port }) => `      - {name: ${name}, address: "127.0.0.1:${port}"}\n`);
    const probes = this.canary && `    probes: [{name: canary, kind: inference, ${this.canary}}]\n`;
    return `version: 1
services:
  - name: chat
    engine: ${this.engine}
${probes}    nodes:
${nodes.join('')}${trafficText(this, director)}receivers:
  - name: oncall
    kind: webhook
    url: "http://127.0.0.1:${this.receiverPort}/hook"
    sign_secret: ${SECRET_NAME}
route: {receiver: oncall}
`;
  }
}

module.exports = { EngineTrial };
