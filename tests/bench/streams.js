// The bench 'streams': do the API's clients make a member probe later? Two members watch the same
// nodes side by side, and only one of them has clients. tests/bench/README.md explains it.
'use strict';

const http = require('node:http');
const path = require('node:path');
const { Scene, BIN, READY_MS } = require('../support/js/scene.js');
const { request, untilAnswers } = require('../support/js/http.js');
const { freeBlock, freePort } = require('../support/js/ports.js');
const { round } = require('./lib/figures.js');
const { between, totalOf } = require('./lib/histogram.js');
const { readOptions } = require('./lib/options.js');
const { table } = require('./lib/tables.js');

const USAGE = `usage: ./dev bench streams [--runs N] [--seconds S] [--output text|json]
  --runs N        how often (1)
  --seconds S     how long each run lasts (180)
  --output json   the last line of stdout is one JSON object with all figures`;
const NODES = 100;
const STREAMS = 1000;
const REQUESTS_PER_SECOND = 100;
const PATHS = ['/v1/status', '/v1/nodes/n0', '/v1/incidents', '/v1/members', '/metrics'];
const ANSWER_MS = 10000;
/** Timers count in whole milliseconds, so a smaller difference means nothing. */
const SAME_MS = 1;

async function startMember(scene, name, spec) {
  const [port, socketPath] = [await freePort(), path.join(scene.folder, `${name}.sock`)];
  const file = scene.write(`${name}.yaml`, `name: ${name}
spec: [${spec}]
data_dir: ${path.join(scene.folder, name)}
listen: {api: "127.0.0.1:${port}", socket: ${socketPath}}
`);
  scene.processes.start(name, path.join(BIN, 'fettled'), ['--config', file]);
  await untilAnswers(scene.bus, `${name} is ready`, READY_MS, { port, path: '/readyz' });
  const ask = async (where) => (await request({ socketPath, timeoutMs: ANSWER_MS, ...where })).body;
  const post = async (to, body) =>
    JSON.parse(await ask({ method: 'POST', path: to, body: JSON.stringify(body) }));
  const { token } = await post('/v1/tokens', { name: 'bench', role: 'viewer' });
  const client = { host: '127.0.0.1', port, headers: { authorization: `Bearer ${token}` } };
  return { client, post, metrics: () => ask({ path: '/metrics' }) };
}

/** Answers the set of the streams that have heard of a write. */
async function openStreams(scene, { client }) {
  const told = new Set();
  for (let i = 0; i < STREAMS; i += 1) {
    const stream = await new Promise((resolve, reject) => {
      http.get({ ...client, agent: false, path: '/v1/events' }, resolve).on('error', reject);
    });
    scene.atEnd(() => stream.destroy());
    stream.on('error', () => {}).on('data', (text) => {
      if (text.includes('audit.write')) told.add(i);
      scene.bus.changed();
    });
  }
  return told;
}

/** By the clock, whether or not the answers keep up. Answers how many were good. */
async function askSteadily(scene, { client }, seconds) {
  const began = performance.now();
  const answers = [];
  for (let i = 0; i < seconds * REQUESTS_PER_SECOND; i += 1) {
    await scene.bus.pass(Math.max(0, began + (1000 * i) / REQUESTS_PER_SECOND - performance.now()));
    answers.push(request({ ...client, path: PATHS[i % PATHS.length], timeoutMs: ANSWER_MS })
      .then(({ status }) => status === 200, () => false));
  }
  return (await Promise.all(answers)).filter(Boolean).length;
}

async function playRun(scene, seconds) {
  const first = freeBlock(NODES);
  scene.processes.start('nodes', path.join(BIN, 'fettle-soak-target'),
    ['--first-port', String(first), '--count', String(NODES)]);
  const nodes = Array.from({ length: NODES }, (_, i) => ({ name: `n${i}`, address: `127.0.0.1:${first + i}` }));
  const spec = scene.write('spec.yaml', JSON.stringify({ version: 1, services: [{ name: 'chat', nodes }] }));
  const members = [await startMember(scene, 'quiet', spec), await startMember(scene, 'asked', spec)];
  const told = await openStreams(scene, members[1]);
  const before = await Promise.all(members.map((one) => one.metrics()));
  const answered = await askSteadily(scene, members[1], seconds);
  await members[1].post('/v1/freeze', {});
  await scene.bus.until('every stream still gets events', ANSWER_MS, () => told.size === STREAMS);
  const after = await Promise.all(members.map((one) => one.metrics()));
  const [quiet, asked] = after.map((metrics, i) => ({
    late_ms: between(before[i], metrics, 'fettle_probe_late_seconds'),
    too_late: totalOf(metrics, 'fettle_probe_too_late_total') - totalOf(before[i], 'fettle_probe_too_late_total'),
  }));
  const ok = answered === seconds * REQUESTS_PER_SECOND && asked.too_late <= quiet.too_late &&
    ['mean', 'p99'].every((key) => asked.late_ms[key] <= quiet.late_ms[key] + SAME_MS);
  return { answered, quiet, asked, ratio: round(asked.late_ms.mean / quiet.late_ms.mean, 2), ok };
}

async function main() {
  const { runs: wanted, json, seconds } = readOptions({
    usage: USAGE,
    own: { seconds: { type: 'string', default: '180' } },
    take: (_, whole) => ({ seconds: whole('seconds', 1, 1800) }),
  });
  const runs = [];
  for (let i = 1; i <= wanted; i += 1) {
    console.error(`  ${i}/${wanted}: ${seconds} s`);
    await Scene.play(async (scene) => runs.push(await playRun(scene, seconds)));
  }
  const row = (name, { late_ms: late, too_late: missed }) =>
    [name, late.count, `${late.mean} ms`, `${late.p99} ms`, missed];
  console.log(table(['member', 'looks', 'late: mean', 'p99', 'too late'],
    runs.flatMap((run) => [row('without clients', run.quiet), row('with clients', run.asked)])));
  const ok = runs.every((run) => run.ok);
  if (json) console.log(JSON.stringify({ bench: 'streams', streams: STREAMS, seconds, runs, ok }));
  process.exitCode = ok ? 0 : 1;
}

main().catch((error) => {
  console.error(error.stack);
  process.exitCode = 1;
});
