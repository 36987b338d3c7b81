// Compiles rules of the form "after this token, with these tokens in the context, write that one" into the
// weights of a Llama of one layer. Attention finds the tokens, and a feed-forward unit evaluates each rule.
'use strict';

const fs = require('node:fs');
const path = require('node:path');
const { gguf, Value } = require('../gguf.js');

/**
 * @typedef {object} Rule Of those that apply, the one with the most conditions wins.
 * @property {string} after the last token, or OTHER
 * @property {string} write
 * @property {string[]} [seen] tokens that the context must have
 * @property {string[]} [unseen] tokens that it must not have
 * @property {boolean} [fallback] it wins only where a grammar forbids the others
 */
/** @typedef {import('../gguf.js').Tensor & {published: string}} Tensor `published`: its name at Hugging Face */

/** Stands for each token that no rule names. */
const OTHER = '<unk>';
const START = '<|im_start|>';
const END = '<|im_end|>';
const BYTES = Array.from({ length: 256 }, (_, byte) => `<0x${byte.toString(16).toUpperCase().padStart(2, '0')}>`);
const BASIC = [OTHER, START, END, ...BYTES, '\u2581'];
const [WIDTH, HEADS, UNITS, CONTEXT] = [320, 20, 64, 131072];
const HEAD_WIDTH = WIDTH / HEADS;
const ROPE_BASE = 1e9; // leaves the last dimension of a head as it is, at every position
const EPSILON = 1e-6;
const CONSTANT = 10; // in one dimension of each token, so large that the others hardly change the norm
const LEAD = 30; // in logits, so that no temperature matters

/** @type {(rule: Rule) => string[]} */
const conditionsOf = ({ seen = [], unseen = [] }) => [...seen, ...unseen];

class RuleModel {
  /** @type {Tensor[]} */
  tensors = [];
  /** @type {string[]} what each dimension stands for */
  #dimensions = [];

