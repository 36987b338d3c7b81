// Encodes a GGUF file, version 3: the format in which llama.cpp and Ollama read a model.
'use strict';

/**
 * @typedef {object} Tensor
 * @property {string} name
 * @property {number[]} shape rows first
 * @property {Float32Array | Uint16Array} data a Uint16Array holds the bits of float16
 */

const VERSION = 3;
const ALIGNMENT = 32;
const TYPE_BYTES = 4;

/** @type {(number: number) => Buffer} */
const u32 = (number) => Buffer.from(Uint32Array.of(number).buffer);
/** @type {(number: number) => Buffer} */
const u64 = (number) => Buffer.from(BigUint64Array.of(BigInt(number)).buffer);
/** @type {(text: string) => Buffer} */
const sized = (text) => Buffer.concat([u64(Buffer.byteLength(text)), Buffer.from(text)]);
/** @type {(type: number, ...parts: Buffer[]) => Buffer} */
const typed = (type, ...parts) => Buffer.concat([u32(type), ...parts]);
/** @type {(bytes: Buffer) => Buffer} */
const padded = (bytes) => Buffer.concat([bytes], Math.ceil(bytes.length / ALIGNMENT) * ALIGNMENT);

/** Values of the metadata, each encoded with its type. */
const Value = {
  /** @type {(number: number) => Buffer} */
  uint32: (number) => typed(4, u32(number)),
  /** @type {(number: number) => Buffer} */
  int32: (number) => typed(5, u32(number)),
  /** @type {(number: number) => Buffer} */
  float32: (number) => typed(6, Buffer.from(Float32Array.of(number).buffer)),
  /** @type {(truth: boolean) => Buffer} */
  bool: (truth) => typed(7, Buffer.of(Number(truth))),
  /** @type {(text: string) => Buffer} */
  string: (text) => typed(8, sized(text)),
  /** @type {(values: Buffer[]) => Buffer} One or more values of the same type. */
  array: (values) =>
    typed(9, values[0].subarray(0, TYPE_BYTES), u64(values.length),
      ...values.map((value) => value.subarray(TYPE_BYTES))),
};

/**
 * @param {Record<string, Buffer>} metadata made by `Value`
 * @param {Tensor[]} tensors
 * @returns {Buffer}
 */
function gguf(metadata, tensors) {
  const entries = Object.entries(metadata);
  const head = [Buffer.from('GGUF'), u32(VERSION), u64(tensors.length), u64(entries.length)];
  for (const [key, value] of entries) head.push(sized(key), value);
  const bodies = [];
  let offset = 0;
  for (const { name, shape, data } of tensors) {
    const type = data instanceof Float32Array ? 0 : 1;
    head.push(sized(name), u32(shape.length), ...[...shape].reverse().map(u64), u32(type), u64(offset));
    const body = padded(Buffer.from(data.buffer));
    bodies.push(body);
    offset += body.length;
  }
  return Buffer.concat([padded(Buffer.concat(head)), ...bodies]);
}

module.exports = { gguf, Value };
