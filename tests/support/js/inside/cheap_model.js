// Preloaded into the model server of a container, it replaces the classifier by a hash of the prompt. With
// the real one, a dozen replicas on two cores would fail requests for lack of CPU.
// Usage: node --require ./cheap_model.js /engine/model_server.js …
'use strict';

const { createHash } = require('node:crypto');
const { ModelOperations } = require('/engine/node_modules/@vscode/vscode-languagedetection');

const LANGUAGES = 'c cpp cs java go js ts py rb rs php sh sql lua swift scala'.split(' ');

ModelOperations.prototype.runModel = async (text) => {
  const hash = createHash('sha256').update(text).digest();
  return LANGUAGES.map((languageId, i) => ({ languageId, confidence: hash[i] / 255 }))
    .sort((a, b) => b.confidence - a.confidence);
};
