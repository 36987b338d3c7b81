// The real engines as processes of a trial or a test: on loopback, with one thread, offline, and with
// a model named `tiny`. engines.sh has linked their programs into build/engines/bin.
// With FETTLE_NEWEST=1 they are those of `./dev engines --newest`, and llama.cpp keeps its default flags.
'use strict';

const fs = require('node:fs');
const path = require('node:path');
const { request, untilAnswers } = require('../support/js/http.js');
const { runToEnd } = require('../support/js/processes.js');
const { childrenOf } = require('../support/js/threads.js');
const { writeModel } = require('./tiny_model.js');
const { missingModel, publishedModel } = require('./trained/models.js');

/**
 * @typedef {object} Place a trial or a scene, which owns the servers
 * @property {string} folder
 * @property {import('../support/js/wait.js').Bus} bus
 * @property {import('../support/js/processes.js').Processes} processes
 */
/**
 * @typedef {object} Options
 * @property {string} name
 * @property {number} port
 * @property {string | null} [model] a GGUF file, or a folder for vLLM; null: none. Each engine has a default
 * @property {string[]} [flags] more arguments of llama-server or vllm
 * @property {string[]} [env] more variables, as NAME=VALUE
 */

const ROOT = path.join(__dirname, '../..');
const FOLDER = process.env.FETTLE_ENGINES_DIR || path.join(ROOT, 'build/engines');
/** @type {Record<string, string>} */
const PROGRAMS = { llamacpp: 'llama-server', ollama: 'ollama', vllm: 'vllm' };
const NEWEST = process.env.FETTLE_NEWEST === '1';
/** For a test that works with and without llama.cpp's metrics, so that both get tested. */
const OPTIONAL_METRICS = NEWEST ? [] : ['--metrics'];
const MODEL = 'tiny';
const READY_MS = 120000;
const POLL_MS = 20;
const ONE_THREAD = ['OMP_NUM_THREADS=1', 'MKL_NUM_THREADS=1', 'OPENBLAS_NUM_THREADS=1'];
const OLLAMA_TEMPLATE = 'user: {{ .Prompt }}\nassistant:';
// vLLM opens sockets whose paths may have 107 bytes, hence the relative folder.
const VLLM_ENV = ['VLLM_NO_USAGE_STATS=1', 'DO_NOT_TRACK=1', 'HF_HUB_OFFLINE=1', 'VLLM_HOST_IP=127.0.0.1',
  'GLOO_SOCKET_IFNAME=lo', 'VLLM_RPC_BASE_PATH=.', 'VLLM_CPU_OMP_THREADS_BIND=all', 'TORCHDYNAMO_DISABLE=1',
  'TOKENIZERS_PARALLELISM=false', 'PYTHONDONTWRITEBYTECODE=1', `PYTHONPATH=${path.join(__dirname, 'vllm/plugin')}`];

// Ollama, vLLM and a router of llama.cpp have children, which outlive them. So a shell leads each server's
// process group and kills all of it when the server ends, at SIGTERM, or when the test is killed.
const SUPERVISOR = ['--pdeathsig', 'TERM', 'sh', '-c', 'trap "kill -KILL 0" TERM EXIT; "$@" & wait', 'sh'];

/** @type {{pid: number, ended: boolean}[]} */
const supervisors = [];
process.on('exit', () => {
  for (const { pid, ended } of supervisors) if (!ended) process.kill(-pid, 'SIGKILL');
});

/** @type {(engine: string) => string} */
const linkTo = (engine) => path.join(FOLDER, NEWEST ? 'newest/bin' : 'bin', PROGRAMS[engine]);
/** @type {(engine: string) => string} */
const programOf = (engine) => fs.realpathSync(linkTo(engine));

/**
 * Why the engine cannot run here; false if it can. Fits the option `skip` of a test.
 * @param {string} engine
 * @returns {string | false}
 */
function unavailable(engine) {
  if (fs.existsSync(linkTo(engine))) return false;
  if (NEWEST && engine === 'vllm') return 'the newest vLLM has scripts of its own';
  if (NEWEST) return `needs the newest ${PROGRAMS[engine]}: run ./dev engines --newest --${engine} PROGRAM`;
  if (engine === 'vllm') return 'needs vLLM: put micromamba or conda into PATH and run ./dev engines --only vllm';
  return `needs ${PROGRAMS[engine]}: put it, micromamba or conda into PATH and run ./dev engines`;
}

/** @type {(tokens?: number, more?: object) => object} The body of a chat request. */
const chat = (tokens = 8, more = {}) => ({
  model: MODEL, messages: [{ role: 'user', content: 'hi' }], max_tokens: tokens, ...more,
});

class EngineServer {
  healthPath = '';
  startMs = READY_MS;

