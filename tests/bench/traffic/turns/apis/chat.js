// `/v1/chat/completions`, as vLLM has it.
'use strict';

const { CREATED, OUTPUT_TOKENS_MAX, callsIn, expect, joined, mayReason, textIn } = require('./common.js');

/** @param {import('../model.js').Message} message */
const messageOf = ({ role, text, reasoning, calls, callId }) => ({
  role, content: text, reasoning: reasoning || undefined, tool_call_id: callId,
  tool_calls: calls?.length ? calls.map(({ id, ...call }) => ({ id, type: 'function', function: call })) : undefined,
});

/** @type {import('./common.js').Used['bodyOf']} */
const bodyOf = ({ model, tools, messages }) => ({
  model, messages: messages.map(messageOf), max_tokens: OUTPUT_TOKENS_MAX, stream: true, stream_options: { include_usage: true },
  tools: tools.length > 0 ? tools.map((tool) => ({ type: 'function', function: tool })) : undefined,
});

/** @type {import('./common.js').Served['questionOf']} */
function questionOf(asked) {
  const continues = Boolean(asked.continue_final_message);
  expect(!continues || asked.add_generation_prompt === false, 'continue_final_message needs add_generation_prompt: false');
  const functions = (/** @type {any[] | undefined} */ list) => (list ?? []).map((one) => one.function);
  return {
    model: asked.model, tools: functions(asked.tools), continues, budget: asked.max_completion_tokens ?? asked.max_tokens,
    reasons: mayReason(asked) && asked.reasoning_effort !== 'none',
    messages: asked.messages.map((/** @type {any} */ one) =>
      ({ role: one.role, text: textIn(one.content), reasoning: one.reasoning ?? one.reasoning_content ?? '', calls: functions(one.tool_calls) })),
  };
}

/** @type {import('./common.js').Served['writerOf']} */
function writerOf(reply) {
  const head = { id: `chatcmpl-${reply.id}`, object: 'chat.completion.chunk', created: CREATED, model: reply.model };
  const event = (/** @type {object} */ more) => `data: ${JSON.stringify({ ...head, ...more })}\n\n`;
  /** @type {(delta: object, finish?: string | null) => string} */
  const chunk = (delta, finish = null) => event({ choices: [{ index: 0, delta, logprobs: null, finish_reason: finish }] });
  const usage = () => ({ prompt_tokens: reply.prompt, total_tokens: reply.prompt + reply.made, completion_tokens: reply.made });
  let index = -1;
  return {
    open: () => chunk({ role: 'assistant', content: '' }),
    begin: ({ kind, id, name }) =>
      (kind === 'call' ? chunk({ tool_calls: [{ id: `chatcmpl-tool-${id}`, type: 'function', index: (index += 1), function: { name } }] }) : ''),
    delta: ({ kind }, text) =>
      chunk(kind === 'call' ? { tool_calls: [{ index, function: { arguments: text } }] } : { [kind === 'text' ? 'content' : kind]: text }),
    close: () => `${chunk({}, reply.finish)}${reply.asked.stream_options?.include_usage ? event({ choices: [], usage: usage() }) : ''}data: [DONE]\n\n`,
    whole() {
      const { blocks, finish } = reply;
      const message = messageOf({ role: 'assistant', text: joined(blocks, 'text'), reasoning: joined(blocks, 'reasoning'), calls: callsIn(blocks) });
      return { ...head, object: 'chat.completion', choices: [{ index: 0, message, logprobs: null, finish_reason: finish }], usage: usage() };
    },
  };
}

/** @type {import('./common.js').Used['readerOf']} */
function readerOf(seen) {
  const [reasoning, text] = ['reasoning', 'text'].map((kind) => ({ kind, text: '', id: '' }));
  const firstCall = seen.blocks.push(reasoning, text);
  let firstId = '';
  return (data) => {
    if (data === '[DONE]') return void (seen.ended = true);
    const { id, choices, error } = JSON.parse(data);
    expect(!error, 'error event');
    expect((firstId ||= id) === id, 'two ids');
    for (const { delta, finish_reason: finish } of choices) {
      expect(!seen.finish, 'two ends');
      reasoning.text += delta.reasoning ?? '';
      text.text += delta.content ?? '';
      for (const call of delta.tool_calls ?? []) {
        expect(firstCall + call.index <= seen.blocks.length, 'wrong index');
        const block = (seen.blocks[firstCall + call.index] ??= { kind: 'call', text: '', id: call.id, name: '' });
        block.name += call.function.name ?? '';
        block.text += call.function.arguments ?? '';
      }
      seen.finish = finish ?? '';
    }
  };
}

module.exports = { path: '/v1/chat/completions', bodyOf, questionOf, writerOf, readerOf };
