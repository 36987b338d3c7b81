// Records the captures of an engine from PyPI. A start takes minutes, so one server goes through
// all states.
// Usage: node record.js triton|sglang|newest_vllm
'use strict';

const fs = require('node:fs');
const path = require('node:path');
const { Scene, freePort } = require('../../support/js/scene.js');
const { Capture } = require('../capture.js');
const { MODEL_FOLDER, engineNamed } = require('./server.js');

/**
 * @typedef {object} Run
 * @property {Partial<import('../servers.js').Options> & {config?: string}} [options] of the server
 * @property {Record<string, {comment: string, record: (server: any, capture: Capture) => Promise<void>}>} states
 *   in their order. The server is ready before each but `loading`
 */

/** A capture of a program that is not in build/engines/bin. */
class PypiCapture extends Capture {
  text = '';

  /** @type {Capture['add']} */
  add([target, body], response) {
    const stream = body && 'stream' in body && body.stream ? ' stream' : '';
    const end = response.body === '' || response.body.endsWith('\n') ? '' : '\n';
    this.text += `>>> ${body ? 'POST' : 'GET'} ${target}${stream}\n${response.status}\n${response.body}${end}`;
  }

  write() {
    const { engine, version, folder } = this.source;
    const file = path.join(__dirname, '../../probes/engines', engine, `${this.state}.http`);
    const head = `# Recorded from ${version} on a CPU by tests/engines/pypi/record.js. ${this.comment}\n`;
    fs.mkdirSync(path.dirname(file), { recursive: true });
    fs.writeFileSync(file, head + this.text.replaceAll(path.dirname(MODEL_FOLDER), '/srv').replaceAll(folder, '/srv'));
    console.log(`${engine}/${this.state}.http: ${version}`);
  }
}

async function main() {
  const { Server, RUN, CAPTURES } = engineNamed(process.argv[2]);
  await Scene.play(async (/** @type {Scene} */ scene) => {
    const server = new Server(scene, { name: 'a', port: await freePort(), otherPort: await freePort(), ...RUN.options });
    server.spawn();
    for (const [name, { comment, record }] of Object.entries(RUN.states)) {
      if (name !== 'loading') await server.untilHealth(200);
      const source = { engine: CAPTURES, version: await server.version(), folder: scene.folder };
      const capture = new PypiCapture(source, name, comment);
      await record(server, capture);
      capture.write();
    }
  });
}

main().catch((error) => {
  console.error(error.stack);
  process.exitCode = 1;
});
