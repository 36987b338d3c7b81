// A model server that can fall ill: after SIGUSR2 its health path and its completions return 500.
// Users' requests (`/`) still succeed, so users lose one only if Fettle leaves a stopped server in
// traffic. Usage: node server.js HOST PORT
'use strict';

const http = require('node:http');

const TEXT = 'The capital of France is Paris.';
const USAGE = { prompt_tokens: 5, completion_tokens: 7, total_tokens: 12 };
const CHOICE = { index: 0, text: TEXT, delta: { content: TEXT }, finish_reason: 'stop' };

let ill = false;
process.on('SIGUSR2', () => (ill = true));

const [host, port] = process.argv.slice(2);
http.createServer((request, response) => {
  request.resume().on('end', () => {
    if (ill && request.url !== '/') return response.writeHead(500).end();
    if (request.url === '/v1/models') return response.end(JSON.stringify({ data: [{ id: 'tiny' }] }));
    if (request.method !== 'POST') return response.end('fine\n');
    response.writeHead(200, { 'content-type': 'text/event-stream' });
    const chunk = JSON.stringify({ model: 'tiny', choices: [CHOICE], usage: USAGE });
    return response.end(`data: ${chunk}\n\ndata: [DONE]\n\n`);
  });
}).listen(Number(port), host);
