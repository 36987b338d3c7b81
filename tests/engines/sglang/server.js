// SGLang as a process, on a CPU. plugin/ takes the place of its compiled kernels.
'use strict';

const fs = require('node:fs');
const { MODEL } = require('../servers.js');
const { PypiServer } = require('../pypi/server.js');

class Server extends PypiServer {
  engine = 'sglang';
  profile = 'sglang';
  healthPath = '/health';
  workerName = /^sglang::scheduler/;

  command() {
    return [...this.environment(), 'SGLANG_USE_CPU_ENGINE=1', 'SGLANG_HOST_IP=127.0.0.1',
      'python', '-m', 'sglang.launch_server', '--model-path', String(this.model), '--served-model-name', MODEL,
      '--host', '127.0.0.1', '--port', String(this.port), '--device', 'cpu', '--dtype', 'float32',
      '--attention-backend', 'torch_native', '--sampling-backend', 'pytorch', '--grammar-backend', 'none',
      '--max-total-tokens', '4096', '--context-length', '2048', '--weight-version', 'step-400',
      '--enable-metrics', ...this.flags];
  }

  /** @returns {Promise<string>} from the package, because a server that loads does not tell it */
  async version() {
    const packages = fs.readdirSync(`${this.venv}/lib/python3.11/site-packages`).join('\n');
    return `SGLang ${/^sglang-(.*)\.dist-info$/m.exec(packages)?.[1]}`;
  }
}

module.exports = { Server };
