// A small real model server, with the endpoints that inference engines have:
//   GET  /health  /metrics                                     (/health is shallow, as vLLM's is)
//   GET  /v1/models, POST /v1/completions, /v1/chat/completions      OpenAI's, also "stream": true
//   GET  /v2  /v2/health/live  /v2/health/ready  /v2/models/guesslang[/ready]          KServe's v2
//   POST /v2/models/guesslang/infer
//   POST /fault                                      only with --faults; lib/model.js names them
// The model is a classifier, so a completion's text is the likeliest languages: "c cpp cs java go".
// It continues a text of its own, as a last message with `continue_final_message` or at the end of a prompt.
// It listens only once the weights are loaded. As vLLM does, it sends a stream's header before the
// request has its turn, begins a chat stream with the role, and exits with 0 when its engine has died.
// Usage: node model_server.js --port 8101 [--host 127.0.0.1] [--name a] [--faults] [--fault JSON]
'use strict';

const http = require('http');
const { parseArgs } = require('util');
const { setTimeout: sleep } = require('timers/promises');
const { Model, QueueFull, NAME, countTokens } = require('./lib/model.js');

const BODY_BYTES_MAX = 1 << 20;
const LABELS_DEFAULT = 5;
const LABELS_IN_A_LINE = 8;
const ANSWER_CHARACTERS_MAX = 512;
const FAULT_PATH = '/fault';
const EXIT_AFTER_DEATH_MS = 2000;

class BadRequest extends Error {
  constructor(message, status = 400) {
    super(message);
    this.status = status;
  }
}

const { values: options } = parseArgs({
  options: {
    port: { type: 'string' },
    host: { type: 'string', default: '127.0.0.1' },
    name: { type: 'string', default: 'model' },
    faults: { type: 'boolean', default: false },
    fault: { type: 'string', default: '{}' },
  },
});

const model = new Model();

async function readJson(request) {
  let body = '';
  for await (const chunk of request) {
    body += chunk;
    if (body.length > BODY_BYTES_MAX) throw new BadRequest('the body is too large', 413);
  }
  let json;
  try {
    json = JSON.parse(body || '{}');
  } catch {
    throw new BadRequest('the body is no JSON');
  }
  if (json === null || typeof json !== 'object') throw new BadRequest('the body is no JSON object');
  return json;
}

function send(response, status, content, type = 'application/json') {
  const body = Buffer.from(typeof content === 'string' ? content : JSON.stringify(content));
  response.writeHead(status, {
    'content-type': type,
    'content-length': body.length,
    'x-served-by': options.name,
  });
  response.end(body);
}

/** A result of inference; the fault `truncate` breaks it off in the middle. */
function sendResult(response, content) {
  if (!model.fault.truncate) return send(response, 200, content);
  const body = Buffer.from(JSON.stringify(content));
  response.writeHead(200, { 'content-type': 'application/json', 'content-length': body.length });
  response.write(body.subarray(0, body.length >> 1), () => response.destroy());
}

const metadata = {
  name: NAME,
  versions: ['1'],
  platform: 'tensorflow_js',
  inputs: [{ name: 'text', datatype: 'BYTES', shape: [1] }],
  outputs: [
    { name: 'label', datatype: 'BYTES', shape: [-1] },
    { name: 'confidence', datatype: 'FP32', shape: [-1] },
  ],
};

async function kserveInfer(request, response) {
  const { id, inputs } = await readJson(request);
  const text = inputs?.[0]?.data?.[0];
  if (typeof text !== 'string') throw new BadRequest('inputs[0].data[0] is no text');
  const ranked = await model.infer(text);
  const shape = [ranked.length];
  sendResult(response, {
    model_name: NAME,
    model_version: '1',
    id,
    outputs: [
      { name: 'label', datatype: 'BYTES', shape, data: ranked.map((one) => one.languageId) },
      { name: 'confidence', datatype: 'FP32', shape, data: ranked.map((one) => one.confidence) },
    ],
  });
}

const wordsOf = (ranked) =>
  ranked.map((one, place) => one.languageId + ((place + 1) % LABELS_IN_A_LINE ? ' ' : '\n'));

/** The words after `said`. Without `maxTokens`, the whole text has the default length. */
function wordsAfter(ranked, said, maxTokens) {
  const words = wordsOf(maxTokens ? ranked : ranked.slice(0, LABELS_DEFAULT));
  let left = said.length;
  while (words.length > 0 && left >= words[0].trimEnd().length && left > 0) {
    const word = words.shift();
    if (left < word.length && words.length > 0) words[0] = word.slice(left) + words[0];
    left -= word.length;
  }
  if (left > 0 && words.length > 0) words[0] = words[0].slice(left);
  return words.slice(0, maxTokens || undefined);
}

/** Splits off the end of a prompt, if the model itself would have written that after the rest. */
async function readPrompt({ prompt }) {
  if (typeof prompt !== 'string') return {};
  const label = `(?:${model.labels.join('|')})`;
  const onlyLabels = new RegExp(`^(?:${label}\\s)*${label}\\s?$`);
  for (let at = Math.max(1, prompt.length - ANSWER_CHARACTERS_MAX); at < prompt.length; at += 1) {
    const [before, said] = [prompt.slice(0, at), prompt.slice(at)];
    if (!onlyLabels.test(said)) continue;
    if (wordsOf(await model.operations.runModel(before)).join('').startsWith(said)) return { prompt: before, said };
  }
  return { prompt };
}

