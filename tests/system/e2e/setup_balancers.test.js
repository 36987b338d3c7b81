// `fettle setup` beside a real nginx, beside processes that only look like Traefik and LiteLLM, with
// no load balancer, and at a mock container runtime. The file runs again in namespaces of its own,
// with empty /etc, /run and /var/lib, so setup finds and writes nothing of this host.
'use strict';

const assert = require('node:assert');
const { spawnSync } = require('node:child_process');
const { createHash } = require('node:crypto');
const { once } = require('node:events');
const fs = require('node:fs');
const http = require('node:http');
const path = require('node:path');
const { test } = require('node:test');
const { eventually } = require('../../support/js/eventually.js');
const { NGINX } = require('../../support/js/nginx.js');
const { runToEnd } = require('../../support/js/processes.js');
const { BIN, Scene } = require('../../support/js/scene.js');
const { skipWithoutRoot } = require('../../support/js/systemd_host.js');

const OPTIONS = { timeout: 60000, skip: skipWithoutRoot(__filename) };
const ENTER = `ip link set lo up && mount -t tmpfs -o mode=755 none /run &&
  cp /etc/passwd /etc/group /etc/hosts /run && mount -t tmpfs -o mode=755 none /etc &&
  cp /run/passwd /run/group /run/hosts /etc &&
  mount -t tmpfs -o mode=755 none /var/lib && "$@"`;
if (!OPTIONS.skip && process.argv[2] !== 'inside') {
  const own = ['--net', '--mount', '--pid', '--mount-proc', '--kill-child', 'sh', '-c', ENTER, 'sh'];
  const command = ['--pdeathsig', 'KILL', 'unshare', ...own, process.execPath, ...process.execArgv, __filename, 'inside'];
  process.exit(spawnSync('setpriv', command, { stdio: 'inherit' }).status ?? 1);
}

const FETTLE = path.join(BIN, 'fettle');
const PORTS = [8101, 8102];
const NODES = PORTS.flatMap((port) => ['--node', `127.0.0.1:${port}`]);
const SPEC = '/etc/fettle/conf.d/services.yaml';
const MEMBER = '/etc/fettle/fettled.yaml';
const MAIN = '/etc/nginx/nginx.conf';
const NGINX_CONF = `daemon off;
pid /run/own.pid;
error_log /run/error.log;
events {}
http {
\t${['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map((name) => `${name}_temp_path /run/${name};`).join(' ')}
\taccess_log /run/access.log;
\tupstream chat {
\t\tserver 127.0.0.1:8101;
\t\tserver 127.0.0.1:8102 max_fails=3;
\t}
\tserver {
\t\tlisten 127.0.0.1:8100;
\t\tlocation / {
\t\t\tproxy_pass http://chat;
\t\t\tproxy_read_timeout 10m;
\t\t\tproxy_http_version 1.1;
\t\t}
\t}
}
`;

const read = (/** @type {string} */ file) => fs.readFileSync(file, 'utf8');

/**
 * @param {string} file
 * @param {string} text
 */
function put(file, text) {
  fs.mkdirSync(path.dirname(file), { recursive: true });
  fs.writeFileSync(file, text);
  return file;
}

/** @param {string[]} words */
const propose = async (...words) =>
  JSON.parse(await runToEnd(FETTLE, ['--output', 'json', 'setup', '--dry-run', ...words]));

/**
 * Setup writes its files, and then finds no systemd to start the daemon.
 * @param {string[]} words
 */
const accept = (...words) =>
  assert.rejects(runToEnd(FETTLE, ['setup', '--yes', ...words]), /exit 1\n.*systemd does not run/s);

/**
 * Runs `body` beside two engines.
 * @param {(scene: Scene) => Promise<void>} body
 */
const withEngines = (body) =>
  Scene.play(async (scene) => {
    for (const port of PORTS) {
      const models = { object: 'list', data: [{ id: 'tiny', owned_by: 'vllm' }], port };
      const server = http.createServer((_, response) => response.end(JSON.stringify(models)));
      await once(server.listen(port, '127.0.0.1'), 'listening');
      scene.atEnd(() => server.close().closeAllConnections());
    }
    for (const folder of ['/etc/fettle', '/etc/nginx', '/etc/haproxy', '/var/lib/fettle']) {
      fs.rmSync(folder, { recursive: true, force: true });
    }
    await body(scene);
  });

