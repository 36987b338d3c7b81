// Starts the router smg. tests/bench/README.md gives the reason for each option.
'use strict';

const { programOf } = require('../../balancers/programs.js');
const { request } = require('../../support/js/http.js');
const { freePort } = require('../../support/js/scene.js');
const { until } = require('./until.js');

const OPTIONS = {
  backend: 'vllm',
  policy: 'least_load',
  'load-monitor-interval': 1,
  'max-concurrent-requests': 0,
  'health-check-interval-secs': 1,
  'health-failure-threshold': 2,
  'cb-failure-threshold': 3,
  'worker-startup-check-interval': 1,
  'log-level': 'warn',
};

/**
 * @param {import('../../support/js/scene.js').Scene} scene
 * @param {{port: number, servers: {port: number}[]}} places
 * @param {string[]} [wrapper] a command that executes the program
 * @param {Record<string, string | number>} [more] options
 */
async function startRouter(scene, { port, servers }, wrapper = [], more = {}) {
  const options = { ...OPTIONS, ...more, host: '127.0.0.1', port, 'prometheus-host': '127.0.0.1', 'prometheus-port': await freePort() };
  const { pid } = scene.processes.start('smg', 'env', [
    `HOME=${scene.folder}`, 'HF_HUB_OFFLINE=1', ...wrapper, programOf('smg'), 'launch', '--disable-tokenizer-autoload',
    ...Object.entries(options).flatMap(([name, value]) => [`--${name}`, String(value)]),
    '--worker-urls', ...servers.map((one) => `http://127.0.0.1:${one.port}`),
  ]);
  await until(scene.bus, 'smg has all servers', async () => {
    const { workers } = JSON.parse((await request({ port, path: '/workers' })).body);
    return workers.filter((/** @type {{is_healthy: boolean}} */ one) => one.is_healthy).length === servers.length;
  });
  return { pid };
}

module.exports = { startRouter };
