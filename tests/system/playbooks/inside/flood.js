// Asks a model server so much at once that it refuses further requests. Ends when all are over.
// Usage: node flood.js HOST:PORT COUNT
'use strict';

const [at, count] = process.argv.slice(2);
const ask = () =>
  fetch(`http://${at}/v1/completions`, { method: 'POST', body: '{"prompt": "int main"}' })
    .then((answer) => answer.text())
    .catch(() => {});

Promise.all(Array.from({ length: Number(count) }, ask)).then(() => process.exit(0));
