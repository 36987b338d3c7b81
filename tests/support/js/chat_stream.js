// ChatStream: one streamed chat, read as it arrives.
'use strict';

const http = require('node:http');

/** The text of the whole events in a stream's body. @param {string} body @returns {string} */
const textOf = (body) => [...body.matchAll(/^data: (\{.*\})\n/gm)]
  .map((match) => JSON.parse(match[1]).choices?.[0]?.delta?.content ?? '').join('');

class ChatStream {
  /**
   * @param {import('./wait.js').Bus} bus is told of each change
   * @param {number} port
   * @param {object} keys of the request, beside `stream`
   * @param {http.OutgoingHttpHeaders} [headers]
   */
  constructor(bus, port, keys, headers = {}) {
    this.body = '';
    /** @type {http.IncomingHttpHeaders} */
    this.headers = {};
    this.ended = false;
    this.longestPauseMs = 0;
    const end = () => {
      this.ended = true;
      bus.changed();
    };
    const where = { host: '127.0.0.1', port, method: 'POST', path: '/v1/chat/completions', agent: false };
    const request = http.request({ ...where, headers: { 'content-type': 'application/json', ...headers } });
    request.on('error', end).on('response', (response) => {
      this.headers = response.headers;
      let last = 0;
      response.setEncoding('utf8').on('error', end).on('end', end).on('data', (part) => {
        const now = performance.now();
        if (last > 0) this.longestPauseMs = Math.max(this.longestPauseMs, now - last);
        last = now;
        this.body += part;
        bus.changed();
      });
    });
    request.end(JSON.stringify({ stream: true, ...keys }));
  }

  get text() {
    return textOf(this.body);
  }

  /** It has come to its final event. */
  get whole() {
    return this.body.endsWith('data: [DONE]\n\n');
  }
}

module.exports = { ChatStream, textOf };