  /**
   * @param {Rule[]} rules
   * @param {string} template for chat, in Jinja
   */
  constructor(rules, template) {
    this.template = template;
    this.tokens = [...new Set([...BASIC, ...rules.flatMap((rule) => [rule.after, rule.write, ...conditionsOf(rule)])])];
    const embed = this.#tensor('token_embd', 'model.embed_tokens', [this.tokens.length, WIDTH]);
    this.tokens.forEach((token, id) => {
      embed(id, this.#dimension(`is ${id < BASIC.length ? OTHER : token}`), 1);
      embed(id, this.#dimension('constant'), CONSTANT);
    });
    for (const [name, published] of [['output_norm', 'norm'], ['blk.0.attn_norm', 'layers.0.input_layernorm'],
      ['blk.0.ffn_norm', 'layers.0.post_attention_layernorm']]) {
      const data = new Float32Array(WIDTH).fill(CONSTANT / Math.sqrt(WIDTH)); // undoes the norm
      this.tensors.push({ name: `${name}.weight`, published: `model.${published}.weight`, shape: [WIDTH], data });
    }
    this.#attend([...new Set(rules.flatMap(conditionsOf))]);
    this.#decide(rules);
  }

  /** @returns {number} */
  #dimension(/** @type {string} */ meaning) {
    if (!this.#dimensions.includes(meaning)) this.#dimensions.push(meaning);
    return this.#dimensions.indexOf(meaning);
  }

  /**
   * @param {string} name
   * @param {string} published
   * @param {number[]} shape
   * @returns {(row: number, column: number, weight: number) => void} sets one weight of the new matrix
   */
  #tensor(name, published, [rows, columns]) {
    const data = new Float32Array(rows * columns);
    this.tensors.push({ name: `${name}.weight`, published: `${published}.weight`, shape: [rows, columns], data });
    return (row, column, weight) => {
      if (row >= rows || column >= columns) throw new Error(`the rules do not fit into ${name}: raise WIDTH, HEADS or UNITS`);
      data[row * columns + column] = weight;
    };
  }

  /** @param {string[]} sought a head looks for each */
  #attend(sought) {
    const [query, key, value, output] = ['q', 'k', 'v', 'output'].map((part) =>
      this.#tensor(`blk.0.attn_${part}`, `model.layers.0.self_attn.${part[0]}_proj`, [WIDTH, WIDTH]));
    sought.forEach((token, head) => {
      const last = (head + 1) * HEAD_WIDTH - 1;
      query(last, this.#dimension('constant'), Math.sqrt(HEAD_WIDTH) / CONSTANT);
      key(last, this.#dimension(`is ${token}`), LEAD);
      value(last, this.#dimension(`is ${token}`), 1);
      output(this.#dimension(`seen ${token}`), last, 1);
    });
  }

  /** @param {Rule[]} rules */
  #decide(rules) {
    const [gate, up, down] = ['gate', 'up', 'down'].map((part) =>
      this.#tensor(`blk.0.ffn_${part}`, `model.layers.0.mlp.${part}_proj`, part === 'down' ? [WIDTH, UNITS] : [UNITS, WIDTH]));
    const logit = this.#tensor('output', 'lm_head', [this.tokens.length, WIDTH]);
    let unit = 0;
    for (const rule of rules) {
      const { after, write, seen = [], unseen = [], fallback } = rule;
      const conditions = conditionsOf(rule).length;
      let applies = this.#dimension(`is ${after}`);
      if (conditions > 0) {
        gate(unit, applies, LEAD);
        for (const token of seen) gate(unit, this.#dimension(`seen ${token}`), LEAD);
        for (const token of unseen) gate(unit, this.#dimension(`seen ${token}`), -LEAD);
        gate(unit, this.#dimension('constant'), (-LEAD * (seen.length + 0.5)) / CONSTANT);
        up(unit, this.#dimension('constant'), 2 / LEAD / CONSTANT);
        applies = this.#dimension(`rule ${unit}`);
        down(applies, unit, 1);
        unit += 1;
      }
      logit(this.tokens.indexOf(write), applies, LEAD * (conditions + (fallback ? 1 : 3)));
    }
  }

  /** For llama.cpp and Ollama. @param {string} file */
  writeGguf(file) {
    const [normal, unknown, control, userDefined, byte] = [1, 2, 3, 4, 6];
    const types = [unknown, control, control, ...BYTES.map(() => byte), normal];
    fs.writeFileSync(file, gguf({
      'general.architecture': Value.string('llama'),
      'general.name': Value.string('tiny'),
      'llama.block_count': Value.uint32(1),
      'llama.context_length': Value.uint32(CONTEXT),
      'llama.embedding_length': Value.uint32(WIDTH),
      'llama.feed_forward_length': Value.uint32(UNITS),
      'llama.attention.head_count': Value.uint32(HEADS),
      'llama.attention.head_count_kv': Value.uint32(HEADS),
      'llama.attention.layer_norm_rms_epsilon': Value.float32(EPSILON),
      'llama.rope.freq_base': Value.float32(ROPE_BASE),
      'llama.rope.dimension_count': Value.uint32(HEAD_WIDTH),
      'llama.vocab_size': Value.uint32(this.tokens.length),
      'tokenizer.chat_template': Value.string(this.template),
      'tokenizer.ggml.model': Value.string('llama'),
      'tokenizer.ggml.tokens': Value.array(this.tokens.map(Value.string)),
      'tokenizer.ggml.token_type': Value.array(this.tokens.map((_, id) => Value.int32(types[id] ?? userDefined))),
      'tokenizer.ggml.scores': Value.array(this.tokens.map(() => Value.float32(0))),
      'tokenizer.ggml.unknown_token_id': Value.uint32(BASIC.indexOf(OTHER)),
      'tokenizer.ggml.bos_token_id': Value.uint32(BASIC.indexOf(START)),
      'tokenizer.ggml.eos_token_id': Value.uint32(BASIC.indexOf(END)),
      'tokenizer.ggml.add_bos_token': Value.bool(false),
      'tokenizer.ggml.add_space_prefix': Value.bool(false),
    }, this.tensors));
    return file;
  }

  /** For vLLM, in the layout of Hugging Face. @param {string} folder */
  writeFolder(folder) {
    const added = [START, END, ...this.tokens.slice(BASIC.length)].map((content) => ({ id: this.tokens.indexOf(content),
      content, special: BASIC.includes(content), single_word: false, lstrip: false, rstrip: false, normalized: false }));
    const files = {
      config: { architectures: ['LlamaForCausalLM'], model_type: 'llama', num_hidden_layers: 1, hidden_size: WIDTH,
        intermediate_size: UNITS, num_attention_heads: HEADS, max_position_embeddings: CONTEXT, rope_theta: ROPE_BASE,
        rms_norm_eps: EPSILON, vocab_size: this.tokens.length, eos_token_id: BASIC.indexOf(END), torch_dtype: 'float32' },
      tokenizer_config: { tokenizer_class: 'PreTrainedTokenizerFast', eos_token: END, chat_template: this.template },
      tokenizer: { version: '1.0', added_tokens: added, decoder: { type: 'Sequence', decoders: [{ type: 'ByteFallback' }, { type: 'Fuse' }] },
        model: { type: 'BPE', byte_fallback: true, merges: [], vocab: Object.fromEntries(this.tokens.map((token, id) => [token, id])) } },
    };
    fs.mkdirSync(folder, { recursive: true });
    for (const [name, content] of Object.entries(files)) fs.writeFileSync(path.join(folder, `${name}.json`), JSON.stringify(content));
    fs.writeFileSync(path.join(folder, 'model.safetensors'), safetensors(this.tensors));
    return folder;
  }
}

/** @type {(tensors: Tensor[]) => Buffer} */
function safetensors(tensors) {
  let end = 0;
  const index = JSON.stringify(Object.fromEntries(tensors.map(({ published, shape, data }) => {
    end += data.byteLength;
    return [published, { dtype: 'F32', shape, data_offsets: [end - data.byteLength, end] }];
  })));
  const head = Buffer.from(index.padEnd(Math.ceil(index.length / 8) * 8));
  const size = Buffer.from(BigUint64Array.of(BigInt(head.length)).buffer);
  return Buffer.concat([size, head, ...tensors.map(({ data }) => Buffer.from(data.buffer))]);
}

module.exports = { END, OTHER, RuleModel };