/**
 * The engines that answer four requests through this port.
 * @param {number} port
 */
async function reached(port) {
  const ports = new Set();
  for (let i = 0; i < 4; i++) {
    ports.add(JSON.parse(await runToEnd('curl', ['-sf', '--noproxy', '*', `127.0.0.1:${port}`])).port);
  }
  return [...ports].sort();
}

/**
 * Edits nginx's main file as the changes say, from the bottom up.
 * @param {{text: string, lines: string[]}[]} changes
 */
function follow(changes) {
  const lines = read(MAIN).split('\n');
  const lineOf = (/** @type {{text: string}} */ change) => Number(change.text.split(':')[1]);
  for (const change of [...changes].sort((a, b) => lineOf(b) - lineOf(a))) {
    assert.ok(change.text.startsWith(`${MAIN}:`), change.text);
    const last = Number(/ends in line (\d+)/.exec(change.text)?.[1]);
    if (last) lines.splice(lineOf(change) - 1, last - lineOf(change) + 1, ...change.lines);
    else lines.splice(lineOf(change), 0, ...change.lines);
  }
  put(MAIN, lines.join('\n'));
}

test('after the changes that setup names, Fettle steers nginx', OPTIONS, () =>
  withEngines(async (scene) => {
    const command = ['-c', put(MAIN, NGINX_CONF), '-e', '/run/error.log'];
    scene.processes.start('nginx', NGINX, command);
    await eventually(() => reached(8100), 10000);
    const { balancers } = await propose();
    assert.ok(!fs.existsSync('/etc/nginx/fettle'));
    await accept();
    assert.strictEqual(read(MAIN), NGINX_CONF);

    follow(balancers[0].changes);
    await runToEnd(NGINX, [...command, '-t']);
    await runToEnd(NGINX, [...command, '-s', 'reload']);
    const again = await propose();
    assert.deepStrictEqual(again.balancers[0].changes, []);
    assert.deepStrictEqual(again.files.map((/** @type {any} */ file) => file.change), ['keep', 'keep']);

    fs.mkdirSync('/run/fettle');
    scene.processes.start('fettled', path.join(BIN, 'fettled'), ['--config', MEMBER]);
    await eventually(() => runToEnd(FETTLE, ['isolate', 'chat-8101', '--force']), 20000);
    await eventually(async () => assert.deepStrictEqual(await reached(8100), [8102]), 10000);
    fs.truncateSync('/run/access.log');
    await reached(8100);
    assert.match(read('/run/access.log'), /curl/, 'the inherited log is still written');
  }),
);

/**
 * Starts nginx with this main file.
 * @param {Scene} scene
 * @param {string} text
 */
async function startNginx(scene, text) {
  scene.processes.start('nginx', NGINX, ['-c', put(MAIN, text), '-e', '/run/error.log']);
  await eventually(() => reached(8100), 10000);
}

test('with --edit, setup connects nginx itself, and a second run changes nothing', OPTIONS, () =>
  withEngines(async (scene) => {
    await startNginx(scene, NGINX_CONF);
    const { ino } = fs.statSync(MAIN);
    await accept('--edit');
    assert.strictEqual(read(MAIN), NGINX_CONF
      .replace(/upstream chat [^}]*\}/, 'include /etc/nginx/fettle/chat.conf;')
      .replace('\t\t\tproxy_pass', '\t\t\tinclude /etc/nginx/fettle/chat.logs;\n$&'));
    assert.strictEqual(fs.statSync(MAIN).ino, ino);
    assert.strictEqual(read(`/etc/fettle/originals${MAIN}.old-1`), NGINX_CONF);
    await eventually(async () => {
      await reached(8100);
      assert.match(read('/run/error.log'), /connect\(\) failed/, 'nginx sends its log to a socket that is not there yet');
    }, 10000);
    const { edits, files, balancers } = await propose('--edit');
    assert.deepStrictEqual([edits, balancers[0].changes], [[], []]);
    assert.deepStrictEqual(files.map((/** @type {any} */ file) => file.change), ['keep', 'keep']);
  }),
);

