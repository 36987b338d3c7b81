// What the APIs share. Each has a file with the server's side and the client's.
'use strict';

const { randomUUID } = require('node:crypto');

/**
 * @typedef {{kind: string, text: string, id: string, name?: string}} Block
 * @typedef {{id: string, model: string, asked: any, blocks: Block[], prompt: number, cached: number, made: number,
 *   finish: 'stop' | 'length' | 'tool_calls'}} Reply a response so far
 *
 * @typedef {object} Writer each function but `whole` returns events
 * @property {() => string} [accepted] before the prompt is read
 * @property {() => string} [open] with the first token
 * @property {(block: Block) => string} [begin]
 * @property {(block: Block, text: string) => string} delta
 * @property {(block: Block) => string} [end]
 * @property {() => string} close
 * @property {() => object} whole
 *
 * @typedef {object} Served
 * @property {string} path
 * @property {string} [streamType] if it is no event stream
 * @property {(asked: any) => import('../model.js').Question} questionOf throws if the body is none
 * @property {(reply: Reply) => Writer} writerOf
 *
 * @typedef {{blocks: Block[], finish: string, ended: boolean}} Seen by a client
 * @typedef {object} Used
 * @property {(chat: import('../model.js').Chat) => object} bodyOf
 * @property {(seen: Seen) => (data: string) => void} readerOf takes each event's data, and throws at a wrong one
 */

const OUTPUT_TOKENS_MAX = 32000;
const CREATED = 1766300000;

const newId = () => randomUUID().replaceAll('-', '');

/** @type {(type: string, more?: object) => string} */
const namedEvent = (type, more) => `event: ${type}\ndata: ${JSON.stringify({ type, ...more })}\n\n`;

/** @type {(content?: string | {text?: string}[] | null) => string} */
const textIn = (content) => (typeof content === 'string' ? content : (content ?? []).map((part) => part.text ?? '').join(''));

/** @type {(blocks: Block[], kind: string) => string} */
const joined = (blocks, kind) => textIn(blocks.filter((block) => block.kind === kind));

/** @type {(blocks: Block[]) => import('../model.js').Call[]} */
const callsIn = (blocks) => blocks.filter((block) => block.kind === 'call').map(({ id, name = '', text }) => ({ id, name, arguments: text }));

/** @type {(asked: any) => boolean} */
const mayReason = (asked) => asked.chat_template_kwargs?.enable_thinking !== false;

/** @type {(holds: unknown, failure: string) => void} */
function expect(holds, failure) {
  if (!holds) throw new Error(failure);
}

module.exports = { CREATED, OUTPUT_TOKENS_MAX, callsIn, expect, joined, mayReason, namedEvent, newId, textIn };
