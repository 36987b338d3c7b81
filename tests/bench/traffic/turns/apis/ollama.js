// Ollama's APIs, for models that neither reason nor call tools. Only Fettle's probes use `/api/`.
'use strict';

const chat = require('./chat.js');
const { joined } = require('./common.js');

/** @type {import('./common.js').Served['questionOf']} */
function questionOf({ model, prompt, messages = [{ role: 'user', content: prompt }], options, max_tokens: budget = options?.num_predict }) {
  const tagged = model.includes(':') ? model : `${model}:latest`;
  return { ...chat.questionOf({ model: tagged, messages }), budget, reasons: false, continues: messages.at(-1).role === 'assistant' };
}

/** @type {(path: string, fieldsOf: (text: string) => object) => import('./common.js').Served} */
const native = (path, fieldsOf) => ({
  path, questionOf, streamType: 'application/x-ndjson',
  writerOf(reply) {
    const line = (/** @type {string} */ text) => ({ model: reply.model, created_at: new Date(), ...fieldsOf(text), done: false });
    const last = (text = '') => ({ ...line(text), done: true, done_reason: reply.finish, prompt_eval_count: reply.prompt, eval_count: reply.made });
    return {
      delta: (_, text) => `${JSON.stringify(line(text))}\n`,
      close: () => `${JSON.stringify(last())}\n`,
      whole: () => last(joined(reply.blocks, 'text')),
    };
  },
});

const OLLAMA_APIS = [
  { ...chat, questionOf },
  native('/api/chat', (content) => ({ message: { role: 'assistant', content } })),
  native('/api/generate', (response) => ({ response })),
];

module.exports = { OLLAMA_APIS };
