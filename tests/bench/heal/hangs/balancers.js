// Each load balancer as a unit of a case's host, configured by the examples in etc/.
'use strict';

const fs = require('node:fs');
const path = require('node:path');
const { examples, withAllow } = require('../../../balancers/examples.js');
const { programOf, unavailable } = require('../../../balancers/programs.js');
const { MODEL } = require('../../../support/js/api.js');
const { FRONT, NODES, SITE } = require('../../../support/js/heal_host.js');
const { NGINX } = require('../../../support/js/nginx.js');
const { ROOT } = require('../../../support/js/scene.js');
const { haproxyConfig } = require('../../beside/configs.js');
const { SOCKET, TRAFFIC } = require('../../lib/served_host.js');

/**
 * @typedef {object} Balancer
 * @property {number} port for users
 * @property {string} traffic the service's key, as lines of the spec
 * @property {string[]} allow entries of the host's allow list
 * @property {Record<string, string | Buffer>} files
 * @property {string} [model] the name that users ask for, if it is not the engine's
 * @property {string} [unit] the lines of its [Service]
 * @property {string} [ready] a path that passes once it serves
 */

const LITELLM_OFFLINE = ['MODEL_COST_MAP', 'ANTHROPIC_BETA_HEADERS', 'BLOG_POSTS', 'POLICY_TEMPLATES']
  .map((name) => `LITELLM_LOCAL_${name}=True`).concat('HF_HUB_OFFLINE=1', 'LITELLM_MODE=PRODUCTION');

/** Reads the example `name` without the servers that the case lacks. */
function exampleOf(name, nodes, replacements) {
  const addresses = NODES.map(({ port }) => ({ address: `127.0.0.1:${port}` }));
  const read = examples(name, '', addresses, replacements);
  const file = (wanted) => addresses.slice(nodes.length).reduce(
    (text, { address }) => text.replace(new RegExp(`^( *- model_name: .*\n)?.*${address}.*\n`, 'm'), ''),
    read(wanted));
  const { spec, allow } = withAllow(file('chat.yaml'));
  return { file, common: { port: FRONT, traffic: /^ {4}traffic:\n.*/ms.exec(spec)[0], allow: [allow.slice(1, -1)] } };
}

const haproxy = (nodes) => ({
  port: FRONT,
  traffic: TRAFFIC,
  allow: [`haproxy: [${SOCKET}]`],
  files: {
    [`${SITE}/haproxy.cfg`]: haproxyConfig('both', {
      socket: SOCKET, port: FRONT, servers: nodes, log: '/run/chat/log.sock', chroot: '/var/lib/chat', asRoot: true,
    }),
  },
  unit: `ExecStart=/usr/sbin/haproxy -db -f ${SITE}/haproxy.cfg\nRuntimeDirectory=chat\nStateDirectory=chat\n`,
  ready: '/health',
});

function nginx(nodes) {
  const { file, common } = exampleOf('nginx', nodes, { 'listen 8080': `listen 127.0.0.1:${FRONT}` });
  return {
    ...common,
    files: {
      '/usr/sbin/nginx': fs.readFileSync(NGINX),
      '/etc/nginx/nginx.conf': `user www-data;
pid /run/nginx.pid;
error_log /var/log/nginx/error.log;
events { worker_connections 768; }
http { include /etc/nginx/conf.d/*.conf; }
`,
      '/etc/nginx/conf.d/chat.conf': file('site.conf'),
      '/etc/nginx/fettle/chat.conf': file('upstream.conf'),
    },
    unit: `Type=forking
PIDFile=/run/nginx.pid
StateDirectory=nginx
LogsDirectory=nginx
ExecStart=/usr/sbin/nginx -g 'daemon on; master_process on;'
`,
    ready: '/health',
  };
}

function traefik(nodes) {
  const { file, common } = exampleOf('traefik', nodes, { '":8080"': `127.0.0.1:${FRONT}` });
  return {
    ...common,
    files: { '/etc/traefik/traefik.yaml': file('traefik.yaml'), '/etc/traefik/dynamic/chat.yaml': file('dynamic.yaml') },
    unit: `ExecStart=${programOf('traefik')} --configFile=/etc/traefik/traefik.yaml\nLogsDirectory=traefik\n`,
    ready: '/health',
  };
}

function litellm(nodes) {
  const { file, common } = exampleOf('litellm', nodes,
    { '127.0.0.1:4000': `127.0.0.1:${FRONT}`, 'requests_user: litellm': 'requests_user: root', 'my-model': MODEL });
  return {
    ...common,
    model: 'chat',
    files: {
      '/etc/litellm/config.yaml': file('config.yaml'),
      '/etc/litellm/fettle_litellm.py': fs.readFileSync(path.join(ROOT, 'etc/litellm/fettle_litellm.py')),
    },
    unit: `Environment=HOME=/var/lib/litellm ${LITELLM_OFFLINE.join(' ')}
StateDirectory=litellm
ExecStart=${programOf('litellm')} --config /etc/litellm/config.yaml --host 127.0.0.1 --port ${FRONT} --telemetry False
`,
    ready: '/health/liveliness',
  };
}

const none = ([node]) => ({ port: node.port, traffic: '', allow: [], files: {} });

/** @type {Record<string, (nodes: {name: string, port: number}[]) => Balancer>} */
const BALANCERS = { haproxy, nginx, traefik, litellm, none };

/** Why the load balancer cannot run here; false if it can. */
function missingBalancer(name) {
  if (name === 'none') return false;
  if (name === 'traefik' || name === 'litellm') return unavailable(name);
  return !fs.existsSync(name === 'nginx' ? NGINX : '/usr/sbin/haproxy') && `needs ${name}: run ./dev deps`;
}

module.exports = { BALANCERS, missingBalancer };
