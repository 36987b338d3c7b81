// Coding agents, and small agents made of an SDK. Each does one task with a shell tool, and throws if it fails.
// Timeouts and retries are their defaults.
'use strict';

const { execFile } = require('node:child_process');
const fs = require('node:fs');
const path = require('node:path');
const { promisify } = require('node:util');
const { MODEL } = require('../servers.js');
const { installed, load } = require('./installed.js');
const { BASH } = require('./script.js');

/** @typedef {{url: string, task: string, home: string, folder: string, signal: AbortSignal}} Job */

const TURNS_MAX = 4;

/** @type {(job: Job, command: string[], env?: Record<string, string>) => Promise<string>} */
async function run({ home, folder, signal }, [program, ...args], env = {}) {
  const PATH = `${path.dirname(process.execPath)}:/usr/bin:/bin`;
  // The namespace ends the program's children with it.
  const running = promisify(execFile)('unshare', ['--pid', '--kill-child', '--mount-proc', program, ...args],
    { cwd: folder, env: { PATH, HOME: home, TMPDIR: home, DO_NOT_TRACK: '1', ...env } });
  signal.addEventListener('abort', () => running.child.kill('SIGKILL'));
  running.child.stdin.end();
  return (await running).stdout;
}

/** @type {(job: Job, input: {command: string}) => Promise<string>} */
const shell = async (job, { command }) => (await run(job, ['sh', '-c', command])) || 'done';

/** @type {(job: Job, file: string, content: string) => void} */
function configure({ home }, file, content) {
  fs.mkdirSync(path.dirname(path.join(home, file)), { recursive: true });
  fs.writeFileSync(path.join(home, file), content);
}

/** @param {Job} job */
function codex(job) {
  configure(job, '.codex/config.toml', `model = "${MODEL}"
model_provider = "local"
model_providers.local = {name = "local", base_url = "${job.url}/v1", wire_api = "responses"}
check_for_update_on_startup = false
web_search = "disabled"
analytics.enabled = false
features = {plugins = false, apps = false}
`);
  return run(job, [installed('.bin/codex'), 'exec', '--skip-git-repo-check', '--sandbox', 'workspace-write', job.task]);
}

/** @type {(npm: string) => (job: Job) => Promise<string>} `npm`: one of its built-in providers */
const opencode = (npm) => (job) => {
  const local = { npm, options: { baseURL: `${job.url}/v1`, apiKey: 'none' }, models: { [MODEL]: {} } };
  const off = ['AUTOUPDATE', 'MODELS_FETCH', 'DEFAULT_PLUGINS', 'LSP_DOWNLOAD'].map((name) => [`OPENCODE_DISABLE_${name}`, '1']);
  const program = installed(`opencode-linux-${process.arch}/bin/opencode`);
  return run(job, [program, 'run', '--model', `local/${MODEL}`, '--title', 'test', job.task],
    { OPENCODE_CONFIG_CONTENT: JSON.stringify({ provider: { local } }), OPENCODE_PURE: '1', ...Object.fromEntries(off) });
};

/** @param {Job} job */
function qwen(job) {
  configure(job, '.qwen/settings.json', JSON.stringify({ privacy: { usageStatisticsEnabled: false },
    telemetry: { enabled: false }, general: { enableAutoUpdate: false }, memory: { enableManagedAutoMemory: false } }));
  return run(job, [installed('.bin/qwen'), '--auth-type', 'openai', '--approval-mode', 'yolo', '--prompt', job.task],
    { OPENAI_BASE_URL: `${job.url}/v1`, OPENAI_API_KEY: 'none', OPENAI_MODEL: MODEL });
}

/** @type {(job: Job) => any} */
const openai = ({ url }) => new (load('openai').OpenAI)({ baseURL: `${url}/v1`, apiKey: 'none' });

/** @param {Job} job */
function openaiChat(job) {
  const tools = [{ type: 'function', function: { ...BASH, parse: JSON.parse, function: (input) => shell(job, input) } }];
  const request = { model: MODEL, stream: true, messages: [{ role: 'user', content: job.task }], tools };
  return openai(job).chat.completions.runTools(request, { signal: job.signal }).done();
}

/** The SDK's helper `responses.stream` cannot read llama.cpp's events, which have no indexes. @param {Job} job */
async function openaiResponses(job) {
  /** @type {object[]} */
  const input = [{ role: 'user', content: job.task }];
  const request = { model: MODEL, stream: true, input, tools: [{ type: 'function', ...BASH }] };
  for (let turn = 0; turn < TURNS_MAX; turn += 1) {
    let last;
    for await (const event of await openai(job).responses.create(request, { signal: job.signal })) last = event;
    if (last.type !== 'response.completed') throw new Error(`the stream ends with ${JSON.stringify(last)}`);
    const calls = last.response.output.filter(({ type }) => type === 'function_call');
    if (calls.length === 0) return;
    input.push(...last.response.output);
    for (const call of calls) {
      input.push({ type: 'function_call_output', call_id: call.call_id, output: await shell(job, JSON.parse(call.arguments)) });
    }
  }
}

/** @param {Job} job */
async function anthropic(job) {
  const client = new (load('@anthropic-ai/sdk').Anthropic)({ baseURL: job.url, apiKey: 'none', authToken: null });
  /** @type {object[]} */
  const messages = [{ role: 'user', content: job.task }];
  const request = { model: MODEL, max_tokens: 1000, messages, tools: [{ name: BASH.name, input_schema: BASH.parameters }] };
  for (let turn = 0; turn < TURNS_MAX; turn += 1) {
    const { content, stop_reason: reason } = await client.messages.stream(request, { signal: job.signal }).finalMessage();
    if (reason !== 'tool_use') return;
    const results = [];
    for (const { id, input } of content.filter(({ type }) => type === 'tool_use')) {
      results.push({ type: 'tool_result', tool_use_id: id, content: await shell(job, input) });
    }
    messages.push({ role: 'assistant', content }, { role: 'user', content: results });
  }
}

/** @param {Job} job */
async function aiSdk(job) {
  const { jsonSchema, stepCountIs, streamText } = load('ai');
  const model = load('@ai-sdk/openai-compatible').createOpenAICompatible({ name: 'local', baseURL: `${job.url}/v1` })(MODEL);
  const tools = { [BASH.name]: { inputSchema: jsonSchema(BASH.parameters), execute: (input) => shell(job, input) } };
  const { fullStream } = streamText({ model, tools, prompt: job.task, stopWhen: stepCountIs(TURNS_MAX), abortSignal: job.signal });
  for await (const part of fullStream) if (part.error) throw part.error;
}

/** @type {Record<string, (job: Job) => Promise<unknown>>} */
const CLIENTS = {
  codex,
  'opencode-chat': opencode('@ai-sdk/openai-compatible'),
  'opencode-messages': opencode('@ai-sdk/anthropic'),
  qwen,
  'openai-chat': openaiChat,
  'openai-responses': openaiResponses,
  anthropic,
  'ai-sdk': aiSdk,
};

module.exports = { CLIENTS };