  /**
   * @param {Place} place
   * @param {Options} options
   */
  constructor(place, { name, port, model, flags = [], env = [] }) {
    this.place = place;
    this.name = name;
    this.port = port;
    this.flags = flags;
    this.env = env;
    this.home = path.join(place.folder, `server-${name}`);
    fs.mkdirSync(this.home, { recursive: true });
    this.model = model === undefined ? writeModel(path.join(this.home, `${MODEL}.gguf`)) : model;
    /** @type {{pid: number, log: string, ended: boolean} | undefined} */
    this.supervisor = undefined;
  }

  /** @returns {string[]} the arguments of env(1) that run the server */
  command() {
    throw new Error('each engine has its own command');
  }

  /** Starts the process and does not wait for it. */
  spawn() {
    const args = [...SUPERVISOR, 'env', ...this.command()];
    this.supervisor = this.place.processes.start(`server-${this.name}`, 'setpriv', args);
    supervisors.push(this.supervisor);
  }

  /** Starts the process and waits until its health path passes. */
  async start() {
    // A killed server may hold its port for a moment after its shell has ended.
    const isRefused = () => this.ask(this.healthPath).then(() => false, (error) => error.code === 'ECONNREFUSED');
    if (this.supervisor) await this.until(`server ${this.name} has closed its port`, isRefused);
    this.spawn();
    const where = { port: this.port, path: this.healthPath };
    await untilAnswers(this.place.bus, `server ${this.name} responds`, this.startMs, where);
  }

  /** kill -9 of the server and its children. */
  async kill() {
    await this.place.processes.kill(`server-${this.name}`, 'SIGTERM').exit;
  }

  /** @returns {number} */
  get pid() {
    if (!this.supervisor) throw new Error(`server ${this.name} was not started`);
    return childrenOf(this.supervisor.pid)[0];
  }

  /** @returns {string} what the server has logged, over all its starts */
  log() {
    return this.supervisor ? fs.readFileSync(this.supervisor.log, 'utf8') : '';
  }

  /**
   * A GET, or with `body` a POST of JSON.
   * @param {string} target
   * @param {object} [body]
   * @param {Record<string, string>} [headers]
   * @returns {Promise<{status: number, body: string}>}
   */
  ask(target, body, headers = {}) {
    return request({
      port: this.port,
      method: body ? 'POST' : 'GET',
      path: target,
      headers: { 'content-type': 'application/json', ...headers },
      body: body && JSON.stringify(body),
      timeoutMs: READY_MS,
    });
  }

  /**
   * Polls until `holds` is true.
   * @param {string} what
   * @param {() => boolean | Promise<boolean>} holds
   */
  async until(what, holds) {
    const end = performance.now() + READY_MS;
    while (!(await holds())) {
      if (performance.now() > end) throw new Error(`not within ${READY_MS / 1000} s: ${what}`);
      await this.place.bus.pass(POLL_MS);
    }
  }
}

class LlamaServer extends EngineServer {
  healthPath = '/health';

  /**
   * @param {{port: number, home: string, model: string | null, flags: string[], env: string[],
   *   program?: string}} server
   * @returns {string[]} the arguments of env(1) that run it; without a model it is a router
   */
  static command({ port, home, model, flags, env, program = programOf('llamacpp') }) {
    return [`HOME=${home}`, ...ONE_THREAD, ...env, program,
      ...(model ? ['--model', model, '--alias', MODEL] : []), '--host', '127.0.0.1',
      '--port', String(port), '--threads', '1', '--ctx-size', '8192', '--offline',
      '--n-gpu-layers', '0', ...(NEWEST ? [] : ['--cache-ram', '0']), ...flags];
  }

  command() {
    return LlamaServer.command(this);
  }

  /** @returns {Promise<string>} */
  async version() {
    // conda-forge builds without the history from which llama.cpp counts its build number.
    const packages = path.join(programOf('llamacpp'), '../../conda-meta');
    const files = fs.existsSync(packages) ? fs.readdirSync(packages) : [];
    const build = files.map((file) => /^llama\.cpp-(\d+)-/.exec(file)).find(Boolean);
    return `llama.cpp ${build ? `b${build[1]}` : JSON.parse((await this.ask('/props')).body).build_info}`;
  }

  /**
   * Holds the main thread, which computes, by ptrace. The threads that serve HTTP go on.
   * @param {string} binFolder may hold fettle-stop-thread; if not, the tool is compiled now
   * @returns {Promise<{how: string, release: () => Promise<void>}>}
   */
  async hang(binFolder) {
    let tool = path.join(binFolder, 'fettle-stop-thread');
    if (!fs.existsSync(tool)) {
      tool = path.join(this.home, 'fettle-stop-thread');
      await runToEnd('g++', ['-o', tool, path.join(ROOT, 'tests/support/stop_thread.cc')], READY_MS);
    }
    const { processes } = this.place;
    const { pid } = this;
    const holder = processes.start(`ptrace-${this.name}`, tool, [String(pid)]);
    const isHeld = () => /^State:\s+t/m.test(fs.readFileSync(`/proc/${pid}/status`, 'utf8'));
    await this.until('the main thread stands still', isHeld).catch((error) => {
      if (!holder.ended) throw error;
      throw new Error(`${fs.readFileSync(holder.log, 'utf8').trim()}. This host forbids ptrace: ` +
        'run as root, or set kernel.yama.ptrace_scope to 0');
    });
    holder.asked = true; // it also ends when Fettle restarts the server
    return {
      how: `ptrace holds the main thread of llama-server (pid ${pid})`,
      release: () => processes.kill(holder.name).exit,
    };
  }
}

