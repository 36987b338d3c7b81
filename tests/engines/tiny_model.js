// Writes a tiny GGUF model that the real llama.cpp and Ollama can serve. It needs only Node.js.
//
// Nothing is trained. Each word of TEXT is a token with a dimension of its own, and the output
// matrix maps it to the next word; the last word, and every other token, leads to the first. So the
// model recites TEXT whatever it is asked, and never ends a response by itself.
//
// The layers add nothing to the result, since their output matrices are zero, but an engine computes
// them all the same: `megabytes` sets how long a token takes. The same options give the same bytes.
// Usage: node tiny_model.js FILE [--embeds] [--megabytes N] [--fault repeat|noise|nan]
'use strict';

const fs = require('node:fs');
const { parseArgs } = require('node:util');
const { gguf, Value } = require('./gguf.js');

/** @typedef {import('./gguf.js').Tensor} Tensor */
/** @typedef {'none' | 'repeat' | 'noise' | 'nan'} Fault */

// No word may occur twice, because a word alone decides which one follows.
const TEXT = `
The keeper climbs his narrow stairs before dawn and lights a lamp above the harbour.
Fishing boats return with heavy nets, while gulls circle over their wooden decks.
Children run along wet sand, looking for shells that last night's storm has left behind.
An old baker opens her shop; warm bread soon fills every basket on its counter.
By noon clouds gather in grey rows, rain taps against small windows, then sunshine comes back.
Later two friends share tea, tell long stories about distant islands, or simply watch waves roll by.
When evening falls, all streets grow quiet until another day begins.`;
const WORDS = TEXT.trim().split(/\s+/);

const CHAT_TEMPLATE =
  "{% for message in messages %}{{ message['role'] }}: {{ message['content'] }}\n{% endfor %}" +
  '{% if add_generation_prompt %}assistant:{% endif %}';

const FAULTS = ['none', 'repeat', 'noise', 'nan'];
const WIDTH = 256;
const HEADS = 4;
const LAYERS = 2;
const CONTEXT = 32768;
const ENCODER_CONTEXT = 512;
const FIRST_BYTE = 3; // after <unk>, <s> and </s>
const FIRST_WORD = FIRST_BYTE + 256;
const OTHER = WORDS.length; // the dimension that all tokens share which are no word
const CERTAINTY = 2; // times sqrt(WIDTH), the lead of the right token: enough for usual temperatures

const TOKEN_TYPE = { normal: 1, unknown: 2, control: 3, byte: 6 };
/** @type {[string, number][]} The tokens and their types, in the form of SentencePiece. */
const VOCABULARY = [['<unk>', TOKEN_TYPE.unknown], ['<s>', TOKEN_TYPE.control], ['</s>', TOKEN_TYPE.control]];
for (let byte = 0; byte < 256; byte += 1) {
  VOCABULARY.push([`<0x${byte.toString(16).toUpperCase().padStart(2, '0')}>`, TOKEN_TYPE.byte]);
}
for (const word of [...WORDS, '']) VOCABULARY.push([`\u2581${word}`, TOKEN_TYPE.normal]);
/** @type {[string, number][]} A tokenizer reaches a word only by merging, through each of these beginnings. */
const BEGINNINGS = [...new Set(WORDS.flatMap((word) => [...word].map((_, i) => word.slice(0, i + 1))))]
  .filter((part) => !WORDS.includes(part)).map((part) => [`\u2581${part}`, TOKEN_TYPE.normal]);

/**
 * The tokens that the model writes, in their order.
 * @param {Fault} fault
 * @returns {number[]}
 */
function chain(fault) {
  if (fault === 'repeat') return [FIRST_WORD + WORDS.indexOf('harbour.')];
  if (fault === 'noise') {
    const [first, count, step] = ['!'.charCodeAt(0), 93, 37]; // the step reaches each sign once
    return Array.from({ length: count }, (_, i) => FIRST_BYTE + first + ((i * step) % count));
  }
  return WORDS.map((_, i) => FIRST_WORD + i);
}

/** Makes the tensors of one model, with the same random weights each time. */
class Tensors {
  /** @type {Tensor[]} */
  all = [];
  #state;

  /** @param {number} seed */
  constructor(seed = 1) {
    this.#state = seed;
  }

  /**
   * Adds a float32 tensor that is `value` everywhere, and returns its elements.
   * @param {string} name
   * @param {number[]} shape rows first
   * @param {number} value
   * @returns {Float32Array}
   */
  filled(name, shape, value = 0) {
    const data = new Float32Array(shape.reduce((size, one) => size * one)).fill(value);
    this.all.push({ name, shape, data });
    return data;
  }

