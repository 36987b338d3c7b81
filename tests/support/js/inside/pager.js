// A receiver of pages as a service: each message is a line of the file.
// Usage: node pager.js PORT FILE [ADDRESS]
'use strict';

const fs = require('node:fs');
const http = require('node:http');

const [port, file, address = '127.0.0.1'] = process.argv.slice(2);

http
  .createServer((request, response) => {
    let body = '';
    request.on('data', (part) => (body += part));
    request.on('end', () => {
      fs.appendFileSync(file, `${body}\n`);
      response.end();
    });
  })
  .listen(Number(port), address);
