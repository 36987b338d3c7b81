// Triton as a process, with its Python backend and the model in model/.
'use strict';

const fs = require('node:fs');
const path = require('node:path');
const { MODEL } = require('../servers.js');
const { PypiServer } = require('../pypi/server.js');

class Server extends PypiServer {
  engine = 'triton';
  profile = 'triton';
  healthPath = '/v2/health/ready';
  workerName = /triton_python_backend_stub/;

  /**
   * @param {import('../servers.js').Place} place
   * @param {import('../servers.js').Options & {otherPort: number, config?: string}} options
   *   `config` is added to the model's configuration
   */
  constructor(place, options) {
    super(place, options);
    this.metricsPort = options.otherPort;
    const model = path.join(this.home, 'models', MODEL);
    fs.cpSync(path.join(__dirname, 'model'), model, { recursive: true });
    fs.appendFileSync(path.join(model, 'config.pbtxt'), options.config ?? '');
  }

  command() {
    const packages = `${this.venv}/lib/python3.11/site-packages`;
    const triton = `${packages}/pytriton/tritonserver`;
    return [...this.environment(), `MODEL_FOLDER=${this.model}`, `LD_LIBRARY_PATH=${packages}/nvidia_pytriton.libs`,
      `${triton}/bin/tritonserver`, '--backend-directory', `${triton}/backends`,
      '--model-repository', path.join(this.home, 'models'), '--disable-auto-complete-config', '--allow-grpc=false',
      '--http-address', '127.0.0.1', '--http-port', String(this.port), '--metrics-port', String(this.metricsPort)];
  }

  /** @returns {Promise<string>} */
  async version() {
    return `Triton ${JSON.parse((await this.ask('/v2')).body).version}`;
  }

  probes() {
    return [{ name: 'progress', port: this.metricsPort }];
  }
}

module.exports = { Server };
