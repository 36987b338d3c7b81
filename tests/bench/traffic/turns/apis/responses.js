// `/v1/responses`, as vLLM has it. It continues a last item whose status says that it is unfinished.
'use strict';

const { CREATED, expect, mayReason, namedEvent, textIn } = require('./common.js');

/** @type {Record<string, {type: string, prefix: string, part: string}>} */
const KINDS = {
  reasoning: { type: 'reasoning', prefix: 'rs', part: 'reasoning_text' },
  text: { type: 'message', prefix: 'msg', part: 'output_text' },
  call: { type: 'function_call', prefix: 'fc', part: 'function_call_arguments' },
};

/** @param {{kind: string, text: string}} block */
const partOf = ({ kind, text }) => ({ text, type: KINDS[kind].part, ...(kind === 'text' && { annotations: [] }) });

/** @param {import('./common.js').Block} block @param {string} status */
function itemOf(block, status) {
  const { kind, text, id, name } = block;
  const head = { id: `${KINDS[kind].prefix}_${id}`, type: KINDS[kind].type, status };
  if (kind === 'call') return { arguments: text, call_id: id, name, ...head };
  return { content: text ? [partOf(block)] : [], ...(kind === 'text' ? { role: 'assistant' } : { summary: [] }), ...head };
}

/** @type {(message: import('../model.js').Message, index: number) => object[]} */
function itemsOf({ role, text, reasoning = '', calls = [], callId }, index) {
  if (callId) return [{ type: 'function_call_output', call_id: callId, output: text }];
  if (role !== 'assistant') return [{ type: 'message', role, content: [{ type: 'input_text', text }] }];
  const blocks = [{ kind: 'reasoning', text: reasoning }, { kind: 'text', text }, ...calls.map((call) => ({ ...call, kind: 'call', text: call.arguments }))];
  return blocks.filter((block) => block.text).map((block) => itemOf({ id: String(index), ...block }, 'completed'));
}

/** @type {import('./common.js').Used['bodyOf']} */
const bodyOf = ({ model, tools, messages: [system, ...rest] }) => ({
  model, instructions: system.text, input: rest.flatMap(itemsOf), tools: tools.map((tool) => ({ type: 'function', ...tool })), store: false, stream: true,
});

/** @type {import('./common.js').Served['questionOf']} */
function questionOf(asked) {
  const items = typeof asked.input === 'string' ? [{ role: 'user', content: asked.input }] : asked.input;
  /** @type {import('../model.js').Message[]} */
  const messages = asked.instructions ? [{ role: 'system', text: asked.instructions }] : [];
  for (const item of items) {
    const role = item.role ?? (item.type === 'function_call_output' ? 'tool' : 'assistant');
    if (role !== 'assistant' || messages.at(-1)?.role !== role) messages.push({ role, text: '', reasoning: '', calls: [] });
    const message = messages[messages.length - 1];
    if (item.type === 'function_call') message.calls?.push(item);
    else message[item.type === 'reasoning' ? 'reasoning' : 'text'] += textIn(item.content ?? item.output);
  }
  const { type = 'message', status } = items.at(-1);
  return {
    model: asked.model, tools: asked.tools ?? [], messages, budget: asked.max_output_tokens,
    continues: ['message', 'reasoning'].includes(type) && ['in_progress', 'incomplete'].includes(status),
    reasons: mayReason(asked) && asked.reasoning?.effort !== 'none',
  };
}

