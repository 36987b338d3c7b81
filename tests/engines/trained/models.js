// The trained models that models.sh has downloaded, and copies of them to damage.
'use strict';

const fs = require('node:fs');
const path = require('node:path');
const { runToEnd } = require('../../support/js/processes.js');

/** @typedef {'chat' | 'embeddings' | 'rerank'} Kind */

const ENGINES = process.env.FETTLE_ENGINES_DIR || path.join(__dirname, '../../../build/engines');
const FOLDER = path.join(ENGINES, 'trained');
const DAMAGE_MS = 300000;

/** @type {(kind: Kind) => string} The model as published, which vLLM reads. */
const publishedModel = (kind) => path.join(FOLDER, kind);
/** @type {(kind: Kind) => string} */
const original = (kind) => path.join(FOLDER, `${kind}.gguf`);

/**
 * Why the model cannot be used here; false if it can. Fits the option `skip` of a test.
 * @param {Kind} kind
 * @returns {string | false}
 */
function missingModel(kind) {
  return !fs.existsSync(original(kind)) && `needs the trained model for ${kind}: run tests/engines/trained/models.sh`;
}

/**
 * Copies the model in float16 and returns `file`.
 * @param {Kind} kind
 * @param {string} file
 * @returns {string}
 */
function copyModel(kind, file) {
  fs.copyFileSync(original(kind), file, fs.constants.COPYFILE_FICLONE);
  return file;
}

/**
 * Changes the weights in place, so a server that has mapped the file computes with them at once.
 * @param {Kind} kind
 * @param {string} file a copy of the model, also Ollama's
 * @param {number} noise a share of the weights' size; 0 repairs the copy, and NaN makes them NaN
 * @param {number} [seed]
 */
async function damageModel(kind, file, noise, seed = 1) {
  if (fs.statSync(file).size !== fs.statSync(original(kind)).size) throw new Error(`${file} has another layout`);
  const args = [path.join(__dirname, 'damage.py'), original(kind), file, String(noise), String(seed)];
  await runToEnd(path.join(FOLDER, 'tools/bin/python'), args, DAMAGE_MS);
}

module.exports = { copyModel, damageModel, missingModel, original, publishedModel };
