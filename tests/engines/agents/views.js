// What the official SDKs make of a streamed turn, without the ids and times that differ between two runs.
// A function throws if its SDK does. No SDK repeats a request.
'use strict';

const { MODEL } = require('../servers.js');
const { load } = require('./installed.js');
const { BASH } = require('./script.js');

/**
 * @typedef {object} View
 * @property {string} reasoning
 * @property {string} text
 * @property {{name: string, input: any}[]} calls
 * @property {object} form the finish, and what else the API says about order and identity
 */
/** @typedef {(url: string, prompt: string, wants: {tools: boolean, schema: boolean}) => Promise<View>} Viewer */

const BUDGET = 200;
const SCHEMA = { type: 'object', properties: { colours: { type: 'string' } }, required: ['colours'], additionalProperties: false };
const OPTIONS = { apiKey: 'none', maxRetries: 0, logLevel: 'off' };

/** @type {(values: unknown[]) => number} */
const distinct = (values) => new Set(values).size;
/** @type {(items: any[], type: RegExp) => any[]} */
const ofType = (items, type) => items.filter((item) => type.test(item.type));
/** @type {(block: {text?: string}) => boolean} vLLM makes a block of the line feeds before a call. */
const notBlank = ({ text }) => !/^\n+$/.test(text ?? '');
/** @type {(call: {name: string, arguments: string}) => View['calls'][0]} */
const parsed = (call) => ({ name: call.name, input: JSON.parse(call.arguments) });
/** @type {(url: string, more?: object) => any} */
const openai = (url, more) => new (load('openai').OpenAI)({ baseURL: `${url}/v1`, ...OPTIONS, ...more });

/** @type {(stream: AsyncIterable<any>) => Promise<any[]>} */
async function all(stream) {
  const events = [];
  for await (const event of stream) events.push(event);
  return events;
}

/** @type {Viewer} */
async function chat(url, content, { tools, schema }) {
  const stream = openai(url).chat.completions.stream({
    model: MODEL, messages: [{ role: 'user', content }], max_tokens: BUDGET, stream_options: { include_usage: true },
    ...(tools && { tools: [{ type: 'function', function: BASH }] }),
    ...(schema && { response_format: { type: 'json_schema', json_schema: { name: 'colours', schema: SCHEMA } } }),
  });
  const chunks = [];
  stream.on('chunk', (chunk) => chunks.push(chunk));
  const { message } = (await stream.finalChatCompletion()).choices[0];
  const choices = chunks.flatMap((chunk) => chunk.choices);
  const calls = message.tool_calls ?? [];
  return {
    reasoning: choices.map(({ delta }) => delta.reasoning_content ?? delta.reasoning ?? '').join(''),
    text: message.content ?? '',
    calls: calls.map((call) => parsed(call.function)),
    form: { role: message.role, finishes: choices.flatMap((choice) => choice.finish_reason ?? []),
      ids: distinct(chunks.map(({ id }) => id)), callIds: distinct(calls.map(({ id }) => id)) },
  };
}

/** @type {Viewer} */
async function messages(url, content, { tools, schema }) {
  const stream = new (load('@anthropic-ai/sdk').Anthropic)({ baseURL: url, authToken: null, ...OPTIONS }).messages.stream({
    model: MODEL, messages: [{ role: 'user', content }], max_tokens: BUDGET,
    ...(tools && { tools: [{ name: BASH.name, input_schema: BASH.parameters }] }),
    ...(schema && { output_config: { format: { type: 'json_schema', schema: SCHEMA } } }),
  });
  const events = [];
  stream.on('streamEvent', (event) => events.push(event));
  const { content: blocks, stop_reason: finish } = await stream.finalMessage();
  const eachOnce = (/** @type {RegExp} */ type) => `${ofType(events, type).map(({ index }) => index).sort()}` === `${[...blocks.keys()]}`;
  const calls = ofType(blocks, /tool_use/);
  return {
    reasoning: blocks.map((block) => block.thinking ?? '').join(''),
    text: blocks.map((block) => block.text ?? '').join(''),
    calls: calls.map(({ name, input }) => ({ name, input })),
    form: { finish, blocks: ofType(blocks, /text|tool_use/).filter(notBlank).map(({ type }) => type),
      frame: ofType(events, /^message/).map(({ type }) => type),
      started: eachOnce(/block_start/), stopped: eachOnce(/block_stop/), callIds: distinct(calls.map(({ id }) => id)) },
  };
}

