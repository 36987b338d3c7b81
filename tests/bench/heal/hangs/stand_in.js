// An engine that can hang, as a process of its own. It has no timer while it has no work, so that it
// is as idle as a real one. As in vLLM, a stream's header comes at once, the gauges change only when a
// step has ended, and SIGTERM closes the port but does not end a hung process.
// Usage: node stand_in.js PORT vllm|sglang|generic [--no-counters]
//
//   POST /fault {"kind": "still" | "spins" | ""}   hangs from now on, or no more
//   POST /fault {"kind": WORK, "seconds": N}       the next request of a user is that work; responds when it begins
//   POST /compute                                  uses a whole core for a moment, and responds with what it got
'use strict';

const http = require('node:http');
const { setTimeout: sleep } = require('node:timers/promises');
const api = require('../../../support/js/api.js');

const [port, profile, flag] = process.argv.slice(2);
const HAS_COUNTERS = profile !== 'generic' && flag !== '--no-counters';
const STEP_MS = 100;
const SPIN_CPU_MS = 10; // of each step
const COMPUTE_MS = 3000;
const LOAD_MS = 3000;
const WARM_UP_MS = 2000; // SGLang's port is open meanwhile
const HEALTH_POLL_MS = 1000;
const HEALTH_TIMEOUT_MS = 20000;
const CHUNK_MS = 2500; // of a long prompt
const TOKENS_DEFAULT = 16;
const TOKENS_MAX = 1024;

/** The completions that run. */
const jobs = new Set();
const shown = { steps: 0, running: 0, kv: 0 };
/** What keeps the engine from its steps: {kind, from, until}. */
let obstacle = null;
/** The work that waits for a user's request: {kind, seconds, response}. */
let ordered = null;
let stepping = false;
let warm = profile !== 'sglang';
let stopping = false;

function cpuMs() {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1000;
}

function burn(ms) {
  for (const end = cpuMs() + ms; cpuMs() < end;);
}

function send(response, status, body = '', type = 'application/json') {
  response.writeHead(status, { 'content-type': type, 'content-length': Buffer.byteLength(body) }).end(body);
}

function makeToken(job) {
  // A user learns from the first token which server responds, behind any load balancer.
  const token = job.ofUser && job.made === 0 ? ` from-${port}` : api.tokenAt(job.made);
  job.made += 1;
  job.text += token;
  const last = job.made >= job.tokens;
  if (last) jobs.delete(job);
  if (!job.stream) {
    if (last) send(job.response, 200, api.completion(job, api.MODEL, job.text, true));
    return;
  }
  const role = job.chat && job.made === 1 ? api.ROLE_EVENT : '';
  job.response.write(`${role}data: ${api.completion(job, api.MODEL, token, last)}\n\n`);
  if (last) job.response.end(api.DONE);
}

function step() {
  if (obstacle && performance.now() >= obstacle.until) obstacle = null;
  if (obstacle?.kind === 'long_prompt') {
    const chunks = Math.floor((performance.now() - obstacle.from) / CHUNK_MS);
    Object.assign(shown, { running: 1, kv: 0.01 + chunks / 200 });
  }
  if (obstacle) return burn(SPIN_CPU_MS);
  if (jobs.size > 0) shown.steps += 1;
  for (const job of jobs) makeToken(job);
  Object.assign(shown, { running: jobs.size, kv: Math.min(0.9, jobs.size / 100) });
}

async function keepStepping() {
  if (stepping) return;
  stepping = true;
  while (obstacle || jobs.size > 0 || shown.running > 0) {
    await sleep(STEP_MS - (obstacle ? SPIN_CPU_MS : 0));
    if (obstacle?.kind === 'still') break;
    step();
  }
  stepping = false;
  if (stopping && !obstacle) process.exit(0);
}

function obstruct(kind, seconds = Infinity) {
  const from = performance.now();
  obstacle = kind ? { kind, from, until: from + seconds * 1000 } : null;
  keepStepping();
}