test('setup steers the largest upstream; doctor names another, and reaches nginx by HTTPS', OPTIONS, () =>
  withEngines(async (scene) => {
    await runToEnd('openssl', ['req', '-x509', '-config', '/dev/null', '-newkey', 'ed25519', '-nodes', '-subj', '/CN=other',
      '-keyout', '/run/tls.key', '-out', '/run/tls.pem']);
    await startNginx(scene, NGINX_CONF
      .replace('\tupstream chat', '\tupstream one { server 127.0.0.1:8101; }\n$&')
      .replace('\tserver {', '\tupstream both { server 127.0.0.1:8101; server 127.0.0.1:8102; }\n$&')
      .replace('\t\tlocation /', `listen 127.0.0.1:8443 ssl; ssl_certificate /run/tls.pem; ssl_certificate_key /run/tls.key;
        location /one { proxy_pass http://one; } location /both { proxy_pass http://both; }\n$&`));
    await accept('--edit');
    assert.deepStrictEqual(fs.readdirSync('/etc/nginx/fettle').filter((name) => name.endsWith('.conf')), ['chat.conf']);
    fs.mkdirSync('/run/fettle', { recursive: true });
    scene.processes.start('fettled', path.join(BIN, 'fettled'), ['--config', MEMBER]);
    await eventually(async () => {
      const stdout = await runToEnd('sh', ['-c', `! ${FETTLE} doctor --through https://127.0.0.1:8443/v1/models`]);
      assert.match(stdout, /ok +a request to https:.* arrived in the request log/);
      assert.match(stdout, /BAD .*the upstream both also sends to 127.0.0.1:8101/);
      assert.doesNotMatch(stdout, /the upstream one/);
    }, 40000);
  }),
);

test('edits that nginx refuses are taken back', OPTIONS, () =>
  withEngines(async (scene) => {
    const late = NGINX_CONF.replace(/\}\n$/, 'log_format fettle_chat x;\n}\n');
    await startNginx(scene, late);
    await assert.rejects(runToEnd(FETTLE, ['setup', '--yes', '--edit']),
      /unknown log format.*Your files are as they were/s);
    assert.strictEqual(read(MAIN), late);
    assert.ok(!fs.existsSync('/etc/nginx/fettle') && !fs.existsSync(MEMBER));
    assert.deepStrictEqual(await reached(8100), PORTS);
  }),
);

test('a broken configuration is named with its line, and nothing is written', OPTIONS, () =>
  withEngines(async () => {
    put(MAIN, NGINX_CONF.replace('max_fails=3;', ''));
    await assert.rejects(runToEnd(FETTLE, ['setup', '--yes', '--nginx-config', MAIN]),
      /exit 2\n.*\/etc\/nginx\/nginx.conf:11: /);
    assert.ok(!fs.existsSync('/etc/fettle') && !fs.existsSync('/etc/nginx/fettle'));
  }),
);

test('without a load balancer, a script gets the gateway', OPTIONS, () =>
  withEngines(async () => {
    await accept(...NODES);
    assert.match(read(SPEC), /kind: gateway/);
    assert.strictEqual((await propose(...NODES)).obstacle, '', 'a second run changes nothing');
  }),
);

test('Traefik and LiteLLM are found by their processes', OPTIONS, () =>
  withEngines(async (scene) => {
    const file = scene.write('dynamic.yaml',
      'http: {services: {chat: {loadBalancer: {servers: [{url: "http://127.0.0.1:8101"}]}}}}');
    const config = scene.write('litellm.yaml',
      'model_list: [{model_name: code, litellm_params: {api_base: "http://127.0.0.1:8102/v1"}}]');
    for (const [name, ...flags] of [['traefik', `--providers.file.filename=${file}`],
      ['litellm', '--config', config, '--port', '4100']]) {
      fs.copyFileSync('/bin/sh', path.join(scene.folder, name));
      scene.processes.start(name, path.join(scene.folder, name), ['-c', 'sleep 60; :', ...flags]);
    }
    await eventually(async () => assert.strictEqual((await propose()).nodes.length, 2), 10000);
    await accept();
    assert.ok(read(SPEC).includes(`kind: traefik\n      file: ${file}\n      service_name: chat\n`));
    assert.match(read(SPEC), /kind: litellm\n.*code.json\n +url: "http:\/\/127.0.0.1:4100"/);
  }),
);

