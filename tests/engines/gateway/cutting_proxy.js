// A proxy that is a node's address. It passes everything to a real engine, and cuts the streams that it is told to.
'use strict';

const { once } = require('node:events');
const http = require('node:http');
const { pipeline } = require('node:stream/promises');
const { textOf } = require('./sdks.js');

/**
 * @typedef {object} Cut where and how one answer is cut. It is made once, at whichever node the answer runs
 * @property {number} tokens so many events with text pass. The finish reason never does
 * @property {'between events' | 'in an event' | 'in a character'} place the last only if the next event has a wide one
 * @property {(proxy: CuttingProxy) => Promise<void>} [fault] runs at the cut, before the connection closes
 * @property {boolean} [passesError] the engine's error event after the fault passes, and what follows it
 * @property {{before: string, place?: Cut['place']}} [made] `before`: the text of the whole events that passed
 * @property {any[]} requests the bodies of all attempts
 */

const HEADER = 'x-answer';

/** @type {(stream: AsyncIterable<Buffer>) => AsyncGenerator<{bytes: Buffer, data: any}>} */
async function* eventsOf(stream) {
  let pending = Buffer.alloc(0);
  for await (const chunk of stream) {
    pending = Buffer.concat([pending, chunk]);
    for (let end; (end = pending.indexOf('\n\n')) >= 0; pending = pending.subarray(end + 2)) {
      const bytes = pending.subarray(0, end + 2);
      const [, json = '{}'] = /^data: (\{[^]*)/.exec(bytes.toString()) ?? [];
      yield { bytes, data: JSON.parse(json) };
    }
  }
}

/** @type {(event: Buffer, place: Cut['place']) => {bytes: Buffer, place: Cut['place']}} What still passes of it. */
function beginningOf(event, place) {
  if (place === 'between events') return { bytes: Buffer.alloc(0), place };
  const wide = event.findIndex((byte) => byte > 0x7f);
  if (place === 'in a character' && wide >= 0) return { bytes: event.subarray(0, wide + 1), place };
  return { bytes: event.subarray(0, event.length >> 1), place: 'in an event' };
}

class CuttingProxy {
  /**
   * @param {number} port
   * @param {import('./engines.js').Server} engine
   * @param {Map<string, Cut>} cuts by the request's header `x-answer`
   */
  constructor(port, engine, cuts) {
    this.port = port;
    this.engine = engine;
    this.cuts = cuts;
    this.server = http.createServer((request, response) =>
      this.relay(request, response).catch(() => response.destroy()));
    this.server.keepAliveTimeout = 0;
  }

  /** Starts the engine, and then listens. */
  async start() {
    await this.engine.start();
    await once(this.server.listen(this.port, '127.0.0.1'), 'listening');
  }

  /** Refuses and closes connections, as the dead engine's own port does. */
  close() {
    this.server.close();
    this.server.closeAllConnections();
  }

  /** SIGKILL of the engine with all its processes. */
  async kill() {
    this.server.close();
    await this.engine.kill();
    this.close();
  }

  /** SIGKILL of vLLM's EngineCore alone. The server then exits by itself. */
  async killEngineCore() {
    this.engine.supervisor.asked = true;
    process.kill(this.engine.engineCore(), 'SIGKILL');
  }

  /**
   * @param {http.IncomingMessage} request
   * @param {http.ServerResponse} response
   */
  async relay(request, response) {
    const chunks = [];
    for await (const chunk of request) chunks.push(chunk);
    const body = Buffer.concat(chunks);
    const cut = this.cuts.get(String(request.headers[HEADER]));
    cut?.requests.push(JSON.parse(body.toString()));
    const { method, url: path, headers } = request;
    const asked = http.request({ host: '127.0.0.1', port: this.engine.port, method, path, headers, agent: false });
    asked.on('error', () => {}); // once() and the response's stream report it
    response.once('close', () => asked.destroy());
    const [answer] = await once(asked.end(body), 'response');
    const { connection: _, 'keep-alive': __, ...endToEnd } = answer.headers;
    response.writeHead(answer.statusCode, endToEnd).flushHeaders();
    if (cut && !cut.made && answer.statusCode === 200) await this.relayAndCut(answer, response, cut);
    else await pipeline(answer, response);
  }

  /**
   * @param {http.IncomingMessage} answer
   * @param {http.ServerResponse} response
   * @param {Cut} cut
   */
  async relayAndCut(answer, response, cut) {
    const send = (/** @type {Buffer} */ bytes) => new Promise((resolve) => response.write(bytes, resolve));
    const texts = [];
    let drops = false;
    for await (const { bytes, data } of eventsOf(answer)) {
      if (!cut.made && (texts.length === cut.tokens || data.choices?.[0]?.finish_reason)) {
        const beginning = beginningOf(bytes, cut.place);
        cut.made = { before: texts.join(''), place: beginning.place };
        await send(beginning.bytes);
        await cut.fault?.(this);
        drops = true;
        if (!cut.passesError) break;
      }
      if (data.error) drops = false;
      if (drops) continue;
      if (textOf(data)) texts.push(textOf(data));
      await send(bytes);
    }
    if (drops) response.destroy();
    else response.end();
  }
}

module.exports = { CuttingProxy, HEADER };
