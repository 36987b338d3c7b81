// Real servers that are no chat engines, under `fettle up -- COMMAND`, with their clients. install.sh gets them, and
// apps/faults.py describes their faults.
'use strict';

const { execFile, spawn } = require('node:child_process');
const fs = require('node:fs');
const path = require('node:path');
const readline = require('node:readline');
const { freePort } = require('../../support/js/scene.js');
const { User } = require('../../support/js/up_user.js');

const FOLDER = path.join(process.env.FETTLE_ENGINES_DIR || path.join(__dirname, '../../../build/engines'), 'services');
const at = (file) => path.join(FOLDER, file);
const PYTHON = at('light/bin/python');
const MINILM = `MINILM=${at('models/minilm-onnx')}`;
const VOICE = at('models/voice/en/en_US/ljspeech/medium/en_US-ljspeech-medium.onnx');
const QUIET = {
  OMP_NUM_THREADS: '1', HF_HUB_OFFLINE: '1', DO_NOT_TRACK: '1', GRADIO_ANALYTICS_ENABLED: 'False',
  INFINITY_ANONYMOUS_USAGE_STATS: '0', PYTHONDONTWRITEBYTECODE: '1',
};
const json = (body) => ['--header', 'Content-Type: application/json', '--data', JSON.stringify(body)];

/** A second of silence, as 16-bit WAV of 16 kHz. */
function sound() {
  const wav = Buffer.alloc(44 + 32000);
  wav.write('RIFF....WAVEfmt ');
  [[4, wav.length - 8], [16, 16], [20, 0x10001], [24, 16000], [28, 32000], [32, 0x100002], [40, 32000]].forEach(([place, value]) => wav.writeUInt32LE(value, place));
  wav.write('data', 36);
  return wav;
}

/**
 * `curl`: the path and arguments of a request, where the server's manual uses curl. `canary`: what it needs beside its profile.
 * `gapMs`: requests that come more often overload it.
 */
const SERVERS = {
  fastapi: {
    needs: at('fastapi/requirements.txt'),
    command({ port, home }) {
      // The user may be unable to read the build's folder.
      const [python] = fs.readdirSync(at('fastapi/lib'));
      fs.cpSync(at(`fastapi/lib/${python}/site-packages`), path.join(home, 'packages'), { recursive: true });
      return ['PYTHONPATH=packages', '/usr/bin/python3', 'apps/fastapi_app.py', port];
    },
    curl: (text) => ['/predict', ...json({ text })],
  },
  litserve: { needs: VOICE, command: ({ port }) => [MINILM, PYTHON, 'apps/litserve_app.py', port] },
  gradio: {
    needs: VOICE,
    command: ({ port }) => [MINILM, 'SHARE=0.4', PYTHON, 'apps/gradio_app.py', port],
    canary: () => 'path: /gradio_api/run/predict, body: {data: [canary]}',
  },
  piper: {
    needs: VOICE,
    command: ({ port }) => [PYTHON, 'apps/piper_app.py', '--host', '127.0.0.1', '--port', port, '-m', VOICE],
    curl: (text) => ['/synthesize', ...json({ text })],
  },
  whispercpp: {
    needs: at('models/whisper.bin'),
    command: ({ port, home }) => [`PATH=${home}/apps/bin:/usr/bin:/bin`, at('whisper/bin/whisper-server'), '-m', at('models/whisper.bin'),
      '-t', '1', '-ac', '32', '-bs', '1', '-bo', '1', '--convert', '--port', port],
    gapMs: 6000,
    curl(text, home) {
      const file = path.join(home, `${text.replace(' ', '-')}.wav`);
      fs.writeFileSync(file, Buffer.concat([sound(), Buffer.from(`TEXT:${text}`)]));
      return ['/inference', '--form', `file=@${file}`, '--form', 'temperature_inc=0']; // or it decodes silence again and again
    },
    canary(home) {
      fs.writeFileSync(path.join(home, 'speech.wav'), sound());
      return `path: /inference, file: ${home}/speech.wav, body: {temperature_inc: 0}, json: {said: /text}`;
    },
  },
  infinity: {
    needs: at('infinity/bin/infinity_emb'),
    command: ({ port }) => [at('infinity/bin/python'), 'apps/infinity_app.py', 'v2', '--model-id', at('models/minilm'), '--served-model-name', 'mini',
      '--host', '127.0.0.1', '--port', port, '--device', 'cpu', '--no-bettertransformer', '--no-model-warmup'],
    // Its model's thread would not survive the error, so bad input is what Infinity itself refuses.
    curl: (text) => ['/embeddings', ...json({ model: 'mini', input: text === 'bad' ? [] : [text] })],
  },
};

class OwnServer {
  /** Resolves once the node is healthy. */
  static async start(scene, name, withinMs) {
    const server = new OwnServer(scene, name);
    const { user, kind } = server;
    fs.cpSync(path.join(__dirname, 'apps'), path.join(user.home, 'apps'), { recursive: true });
    server.receiver = await user.receiver();
    server.port = await freePort();
    const file = kind.canary ? ['--file', scene.write('own.yaml', `version: 2\nprobes:\n  - {name: canary, kind: http, ${kind.canary(user.home)}}\n`)] : [];
    const command = ['env', ...kind.command({ port: String(server.port), home: user.home })];
    server.up = await user.up(['--receiver', server.receiver.url, ...file, '--', ...command], { ...QUIET, HOME: user.home });
    await server.up.says(/is healthy/, withinMs);
    if (!kind.curl) server.#startClient(name);
    return server;
  }

  constructor(scene, name) {
    this.scene = scene;
    this.kind = SERVERS[name];
    this.user = new User(scene);
    /** What became of each text, in the order of the ends. */
    this.results = [];
  }

  #ended(text, ok) {
    this.results.push({ text, ok });
    this.scene.bus.changed();
  }

  #startClient(name) {
    this.client = spawn(PYTHON, [path.join(__dirname, 'client.py'), name, `http://127.0.0.1:${this.user.port}`], { env: QUIET, stdio: ['pipe', 'pipe', 'ignore'] });
    this.scene.atEnd(() => this.client.kill('SIGKILL'));
    readline.createInterface(this.client.stdout).on('line', (line) => this.#ended(line.replace(/^\S+ /, ''), line.startsWith('ok ')));
  }

  /** Through the gateway, and without a timeout. */
  send(text) {
    if (this.client) return void this.client.stdin.write(`${text}\n`);
    const [target, ...more] = this.kind.curl(text, this.user.home);
    const curl = execFile('curl', ['--silent', '--fail', '--noproxy', '*', `http://127.0.0.1:${this.user.port}${target}`, ...more],
      (error, body) => this.#ended(text, !error && !body.startsWith('{"error"')));
    this.scene.atEnd(() => curl.kill('SIGKILL'));
  }

  /** `hang`, or the message of an error. It lasts until the next start. */
  setFault(fault) {
    fs.writeFileSync(path.join(this.user.home, 'fault'), fault);
  }

  /** The main process of the command. */
  pid() {
    const [parent] = this.user.processes(/^engine-parent/);
    return Number(fs.readFileSync(`/proc/${parent}/task/${parent}/children`, 'utf8').split(' ')[0]);
  }

  /** The users' texts that began to run more than once. */
  repeatedJobs() {
    const jobs = fs.readFileSync(path.join(this.user.home, 'jobs'), 'utf8').split('\n').filter((text) => /^(text|long) /.test(text));
    return jobs.filter((text, place) => jobs.indexOf(text) !== place);
  }
}

module.exports = { OwnServer, SERVERS };