/** @type {import('./common.js').Served['writerOf']} */
function writerOf(reply) {
  const head = { id: `resp_${reply.id}`, created_at: CREATED, model: reply.model, object: 'response', output: [], status: 'in_progress', usage: null };
  const echoed = { instructions: reply.asked.instructions ?? null, tools: reply.asked.tools ?? [] };
  const status = reply.finish === 'length' ? 'incomplete' : 'completed';
  let sequence = -1;
  /** @type {(type: string, more: object) => string} */
  const event = (type, more) => namedEvent(`response.${type}`, { ...more, sequence_number: (sequence += 1) });
  /** @type {typeof event} */
  const ofItem = (type, more) => event(type, { ...more, output_index: reply.blocks.length - 1 });
  /** @type {(block: import('./common.js').Block, type: string, more: object) => string} */
  const within = ({ kind, id }, type, more) => ofItem(type, { ...(kind !== 'call' && { content_index: 0 }), ...more, item_id: `${KINDS[kind].prefix}_${id}` });
  /** @type {(block: import('./common.js').Block, what: string) => string} */
  const ofPart = (block, what) => (block.kind === 'call' ? '' : within(block, `content_part.${what}`, { part: partOf(block) }));
  const whole = () => ({
    ...head, ...echoed, status, output: reply.blocks.map((block) => itemOf(block, 'completed')),
    incomplete_details: status === 'completed' ? null : { reason: 'max_output_tokens' },
    usage: { input_tokens: reply.prompt, input_tokens_details: { cached_tokens: reply.cached }, output_tokens: reply.made, total_tokens: reply.prompt + reply.made },
  });
  return {
    accepted: () => ['created', 'in_progress'].map((type) => event(type, { response: { ...head, ...echoed } })).join(''),
    begin: (block) => ofItem('output_item.added', { item: itemOf(block, 'in_progress') }) + ofPart(block, 'added'),
    delta: (block, delta) => within(block, `${KINDS[block.kind].part}.delta`, { delta }),
    end: (block) => within(block, `${KINDS[block.kind].part}.done`, block.kind === 'call' ? { arguments: block.text, name: block.name } : { text: block.text })
      + ofPart(block, 'done') + ofItem('output_item.done', { item: itemOf(block, 'completed') }),
    close: () => event(status, { response: whole() }),
    whole,
  };
}

/** @type {import('./common.js').Used['readerOf']} */
function readerOf(seen) {
  const [ids, open] = [/** @type {string[]} */ ([]), new Set()];
  let [sequence, responseId] = [-1, ''];
  /** @type {(item: any, index: number) => boolean} */
  const agrees = (item, index) => item.id === ids[index] && item.call_id === seen.blocks[index].id && (item.arguments ?? textIn(item.content)) === seen.blocks[index].text;
  return (data) => {
    const event = JSON.parse(data);
    const { type, item, response, output_index: index } = event;
    expect(!event.error && type !== 'error' && type !== 'response.failed', 'error event');
    // The gateway's sign of life has no content and repeats the last number, so that the server's events keep theirs.
    const isSignOfLife = event.sequence_number === sequence && (event.delta === '' || type === 'response.in_progress');
    expect(isSignOfLife || event.sequence_number === (sequence += 1), 'wrong sequence number');
    expect((sequence === 0) === (type === 'response.created'), 'wrong start');
    if (response) expect((responseId ||= response.id) === response.id, 'two ids');
    if (type === 'response.output_item.added') {
      expect(index === ids.length, 'wrong index');
      seen.blocks.push({ kind: Object.keys(KINDS).find((kind) => KINDS[kind].type === item.type) ?? '', text: '', id: item.call_id, name: item.name });
      ids.push(item.id);
      open.add(index);
    } else if (event.item_id) {
      expect(open.has(index) && event.item_id === ids[index], 'wrong index');
      seen.blocks[index].text += event.delta ?? '';
      if (type.endsWith('.done')) expect((event.text ?? event.arguments ?? event.part.text) === seen.blocks[index].text, 'wrong final item');
    } else if (type === 'response.output_item.done') {
      expect(open.delete(index) && agrees(item, index), 'wrong final item');
    } else if (type === 'response.completed') {
      expect(open.size === 0 && response.output.length === ids.length && response.output.every(agrees), 'wrong final object');
      seen.finish = seen.blocks.some((block) => block.kind === 'call') ? 'tool_calls' : 'stop';
      seen.ended = true;
    }
  };
}

module.exports = { path: '/v1/responses', bodyOf, questionOf, writerOf, readerOf };
