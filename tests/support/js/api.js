// The bytes of vLLM's responses, as the stand-in engine writes them and the clients expect them.
'use strict';

const { STATUS_CODES } = require('node:http');

const MODEL = 'bench-model';
const DONE = 'data: [DONE]\n\n';
const LAST_CHUNK = '0\r\n\r\n';
/** Begins a chat stream, together with the first token. */
const ROLE_EVENT = `data: {"id":"cmpl-1","object":"chat.completion.chunk","model":"${MODEL}",\
"choices":[{"index":0,"delta":{"role":"assistant","content":""},"finish_reason":null}]}\n\n`;
const WORDS = (
  'a small river runs past the old mill and under two stone bridges before it reaches our town ' +
  'where people sell bread fish apples or wool on most days of each week until winter comes ' +
  'with snow that closes every road to their northern hills'
).split(' ');

/** @type {(index: number) => string} */
const tokenAt = (index) => ` ${WORDS[index % WORDS.length]}`;

/** @type {(text: string) => string} */
const chunk = (text) => `${text.length.toString(16)}\r\n${text}\r\n`;

/** @type {(status: number, type: string, framing: string) => string} */
const head = (status, type, framing) =>
  `HTTP/1.1 ${status} ${STATUS_CODES[status]}\r\ncontent-type: ${type}\r\n${framing}\r\n\r\n`;

const STREAM_HEAD = head(200, 'text/event-stream', 'transfer-encoding: chunked');

/** @type {(status: number, body: string, type?: string) => string} */
const response = (status, body, type = 'application/json') =>
  head(status, type, `content-length: ${body.length}`) + body;

/** @type {(code: number, message: string) => string} */
const errorResponse = (code, message) => response(code, JSON.stringify({ error: { message, code } }));

/**
 * A whole completion, or one event of a stream.
 * @param {{chat: boolean, stream: boolean, tokens: number}} request
 * @param {string} model
 * @param {string} text needs no escapes
 * @param {boolean} last
 * @returns {string}
 */
function completion({ chat, stream, tokens }, model, text, last) {
  const object = chat ? `chat.completion${stream ? '.chunk' : ''}` : 'text_completion';
  const content = chat
    ? `${stream ? '"delta":{' : '"message":{"role":"assistant",'}"content":"${text}"}`
    : `"text":"${text}"`;
  const usage = last
    ? `,"usage":{"prompt_tokens":8,"completion_tokens":${tokens},"total_tokens":${tokens + 8}}`
    : '';
  const choice = `{"index":0,${content},"finish_reason":${last ? '"length"' : 'null'}}`;
  return `{"id":"cmpl-1","object":"${object}","model":"${model}","choices":[${choice}]${usage}}`;
}

module.exports = {
  MODEL, DONE, LAST_CHUNK, STREAM_HEAD, ROLE_EVENT, tokenAt, chunk, response, errorResponse, completion,
};
