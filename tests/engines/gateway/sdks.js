// OpenAI's official SDKs for Node.js and Python, behind one interface. Neither repeats a request.
'use strict';

const { spawn } = require('node:child_process');
const fs = require('node:fs');
const { createRequire } = require('node:module');
const path = require('node:path');
const readline = require('node:readline');

/** @typedef {{id: string, api: 'chat' | 'completions', body: object, headers: Record<string, string>}} Call */
/** @typedef {{chunks: any[], error?: {code: unknown, message: string}}} Streamed what the SDK gave, and raised */
/** @typedef {{name: string, stream: (call: Call) => Promise<Streamed>, close: () => void}} Sdk */

const ROOT = path.join(__dirname, '../../..');
const PYTHON = path.join(process.env.FETTLE_ENGINES_DIR || path.join(ROOT, 'build/engines'), 'sdk/bin/python');
const E2E = path.join(ROOT, 'tests/system/e2e');

/** @returns {string | false} Why the SDKs cannot run here. Fits the option `skip` of a test. */
function missingSdk() {
  if (!fs.existsSync(PYTHON)) return "needs OpenAI's Python SDK: run ./dev engines --only sdk";
  return !fs.existsSync(path.join(E2E, 'node_modules/openai')) && "needs OpenAI's SDK for Node.js: run ./dev deps";
}

/** @type {(baseURL: string) => Sdk} */
function nodeSdk(baseURL) {
  const { OpenAI } = createRequire(path.join(E2E, 'package.json'))('openai');
  const client = new OpenAI({ apiKey: 'none', baseURL, maxRetries: 0 });
  async function stream(/** @type {Call} */ { api, body, headers }) {
    const chunks = [];
    try {
      const resource = api === 'chat' ? client.chat.completions : client.completions;
      for await (const chunk of await resource.create(body, { headers })) chunks.push(chunk);
      return { chunks };
    } catch (error) {
      return { chunks, error: { code: error.code, message: String(error) } };
    }
  }
  return { name: 'Node.js', stream, close() {} };
}

/** @type {(baseURL: string) => Sdk} The process ends with its input, so also when the test is killed. */
function pythonSdk(baseURL) {
  const child = spawn(PYTHON, ['-B', path.join(__dirname, 'client.py'), baseURL], { stdio: ['pipe', 'pipe', 'inherit'] });
  /** @type {Map<string, (streamed: Streamed) => void>} */
  const waiting = new Map();
  readline.createInterface({ input: child.stdout }).on('line', (line) => {
    const { id, ...streamed } = JSON.parse(line);
    waiting.get(id)?.(streamed);
    waiting.delete(id);
  });
  const ended = new Promise((resolve) => child.once('close', resolve));
  /** @type {Sdk['stream']} */
  const stream = (call) => new Promise((resolve, reject) => {
    waiting.set(call.id, resolve);
    ended.then((code) => reject(new Error(`client.py ended with ${code}`)));
    child.stdin.write(`${JSON.stringify(call)}\n`);
  });
  return { name: 'Python', stream, close: () => child.stdin.end() };
}

/** @type {(chunk: any) => string} The text in a chunk of chat or completions. */
const textOf = (chunk) => chunk.choices?.[0]?.delta?.content ?? chunk.choices?.[0]?.text ?? '';

module.exports = { missingSdk, nodeSdk, pythonSdk, textOf };