function readMessages({ messages, continue_final_message: continues, add_generation_prompt: opens }) {
  if (!continues) return { prompt: messages?.at?.(-1)?.content };
  if (opens !== false) {
    throw new BadRequest('Cannot set both `continue_final_message` and `add_generation_prompt` to True.');
  }
  return { prompt: messages?.at?.(-2)?.content, said: String(messages?.at?.(-1)?.content ?? '') };
}

/** The two OpenAI envelopes differ in how a prompt comes in and how a text goes out. */
const envelopes = {
  completion: {
    object: 'text_completion',
    read: readPrompt,
    whole: (text) => ({ text }),
    opening: [],
    part: (text) => ({ text }),
  },
  chat: {
    object: 'chat.completion',
    read: readMessages,
    whole: (text) => ({ message: { role: 'assistant', content: text } }),
    opening: [{ delta: { role: 'assistant', content: '' } }],
    part: (text) => ({ delta: { content: text } }),
  },
};

let completions = 0;

function completion(envelope) {
  return async (request, response) => {
    const body = await readJson(request);
    const { prompt, said = '' } = await envelope.read(body);
    if (typeof prompt !== 'string') throw new BadRequest('the prompt is no text');
    const inferred = model.infer(prompt).then((ranked) => wordsAfter(ranked, said, body.max_tokens));
    completions += 1;
    const head = {
      id: `cmpl-${options.name}-${completions}`,
      object: envelope.object,
      created: Math.floor(Date.now() / 1000),
      model: model.name,
    };
    if (body.stream) return stream(response, envelope, head, inferred);
    const labels = await inferred;
    const tokens = countTokens(prompt);
    sendResult(response, {
      ...head,
      choices: [{ index: 0, ...envelope.whole(labels.join('').trimEnd()), finish_reason: 'length' }],
      usage: {
        prompt_tokens: tokens,
        completion_tokens: labels.length,
        total_tokens: tokens + labels.length,
      },
    });
  };
}

async function stream(response, envelope, head, inferred) {
  response.writeHead(200, { 'content-type': 'text/event-stream', 'x-served-by': options.name });
  response.flushHeaders();
  const event = (content) => response.write(`data: ${JSON.stringify(content)}\n\n`);
  const chunk = (part) => event({ ...head, choices: [{ index: 0, ...part, finish_reason: null }] });
  try {
    const labels = await inferred;
    envelope.opening.forEach(chunk);
    for (const [place, label] of labels.entries()) {
      if (place > 0 && model.fault.stall_stream_ms) await model.whileAlive(sleep(model.fault.stall_stream_ms));
      chunk(envelope.part(label));
    }
  } catch (error) {
    event({ error: { message: error.message, type: 'InternalServerError', param: null, code: 500 } });
  }
  response.end('data: [DONE]\n\n');
}

function setFault(fault) {
  model.setFault(fault);
  if (model.dead) setTimeout(() => process.exit(0), EXIT_AFTER_DEATH_MS);
}

const sends = (content, type) => (request, response) => {
  send(response, 200, typeof content === 'function' ? content() : content, type);
};

const routes = new Map([
  ['GET /health', (_, response) => (model.dead ? send(response, 500, '') : send(response, 200, { status: 'ok' }))],
  ['GET /metrics', sends(() => model.metrics(), 'text/plain; version=0.0.4')],
  ['GET /v1/models', sends(() => ({ object: 'list', data: [{ id: model.name, object: 'model' }] }))],
  ['POST /v1/completions', completion(envelopes.completion)],
  ['POST /v1/chat/completions', completion(envelopes.chat)],
  ['GET /v2', sends({ name: options.name, version: '1', extensions: [] })],
  ['GET /v2/health/live', sends({ live: true })],
  ['GET /v2/health/ready', sends({ ready: true })],
  [`GET /v2/models/${NAME}`, sends(metadata)],
  [`GET /v2/models/${NAME}/ready`, sends({ ready: true })],
  [`POST /v2/models/${NAME}/infer`, kserveInfer],
]);
if (options.faults) {
  routes.set(`POST ${FAULT_PATH}`, async (request, response) => {
    setFault(await readJson(request));
    send(response, 200, model.fault);
  });
}

async function handle(request, response) {
  const route = routes.get(`${request.method} ${request.url.split('?')[0]}`);
  try {
    if (!route) throw new BadRequest('not found', 404);
    await route(request, response);
  } catch (error) {
    if (response.headersSent) return response.destroy();
    const status = error instanceof QueueFull ? 429 : error.status || 500;
    send(response, status, { error: { message: error.message } });
  }
}

async function main() {
  const began = Date.now();
  await model.load();
  setFault(JSON.parse(options.fault));
  const server = http.createServer(handle);
  server.keepAliveTimeout = 65000;
  server.listen(Number(options.port), options.host, () => {
    const loaded = Date.now() - began;
    console.log(`ready on ${options.host}:${server.address().port}, model loaded in ${loaded} ms`);
  });
  process.on('SIGTERM', () => process.exit(0));
}

main();
