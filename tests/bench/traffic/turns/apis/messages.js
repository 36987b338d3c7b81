// `/v1/messages`, with vLLM's events. A last message of the assistant is continued, as by llama.cpp.
'use strict';

const { OUTPUT_TOKENS_MAX, expect, mayReason, namedEvent, textIn } = require('./common.js');

/** @type {Record<string, {type: string, delta: string, field: string}>} */
const KINDS = {
  reasoning: { type: 'thinking', delta: 'thinking_delta', field: 'thinking' },
  text: { type: 'text', delta: 'text_delta', field: 'text' },
  call: { type: 'tool_use', delta: 'input_json_delta', field: 'partial_json' },
};
const STOP_REASONS = { stop: 'end_turn', length: 'max_tokens', tool_calls: 'tool_use' };

/** @param {import('./common.js').Block} block */
const contentOf = ({ kind, text, id, name }) =>
  ({ type: KINDS[kind].type, ...(kind === 'call' ? { id, name, input: text.endsWith('}') ? JSON.parse(text) : {} } : { [KINDS[kind].field]: text }) });

/** @type {(message: import('../model.js').Message) => object[]} */
const partsOf = ({ text, reasoning, calls = [], callId }) => (callId ? [{ type: 'tool_result', tool_use_id: callId, content: text }] : [
  ...(reasoning ? [{ type: 'thinking', thinking: reasoning, signature: '' }] : []),
  ...(text ? [{ type: 'text', text }] : []),
  ...calls.map((call) => contentOf({ ...call, kind: 'call', text: call.arguments })),
]);

/** @type {import('./common.js').Used['bodyOf']} */
function bodyOf({ model, tools, messages: [system, ...rest] }) {
  /** @type {{role: string, content: object[]}[]} */
  const messages = [];
  for (const [i, one] of rest.entries()) {
    if (one.callId && rest[i - 1].callId) messages[messages.length - 1].content.push(...partsOf(one));
    else messages.push({ role: one.callId ? 'user' : one.role, content: partsOf(one) });
  }
  // Agents move this mark to the end in each turn, so a body does not begin with the bytes of the one before.
  Object.assign(messages.at(-1)?.content.at(-1) ?? {}, { cache_control: { type: 'ephemeral' } });
  const schemas = tools.map(({ parameters, ...tool }) => ({ ...tool, input_schema: parameters }));
  return { model, messages, system: system.text, tools: schemas, max_tokens: OUTPUT_TOKENS_MAX, stream: true };
}

/** @type {(message: {role: string, content: string | any[]}) => import('../model.js').Message[]} */
function messagesIn({ role, content }) {
  const all = (/** @type {string} */ type) => (typeof content === 'string' ? [] : content.filter((part) => part.type === type));
  const results = all('tool_result').map((part) => ({ role: 'tool', text: textIn(part.content) }));
  const calls = all('tool_use').map(({ id, name, input }) => ({ id, name, arguments: JSON.stringify(input) }));
  const own = { role, text: textIn(content), reasoning: all('thinking').map((part) => part.thinking).join(''), calls };
  return results.length > 0 && !own.text ? results : [...results, own];
}

/** @type {import('./common.js').Served['questionOf']} */
const questionOf = (asked) => ({
  model: asked.model,
  tools: (asked.tools ?? []).map((/** @type {any} */ tool) => ({ ...tool, parameters: tool.input_schema })),
  messages: [...(asked.system ? [{ role: 'system', text: textIn(asked.system) }] : []), ...asked.messages.flatMap(messagesIn)],
  continues: asked.messages.at(-1).role === 'assistant',
  reasons: mayReason(asked) && asked.thinking?.type !== 'disabled',
  budget: asked.max_tokens ?? NaN, // it is required
});

/** @type {import('./common.js').Served['writerOf']} */
function writerOf(reply) {
  const head = { id: `chatcmpl-${reply.id}`, type: 'message', role: 'assistant', content: [], model: reply.model, stop_reason: null, stop_sequence: null };
  const usage = (tokens = reply.made) => ({ input_tokens: reply.prompt, output_tokens: tokens });
  const stop = () => ({ stop_reason: STOP_REASONS[reply.finish], stop_sequence: null });
  /** @type {(what: string, more?: object) => string} */
  const ofBlock = (what, more) => namedEvent(`content_block_${what}`, { ...more, index: reply.blocks.length - 1 });
  return {
    open: () => namedEvent('message_start', { message: { ...head, usage: usage(0) } }),
    begin: (block) => ofBlock('start', { content_block: contentOf(block) }),
    delta: ({ kind }, text) => ofBlock('delta', { delta: { type: KINDS[kind].delta, [KINDS[kind].field]: text } }),
    end: ({ kind, id }) => (kind === 'reasoning' ? ofBlock('delta', { delta: { type: 'signature_delta', signature: id } }) : '') + ofBlock('stop'),
    close: () => namedEvent('message_delta', { delta: stop(), usage: usage() }) + namedEvent('message_stop'),
    whole: () => ({ ...head, content: reply.blocks.map(contentOf), ...stop(), usage: usage() }),
  };
}

/** @type {import('./common.js').Used['readerOf']} */
function readerOf(seen) {
  const open = new Set();
  let started = false;
  return (data) => {
    const { type, index, delta, content_block: content } = JSON.parse(data);
    expect(type !== 'error', 'error event');
    if (type === 'ping') return;
    expect(started !== (type === 'message_start'), 'wrong start');
    started = true;
    if (type === 'content_block_start') {
      expect(index === seen.blocks.length, 'wrong index');
      seen.blocks.push({ kind: Object.keys(KINDS).find((kind) => KINDS[kind].type === content.type) ?? '', text: '', id: content.id, name: content.name });
      open.add(index);
    } else if (type === 'content_block_delta') {
      const block = seen.blocks[index];
      expect(open.has(index) && [KINDS[block.kind].delta, 'signature_delta'].includes(delta.type), 'wrong index');
      block.text += delta[KINDS[block.kind].field] ?? '';
    } else if (type === 'content_block_stop') {
      expect(open.delete(index), 'wrong index');
    } else if (type === 'message_delta') {
      expect(!seen.finish, 'two ends');
      seen.finish = Object.entries(STOP_REASONS).find(([, reason]) => reason === delta.stop_reason)?.[0] ?? '';
    } else if (type === 'message_stop') {
      expect(open.size === 0, 'open block');
      seen.ended = true;
    }
  };
}

module.exports = { path: '/v1/messages', bodyOf, questionOf, writerOf, readerOf };