class OllamaServer extends EngineServer {
  healthPath = '/api/version';

  /**
   * @param {{port: number, home: string, env: string[], program?: string}} server
   * @param {string[]} words
   * @returns {string[]} the arguments of env(1) that run `ollama WORDS…` for this server
   */
  static command({ port, home, env, program = programOf('ollama') }, words = ['serve']) {
    return [`HOME=${home}`, `OLLAMA_MODELS=${home}/models`, `OLLAMA_HOST=127.0.0.1:${port}`,
      'OLLAMA_NO_CLOUD=1', ...ONE_THREAD, ...env, program, ...words];
  }

  /** @type {(model: string, template?: string) => string} */
  static modelfile = (model, template = OLLAMA_TEMPLATE) =>
    `FROM ${model}\nTEMPLATE """${template}"""\nPARAMETER num_thread 1\n`;

  command() {
    return OllamaServer.command(this);
  }

  /** Also creates the model `tiny`. The first request for it loads it. */
  async start() {
    await super.start();
    if (this.model) await this.create(MODEL, this.model);
  }

  /**
   * @param {string} name
   * @param {string} model a GGUF file
   * @param {string} [template]
   */
  async create(name, model, template) {
    const file = path.join(this.home, 'Modelfile');
    fs.writeFileSync(file, OllamaServer.modelfile(model, template));
    await runToEnd('env', OllamaServer.command(this, ['create', name, '-f', file]), READY_MS);
  }

  /** @returns {Promise<string>} */
  async version() {
    return `Ollama ${JSON.parse((await this.ask('/api/version')).body).version}`;
  }

  /** @returns {number[]} the processes that compute: one for each loaded model */
  runners() {
    return childrenOf(this.pid);
  }

  /**
   * Stops the runner. The server that responds at /api/version goes on.
   * @returns {Promise<{how: string, release: () => Promise<void>}>}
   */
  async hang() {
    await this.until('one runner is there', () => this.runners().length === 1);
    const [runner] = this.runners();
    process.kill(runner, 'SIGSTOP');
    return {
      how: `SIGSTOP of Ollama's runner (pid ${runner})`,
      // After SIGCONT a runner sometimes stays wedged on the requests that were cancelled meanwhile.
      release: async () => {
        await this.kill();
        await this.start();
      },
    };
  }
}

class VllmServer extends EngineServer {
  healthPath = '/health';
  startMs = 5 * READY_MS; // Python imports for half a minute of a core

  /** @returns {boolean} false: vllm/install.sh could not download the model, and has generated one */
  static hasTrainedModel = () => !missingModel('chat');

  /** @returns {string} the default model's folder */
  static model = () => (VllmServer.hasTrainedModel() ? publishedModel('chat') : path.join(FOLDER, 'vllm/generated'));

  /**
   * @param {Place} place
   * @param {Options} options
   */
  constructor(place, options) {
    super(place, { model: VllmServer.model(), ...options });
  }

  command() {
    return [`--chdir=${this.home}`, `HOME=${this.home}`, `TMPDIR=${this.home}`, ...ONE_THREAD, ...VLLM_ENV,
      ...this.env, programOf('vllm'), 'serve', String(this.model), '--served-model-name', MODEL,
      '--host', '127.0.0.1', '--port', String(this.port), '--enforce-eager', '--dtype', 'float32', ...this.flags];
  }

  /** @returns {Promise<string>} */
  async version() {
    return `vLLM ${JSON.parse((await this.ask('/version')).body).version}`;
  }

  /** @returns {number} the process that schedules and computes */
  engineCore() {
    const isCore = (/** @type {number} */ pid) => fs.readFileSync(`/proc/${pid}/cmdline`, 'utf8').includes('EngineCor');
    const core = childrenOf(this.pid).find(isCore);
    if (!core) throw new Error(`server ${this.name} has no EngineCore`);
    return core;
  }

  /**
   * Stops EngineCore. The process that serves HTTP goes on.
   * @returns {Promise<{how: string, release: () => Promise<void>}>}
   */
  async hang() {
    const core = this.engineCore();
    process.kill(core, 'SIGSTOP');
    return {
      how: `SIGSTOP of vLLM's EngineCore (pid ${core})`,
      release: async () => void process.kill(core, 'SIGCONT'),
    };
  }
}

/** @type {Record<string, typeof LlamaServer | typeof OllamaServer | typeof VllmServer>} */
const SERVERS = { llamacpp: LlamaServer, ollama: OllamaServer, vllm: VllmServer };

module.exports = {
  EngineServer, LlamaServer, OllamaServer, VllmServer, SERVERS, MODEL, NEWEST, OPTIONAL_METRICS, chat, programOf,
  unavailable,
};