function complete(response, asked, chat) {
  const tokens = Math.min(Number(asked.max_tokens) || TOKENS_DEFAULT, TOKENS_MAX);
  const ofUser = asked.messages?.[0]?.content === 'Who are you?';
  const job = { response, chat, stream: !!asked.stream, tokens, ofUser, made: 0, text: '' };
  if (job.stream) response.writeHead(200, { 'content-type': 'text/event-stream' }).flushHeaders();
  jobs.add(job);
  response.on('close', () => jobs.delete(job));
  if (ordered && ofUser && !job.stream) {
    obstruct(ordered.kind, ordered.seconds);
    send(ordered.response, 200);
    ordered = null;
  }
  keepStepping();
}

/** SGLang waits for any output of its scheduler. An idle one computes a token for that. */
async function sglangHealth() {
  if (!warm) return 503;
  for (let waited = 0; waited < HEALTH_TIMEOUT_MS; waited += HEALTH_POLL_MS) {
    await sleep(HEALTH_POLL_MS);
    if (obstacle) continue;
    shown.steps += 1;
    return 200;
  }
  return 503;
}

function metrics() {
  const series = profile === 'sglang'
    ? { cuda_graph_passes_total: shown.steps, realtime_tokens_total: shown.steps, token_usage: shown.kv }
    : {
      iteration_tokens_total_count: shown.steps, num_requests_running: shown.running,
      num_requests_waiting: 0, kv_cache_usage_perc: shown.kv,
    };
  const labels = `{${profile === 'vllm' ? 'engine="0",' : ''}model_name="${api.MODEL}"}`;
  return Object.entries(series).map(([name, value]) => `${profile}:${name}${labels} ${value}\n`).join('');
}

/** Serves meanwhile. */
async function compute() {
  const [began, used] = [performance.now(), cpuMs()];
  while (performance.now() < began + COMPUTE_MS) {
    burn(SPIN_CPU_MS);
    await new Promise(setImmediate);
  }
  return (cpuMs() - used) / (performance.now() - began);
}

const ROUTES = {
  '/health': async (response) => send(response, profile === 'sglang' ? await sglangHealth() : 200),
  '/v1/models': (response) => send(response, 200,
    JSON.stringify({ object: 'list', data: [{ id: api.MODEL, object: 'model', owned_by: profile }] })),
  '/v1/chat/completions': (response, asked) => complete(response, asked, true),
  '/v1/completions': (response, asked) => complete(response, asked, false),
  '/compute': async (response) => send(response, 200, JSON.stringify({ cores: await compute() })),
  '/fault': (response, { kind, seconds }) => {
    if (seconds) return void (ordered = { kind, seconds, response });
    obstruct(kind);
    send(response, 200);
  },
  ...(HAS_COUNTERS && { '/metrics': (response) => send(response, 200, metrics(), 'text/plain; version=0.0.4') }),
  ...(profile === 'sglang' && { '/model_info': (response) => send(response, 200, '{"weight_version":"default"}') }),
};

const server = http.createServer({ noDelay: true }, (request, response) => {
  let body = '';
  request.on('data', (part) => (body += part));
  request.on('end', () => {
    const route = ROUTES[request.url.split('?')[0]];
    if (!route) return send(response, 404, '{"error":{"message":"not found","code":404}}');
    let asked;
    try {
      asked = { ...JSON.parse(body || '{}') };
    } catch {
      return send(response, 400, '{"error":{"message":"the body is not JSON","code":400}}');
    }
    route(response, asked);
  });
});

process.on('SIGTERM', () => {
  stopping = true;
  server.close();
  setInterval(() => {}, 60000); // a hung process stays, also without connections
  keepStepping();
});

setTimeout(() => {
  server.listen(Number(port), '127.0.0.1');
  setTimeout(() => (warm = true), WARM_UP_MS);
}, LOAD_MS);
