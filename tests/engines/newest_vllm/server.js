// The newest vLLM as a process. plugin/ lets its CUDA build compute on a CPU.
'use strict';

const { MODEL } = require('../servers.js');
const { PypiServer } = require('../pypi/server.js');

class Server extends PypiServer {
  engine = 'newest_vllm';
  profile = 'vllm';
  healthPath = '/health';
  workerName = /EngineCore/;

  command() {
    return [...this.environment(), 'VLLM_NO_USAGE_STATS=1', 'VLLM_HOST_IP=127.0.0.1', 'VLLM_SERVER_DEV_MODE=1',
      'vllm', 'serve', String(this.model), '--served-model-name', MODEL, '--host', '127.0.0.1',
      '--port', String(this.port), '--enforce-eager', '--dtype', 'float32', '--max-model-len', '2048',
      '--kv-cache-memory-bytes', '200000000', ...this.flags];
  }

  /** @returns {Promise<string>} */
  async version() {
    return `vLLM ${JSON.parse((await this.ask('/version')).body).version}`;
  }
}

module.exports = { Server };