test('the advice for containers opens neither the API socket nor docker itself', OPTIONS, () =>
  withEngines(async (scene) => {
    for (const [name, title] of [['nginx', 'nginx: master process'], ['litellm', 'litellm']]) {
      fs.copyFileSync('/bin/sh', path.join(scene.folder, name));
      scene.processes.start(name, 'unshare', ['--mount', 'bash', '-c',
        'mount -t tmpfs none /etc && exec -a "$0" "$1" -c "sleep 60; :"', title, path.join(scene.folder, name)]);
    }
    await eventually(async () => {
      const notes = (await propose(...NODES)).notes.join('\n');
      assert.match(notes, /^nginx runs in a container.*`requests` beside the file.*the script in `allow.exec`/m);
      assert.match(notes, /^LiteLLM runs in a container.*Mount \/var\/lib\/fettle-endpoints into/m);
      assert.doesNotMatch(notes.replace('Do not mount /run/fettle', ''), /\/run\/fettle|bin\/docker/);
    }, 10000);
  }),
);

/**
 * The JSON of a response that a real Podman gave, also if it came in chunks.
 * @param {string} name
 */
function recorded(name) {
  const body = read(path.join(__dirname, `../../actions/data/podman/${name}.http`)).split('\r\n\r\n')[1];
  return JSON.parse(body.replace(/(^|\r\n)[0-9a-f]+(\r\n|$)/g, ''));
}

/**
 * Podman's recorded container, which publishes 127.0.0.1:8101, under another name.
 * @param {string} name
 * @param {(container: any) => void} change
 */
function container(name, change = () => {}) {
  const one = { ...recorded('inspect_running'), Name: `/${name}`, Id: createHash('sha256').update(name).digest('hex') };
  one.State.Pid = 4000000;
  change(one);
  return one;
}

/**
 * A port as Docker lists it: for IPv4 and IPv6, beside one that is only exposed.
 * @param {number} port
 */
const dockerPorts = (port) =>
  ({ '8000/tcp': ['0.0.0.0', '::'].map((HostIp) => ({ HostIp, HostPort: `${port}` })), '29500/tcp': null });

/**
 * @param {Scene} scene
 * @param {string} socket
 * @param {http.RequestListener} respond
 */
async function listenAt(scene, socket, respond) {
  fs.mkdirSync(path.dirname(socket), { recursive: true });
  const server = http.createServer(respond);
  await once(server.listen(socket), 'listening');
  scene.atEnd(() => server.close().closeAllConnections());
}

/**
 * @param {any[]} containers
 * @returns {http.RequestListener}
 */
const runtimeWith = (containers) => (request, response) => {
  assert.strictEqual(request.method, 'GET');
  const list = containers.map(({ Id, Name, Config, State }) =>
    ({ ...recorded('list_by_labels')[0], Id, Names: [Name], Labels: Config.Labels, State: State.Status }));
  const one = containers.find(({ Id }) => request.url === `/containers/${Id}/json`);
  response.end(JSON.stringify(request.url === '/containers/json?all=1' ? list : one));
};

/** @param {string[]} words */
const containersFound = async (...words) =>
  (await propose(...words)).nodes.map((/** @type {any} */ node) => `${node.address} ${node.container}`).sort();