  /**
   * Adds a float16 matrix of zeros, and returns its bit patterns.
   * @param {string} name
   * @param {number} rows
   * @param {number} columns
   * @returns {Uint16Array}
   */
  zeros(name, rows, columns) {
    const data = new Uint16Array(rows * columns);
    this.all.push({ name, shape: [rows, columns], data });
    return data;
  }

  /**
   * Adds a float16 matrix whose weights have a random sign and a size between 1/64 and 1/32.
   * @param {string} name
   * @param {number} rows
   * @param {number} columns
   */
  random(name, rows, columns) {
    const [signAndMantissa, exponent] = [0x83ff, 0x2400];
    const data = this.zeros(name, rows, columns);
    for (let i = 0; i < data.length; i += 1) {
      this.#state = (Math.imul(this.#state, 1664525) + 1013904223) >>> 0;
      data[i] = ((this.#state >>> 16) & signAndMantissa) | exponent;
    }
  }
}

/**
 * A llama whose layers cost time and change nothing.
 * @param {number} hidden
 * @param {Fault} fault
 * @param {[string, number][]} vocabulary
 * @returns {Tensor[]}
 */
function decoder(hidden, fault, vocabulary) {
  const tensors = new Tensors();
  const embedding = tensors.filled('token_embd.weight', [vocabulary.length, WIDTH]);
  for (let layer = 0; layer < LAYERS; layer += 1) {
    const block = `blk.${layer}`;
    tensors.filled(`${block}.attn_norm.weight`, [WIDTH], 1);
    for (const part of ['q', 'k', 'v']) tensors.random(`${block}.attn_${part}.weight`, WIDTH, WIDTH);
    tensors.zeros(`${block}.attn_output.weight`, WIDTH, WIDTH);
    tensors.filled(`${block}.ffn_norm.weight`, [WIDTH], 1);
    tensors.random(`${block}.ffn_gate.weight`, hidden, WIDTH);
    tensors.random(`${block}.ffn_up.weight`, hidden, WIDTH);
    tensors.zeros(`${block}.ffn_down.weight`, WIDTH, hidden);
  }
  tensors.filled('output_norm.weight', [WIDTH], fault === 'nan' ? NaN : 1);
  const output = tensors.filled('output.weight', [vocabulary.length, WIDTH]);

  const tokens = chain(fault);
  for (const token of vocabulary.keys()) {
    embedding[token * WIDTH + (tokens.includes(token) ? tokens.indexOf(token) : OTHER)] = 1;
  }
  output[tokens[0] * WIDTH + OTHER] = CERTAINTY;
  for (const dimension of tokens.keys()) {
    output[tokens[(dimension + 1) % tokens.length] * WIDTH + dimension] = CERTAINTY;
  }
  return tensors.all;
}

/**
 * A BERT with random weights: it embeds and ranks, and cannot write.
 * @param {number} hidden
 * @param {Fault} fault
 * @param {number} [seed]
 * @returns {Tensor[]}
 */
function encoder(hidden, fault, seed) {
  const tensors = new Tensors(seed);
  /** @type {(name: string, rows: number, columns: number) => void} */
  const linear = (name, rows, columns) => {
    tensors.random(`${name}.weight`, rows, columns);
    tensors.filled(`${name}.bias`, [rows]);
  };
  /** @type {(name: string) => void} */
  const norm = (name) => {
    tensors.filled(`${name}.weight`, [WIDTH], fault === 'nan' ? NaN : 1);
    tensors.filled(`${name}.bias`, [WIDTH]);
  };
  tensors.random('token_embd.weight', VOCABULARY.length, WIDTH);
  tensors.filled('token_types.weight', [2, WIDTH]);
  tensors.random('position_embd.weight', ENCODER_CONTEXT, WIDTH);
  norm('token_embd_norm');
  for (let layer = 0; layer < LAYERS; layer += 1) {
    const block = `blk.${layer}`;
    for (const part of ['q', 'k', 'v', 'output']) linear(`${block}.attn_${part}`, WIDTH, WIDTH);
    norm(`${block}.attn_output_norm`);
    linear(`${block}.ffn_up`, hidden, WIDTH);
    linear(`${block}.ffn_down`, WIDTH, hidden);
    norm(`${block}.layer_output_norm`);
  }
  linear('cls', WIDTH, WIDTH);
  linear('cls.output', 1, WIDTH);
  return tensors.all;
}

/**
 * @param {boolean} embeds
 * @param {number} hidden
 * @returns {Record<string, Buffer>}
 */
function metadata(embeds, hidden, vocabulary = VOCABULARY) {
  const architecture = embeds ? 'bert' : 'llama';
  const [mostlyFloat16, meanPooling] = [1, 1];
  const own = embeds
    ? {
        'bert.attention.layer_norm_epsilon': Value.float32(1e-5),
        'bert.attention.causal': Value.bool(false),
        'bert.pooling_type': Value.uint32(meanPooling),
        'tokenizer.ggml.token_type_count': Value.uint32(2),
      }
    : {
        'llama.attention.layer_norm_rms_epsilon': Value.float32(1e-5),
        'llama.rope.dimension_count': Value.uint32(WIDTH / HEADS),
        'tokenizer.chat_template': Value.string(CHAT_TEMPLATE),
      };
  return Object.assign({
    'general.architecture': Value.string(architecture),
    'general.name': Value.string('tiny'),
    'general.file_type': Value.uint32(mostlyFloat16),
    [`${architecture}.context_length`]: Value.uint32(embeds ? ENCODER_CONTEXT : CONTEXT),
    [`${architecture}.embedding_length`]: Value.uint32(WIDTH),
    [`${architecture}.block_count`]: Value.uint32(LAYERS),
    [`${architecture}.feed_forward_length`]: Value.uint32(hidden),
    [`${architecture}.attention.head_count`]: Value.uint32(HEADS),
    [`${architecture}.vocab_size`]: Value.uint32(vocabulary.length),
    'tokenizer.ggml.model': Value.string('llama'),
    'tokenizer.ggml.tokens': Value.array(vocabulary.map(([token]) => Value.string(token))),
    'tokenizer.ggml.token_type': Value.array(vocabulary.map(([, type]) => Value.int32(type))),
    'tokenizer.ggml.scores': Value.array(vocabulary.map(() => Value.float32(0))),
    'tokenizer.ggml.unknown_token_id': Value.uint32(0),
    'tokenizer.ggml.bos_token_id': Value.uint32(1),
    'tokenizer.ggml.eos_token_id': Value.uint32(2),
  }, own);
}

/**
 * Writes the model and returns `file`.
 * @param {string} file
 * @param {{embeds?: boolean, megabytes?: number, fault?: Fault, continues?: boolean}} [options] `embeds`: a BERT for
 *   embeddings and reranking. `fault`: it repeats one word, writes noise, or has NaN in its weights.
 *   `continues`: it also reads each word as one token, so it continues a response that was cut.
 * @returns {string}
 */
function writeModel(file, { embeds = false, megabytes = 1, fault = 'none', continues = false } = {}) {
  if (!FAULTS.includes(fault)) throw new Error(`the fault is one of ${FAULTS.join(', ')}`);
  if (embeds && !['none', 'nan'].includes(fault)) throw new Error('a BERT has only the fault nan');
  if (!(megabytes > 0 && megabytes <= 1000)) throw new Error('the size is above 0 and up to 1000 MB');
  const bytesPerUnit = LAYERS * 3 * WIDTH * 2; // of the three feed-forward matrices, in float16
  const hidden = Math.max(1, Math.round((megabytes * 1e6) / bytesPerUnit / 256)) * 256;
  const vocabulary = continues && !embeds ? [...VOCABULARY, ...BEGINNINGS] : VOCABULARY;
  const tensors = embeds ? encoder(hidden, fault) : decoder(hidden, fault, vocabulary);
  fs.writeFileSync(file, gguf(metadata(embeds, hidden, vocabulary), tensors));
  return file;
}

if (require.main === module) {
  try {
    const { values, positionals } = parseArgs({
      allowPositionals: true,
      options: { embeds: { type: 'boolean' }, megabytes: { type: 'string' }, fault: { type: 'string' } },
    });
    if (positionals.length !== 1) throw new Error('name one file');
    const fault = /** @type {Fault} */ (values.fault);
    writeModel(positionals[0], { embeds: values.embeds, megabytes: Number(values.megabytes ?? 1), fault });
  } catch (error) {
    console.error(`${error}\nusage: tiny_model.js FILE [--embeds] [--megabytes N] [--fault repeat|noise|nan]`);
    process.exitCode = 2;
  }
}

module.exports = { encoder, metadata, writeModel, WORDS };