/** @type {(items: any[]) => unknown[]} */
const callsOf = (items) => ofType(items, /function_call/).map((item) => [item.status, parsed(item)]);
/** @type {(items: any[]) => any[]} */
const partsOf = (items) => ofType(items, /message/).filter(({ status }) => status === 'completed').flatMap(({ content }) => content);

/** @type {(events: any[], reasoning: string, text: string) => object} Each boolean is a rule of the API. */
function formOfResponse(events, reasoning, text) {
  const haveText = (/** @type {any[]} */ parts) => parts.filter(notBlank).length <= 1 && parts.map((part) => part.text).join('') === text;
  const { status, output } = events.at(-1).response;
  const idOf = (/** @type {any} */ item) => item.id ?? item.call_id;
  const [added, done] = [/item.added/, /item.done/].map((type) => ofType(events, type).map(({ item }) => item));
  const ids = added.map(idOf);
  const placeOf = (/** @type {any} */ event) => ids.indexOf(event.item_id ?? idOf(event.item));
  const ofItems = events.filter((event) => event.item_id ?? event.item);
  const thoughts = ofType(output, /reasoning/).flatMap((item) => (item.content?.length ? item.content : item.summary));
  return {
    status,
    finalCalls: callsOf(output),
    doneCalls: callsOf(done),
    textInFinal: haveText(partsOf(output)),
    textInItem: haveText(partsOf(done)),
    textInPart: haveText(ofType(ofType(events, /content_part.done/).map(({ part }) => part), /output_text/)),
    textInDone: haveText(ofType(events, /output_text.done/)),
    frame: events.filter(({ response }) => response).map(({ type }) => type),
    ids: distinct(events.flatMap(({ response }) => response?.id ?? [])),
    numbered: events.every((event, index) => event.sequence_number === index),
    itemsKnown: distinct(ids) === ids.length && ofItems.every((event) => placeOf(event) >= 0),
    indexed: ofItems.every((event) => event.output_index === placeOf(event)),
    eachDoneOnce: `${done.map(idOf).sort()}` === `${[...ids].sort()}`,
    outputAsStreamed: `${output.map(idOf)}` === `${ids}`,
    reasoningAsStreamed: thoughts.map((part) => part.text).join('') === reasoning,
  };
}

/** @type {Viewer} The SDK reads the bytes twice, because its strict helper refuses some engines' streams even uncut. */
async function responses(url, input, { tools, schema }) {
  const request = {
    model: MODEL, input, max_output_tokens: BUDGET, stream: true,
    ...(tools && { tools: [{ type: 'function', ...BASH }] }),
    ...(schema && { text: { format: { type: 'json_schema', name: 'colours', schema: SCHEMA } } }),
  };
  const response = await openai(url).responses.create(request).asResponse();
  const body = await response.text();
  const replay = openai(url, { fetch: async () => new Response(body, response) }).responses;
  const events = (await all(await replay.create(request))).filter(({ type }) => type !== 'keepalive');
  const helperAccepts = await replay.stream(request).finalResponse().then(() => true, () => false);
  const [reasoning, text] = [/reasoning.*delta/, /output_text.delta/].map((type) => ofType(events, type).map(({ delta }) => delta).join(''));
  const calls = ofType(events, /item.added/).filter(({ item }) => item.type === 'function_call').map(({ item }) => {
    const deltas = ofType(events, /arguments.delta/).filter((event) => event.item_id === (item.id ?? item.call_id));
    return parsed({ name: item.name, arguments: deltas.map(({ delta }) => delta).join('') });
  });
  return { reasoning, text, calls, form: { ...formOfResponse(events, reasoning, text), helperAccepts } };
}

/** @type {Viewer} */
async function ollamaChat(url, content, { tools, schema }) {
  const lines = await all(await new (load('ollama').Ollama)({ host: url }).chat({
    model: MODEL, messages: [{ role: 'user', content }], stream: true, options: { num_predict: BUDGET },
    ...(tools && { tools: [{ type: 'function', function: BASH }] }),
    ...(schema && { format: SCHEMA }),
  }));
  const calls = lines.flatMap(({ message }) => message.tool_calls ?? []).map((call) => call.function);
  return {
    reasoning: lines.map(({ message }) => message.thinking ?? '').join(''),
    text: lines.map(({ message }) => message.content).join(''),
    calls: calls.map((call) => ({ name: call.name, input: call.arguments })),
    form: { finishes: lines.flatMap((line) => line.done_reason ?? []), indexes: calls.map(({ index }) => index) },
  };
}

/** @type {Record<string, Viewer>} */
const VIEWERS = { chat, messages, responses, ollama_chat: ollamaChat };

module.exports = { VIEWERS };