test('containers are found by their published ports, at both default sockets', OPTIONS, () =>
  withEngines(async (scene) => {
    const podman = [container('llm-chat-1')];
    const plain = container('plain', (one) => {
      one.Config.Labels = {};
      one.NetworkSettings.Ports = dockerPorts(8102);
    });
    await listenAt(scene, '/run/podman/podman.sock', runtimeWith(podman));
    await listenAt(scene, '/run/docker.sock', runtimeWith([plain]));
    assert.deepStrictEqual(await containersFound(), ['127.0.0.1:8101 llm/chat', '127.0.0.1:8102 plain']);
    await accept();
    assert.match(read(SPEC), /\{name: chat, address: "127.0.0.1:8101", host: \S+, container: llm\/chat\}/);
    assert.match(read(MEMBER), /\nallow:\n.*\n {2}gateway: .*\n.*\n {2}containers: \[plain, llm\/chat\]\n$/);
    assert.doesNotMatch(read(MEMBER), /container_socket/);

    podman.push(container('llm-chat-2', (one) => {
      one.Config.Labels['com.docker.compose.container-number'] = '2';
      one.State.Status = 'exited';
    }));
    assert.strictEqual((await containersFound())[0], '127.0.0.1:8101 llm-chat-1');
    plain.Config.Labels = { 'com.docker.swarm.task.id': 'x' };
    assert.strictEqual((await containersFound())[1], '127.0.0.1:8102 ');
  }),
);

test('a container in the host network is found by its process, and its key stays out', OPTIONS, () =>
  withEngines(async (scene) => {
    const server = `require('http').createServer((request, response) => {
      response.statusCode = request.url === '/health' ? 200 : 401;
      response.end('{"error":"Unauthorized"}');
    }).listen(8000, '127.0.0.1')`;
    const { pid } = scene.processes.start('first', 'sh',
      ['-c', 'setpriv --pdeathsig KILL "$0" -e "$1"; :', process.execPath, server]);
    const socket = path.join(scene.folder, 'runtime.sock');
    await listenAt(scene, socket, runtimeWith([container('llm-chat-1', (one) => {
      one.State.Pid = pid;
      one.HostConfig.NetworkMode = 'host';
      one.NetworkSettings = { Ports: {}, Networks: { host: { IPAddress: '', Aliases: null } } };
      one.Config.Env.push('VLLM_API_KEY=S3CRET');
    })]));
    const flag = ['--container-socket', `unix://${socket}`];
    await eventually(async () => assert.deepStrictEqual(await containersFound(...flag), ['127.0.0.1:8000 llm/chat']), 10000);
    const said = JSON.stringify(await propose(...flag));
    assert.match(said, /It is the value of VLLM_API_KEY of the container llm-chat-1/);
    assert.doesNotMatch(said, /S3CRET/);
    await accept(...flag);
    assert.match(read(MEMBER), new RegExp(`\ncontainer_socket: ${socket}\n[^]*containers: \\[llm/chat\\]`));
  }),
);

test('a runtime that cannot be used gives one note, and setup goes on', OPTIONS, () =>
  withEngines(async (scene) => {
    const broken = container('broken', (one) => { one.State.StartedAt = 7; });
    /** @type {[RegExp, http.RequestListener?][]} */
    const cases = [
      [/is not reachable: /],
      [/did not respond within 5s/, () => {}],
      [/responded 403: authorization denied/, (_, response) => response.writeHead(403).end('{"message":"authorization denied"}')],
      [/no valid response: it is not a JSON list/, (_, response) => response.end('<html>')],
      [/no valid response/, (request) => request.socket.end('SSH-2.0\r\n')],
      [/no valid response: StartedAt/, runtimeWith([container('llm-chat-1'), broken])],
    ];
    await Promise.all(cases.map(async ([cause, respond], i) => {
      const socket = path.join(scene.folder, `${i}.sock`);
      if (respond) await listenAt(scene, socket, respond);
      const { notes, nodes } = await propose(...NODES, '--container-socket', socket);
      const about = notes.filter((/** @type {string} */ note) => note.includes(socket));
      assert.strictEqual(about.length, 1);
      assert.match(about[0], cause);
      assert.deepStrictEqual(nodes.map((/** @type {any} */ node) => node.container), ['', '']);
    }));
    await assert.rejects(propose('--container-socket', 'tcp://host:2375'), /exit 2\n.*Expected the absolute path/);
  }),
);
