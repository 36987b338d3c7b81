// What the programs in FETTLE_BIN_DIR offer and what a member holds. The recorder asks the programs of
// a release, and the test asks today's, with the same functions. Each list has one fact a line.
'use strict';

const fs = require('node:fs');
const path = require('node:path');
const { runToEnd } = require('../support/js/processes.js');
const { FETTLE, FETTLED } = require('../support/js/scene.js');

const READS = ['status', 'status?consistency=stale', 'members', 'services', 'nodes', 'nodes/chat-c',
  'nodes/embed-a', 'nodes/chat-b/why', 'nodes/chat-c/why', 'playbooks/tell/run?node=chat-a', 'incidents',
  'overview', 'trends', 'doctor', 'runs', 'runs/1', 'kv/early', 'leases', 'rollouts', 'drills', 'slo',
  'slo/chat?window=7d', 'silences', 'maintenance', 'spec', 'spec/history', 'spec/1', 'discovery',
  'discovery/chat', 'discovery?format=http_sd', 'whoami', 'tokens', 'certificates', 'audit',
  'traffic?nodes=chat-a', 'traffic/chat?range=5m', 'requests?limit=1', 'nodes/embed-a/conditions',
  'status?consistency=stale&view=own',
].map((route) => `/v1/${route}`);
const OTHER_READS = ['/', '/healthz', '/readyz', '/metrics', '/v1/snapshot', '/v1/events?since=0'];

const reason = 'a survey';
/** Each with every key of its body. Some are refused in this state, but none as unknown. */
const WRITES = [
  ['PUT', 'kv/survey', { value: 1 }],
  ['DELETE', 'kv/survey'],
  ['POST', 'leases/survey/grant', { holder: 'me', duration: '1m' }],
  ['POST', 'leases/survey/renew', { holder: 'me', token: 2 }],
  ['POST', 'leases/survey/release', { holder: 'me', token: 2 }],
  ['POST', 'playbooks/tell/run', { node: 'chat-a', reason }],
  ['POST', 'nodes/chat-b/restore', { reason, force: true }],
  ['POST', 'nodes/chat-b/isolate', { reason, force: true, for: '1h' }],
  ...['cancel', 'retry', 'approve', 'resume'].map((verb) => ['POST', `runs/1/${verb}`, { reason }]),
  ...['ack', 'resolve'].map((verb) => ['POST', `incidents/1/${verb}`, { reason }]),
  ...['start', 'pause', 'resume', 'abort'].map((verb) => ['POST', `rollouts/embed-v2/${verb}`, { reason, force: false }]),
  ...['start', 'stop'].map((verb) => ['POST', `drills/kill-one/${verb}`, { reason, node: 'embed-a' }]),
  ['POST', 'restart', { names: ['chat-c'], reason, force: false, cut_requests: false }],
  ['POST', 'requests/end', { id: 'none', reason }],
  ['POST', 'accept', { name: 'chat', reason }],
  ['POST', 'freeze', { for: '1h', reason, service: 'chat' }],
  ['POST', 'unfreeze', { service: 'chat' }],
  ['POST', 'silences', { name: 'chat-a', for: '1h', reason }],
  ['DELETE', 'silences/chat-a'],
  ['POST', 'receivers/oncall/test'],
  ['POST', 'tokens', { name: 'survey', role: 'viewer', for: '1h' }],
  ['DELETE', 'tokens/survey'],
  ['POST', 'invitations', { name: 'gpu2', role: 'agent', for: '1h' }],
  ['POST', 'join', { public_key: 'none', address: '127.0.0.1:7702' }],
  ['POST', 'join/nodes', { servers: [], service: 'chat', ports_in_use: [], dry_run: true }],
  ['POST', 'certificates/renew'],
  ['POST', 'certificates/revoke', { member: 'gpu9', former: false, key: '', reason }],
  ['POST', 'members', { name: 'gpu2', address: '127.0.0.1:7702', role: 'learner' }],
  ['POST', 'members/gpu2/promote'],
  ['DELETE', 'members/gpu2'],
  ['POST', 'transfer', { to: 'gpu2' }],
  ['POST', 'spec?dry_run=true&prune=true', { files: [{ name: 'empty.yaml', text: 'version: 1\n' }] }],
  ['POST', 'spec/rollback', { revision: 1, base: 2, prune: true, force: 'restore', reason }],
  ['POST', 'nodes/chat-b/maintain', { for: '1h', reason, until_restored: false }],
  // With the keys that 3e0b99c had.
  ['POST', 'nodes/chat-a/isolate', { reason, force: true }],
  ['POST', 'nodes/chat-a/restore', { reason }],
  // These come last, so that the requests above meet the state that earlier recordings met.
  ['POST', 'nodes/chat-a/switch', { reason }],
  ['POST', 'stop', { name: 'chat-c', for: '1h', reason, force: false, cut_requests: false }],
  ['POST', 'start', { name: 'chat-c', reason }],
  ['POST', 'join/nodes', { servers: [], workers: [], part_of: '', dry_run: true }],
  ['POST', 'hosts/gpu1/maintain', { for: '1h', reason, force: true }],
  ['POST', 'hosts/gpu1/restore', { reason }],
];

/** The reads whose answers come from the replicated state alone, and stay as they are. */
const DURABLE = ['spec', 'spec/history', 'kv/early', 'kv/late', 'runs', 'silences', 'leases', 'tokens', 'audit']
  .map((route) => `/v1/${route}`);

const sorted = (lines) => [...new Set(lines)].sort();

/** Each command with its arguments, flags, their choices and environment variables, and exit codes. */
async function commands() {
  const lines = [];
  let command;
  for (const program of [FETTLE, FETTLED]) {
    for (const line of (await runToEnd(program, ['--manual', 'markdown'])).split('\n')) {
      command = /^#+ (.*)/.exec(line)?.[1] ?? command;
      if (command) lines.push(command);
      const [, item] = /^- `(.*?)`:/.exec(line) ?? [];
      if (item === undefined) continue;
      const flags = item.match(/(?<=^| )--?[\w-]+/g) ?? [/^\d+$/.test(item) ? `exit code ${item}` : item];
      const choices = item.match(/[a-z]+(\|[a-z]+)+/)?.[0].split('|') ?? [];
      const variable = line.match(/(?<=environment: )\w+/) ?? [];
      const facts = [...flags, ...[...choices, ...variable].map((word) => `${flags.at(-1)} ${word}`)];
      lines.push(...facts.map((fact) => `${command} ${fact}`));
    }
  }
  return sorted(lines);
}

/** The keys below a part of a JSON Schema, and the words that they take. */
function keysOf(schema, at) {
  if (typeof schema !== 'object') return [];
  const words = schema.enum ?? ('const' in schema ? [schema.const] : []);
  const variants = ['oneOf', 'anyOf', 'allOf'].flatMap((key) => schema[key] ?? []);
  const kindOf = (one) => {
    const kind = one.properties?.kind ?? one.properties?.action;
    return (kind?.anyOf?.[0] ?? kind)?.const; // the second variant has its other spellings
  };
  return [
    ...words.map((word) => `${at} = ${word}`),
    ...Object.entries(schema.properties ?? {}).flatMap(([key, inner]) => [`${at}.${key}`, ...keysOf(inner, `${at}.${key}`)]),
    ...keysOf(schema.items, `${at}[]`),
    ...keysOf(schema.additionalProperties, `${at}.*`),
    ...variants.flatMap((one) => keysOf(one, kindOf(one) ? `${at}(${kindOf(one)})` : at)),
  ];
}

async function specKeys() {
  const lines = keysOf(JSON.parse(await runToEnd(FETTLE, ['schema'])), '');
  // What takes a step back does not depend on the step's own action.
  return sorted(lines.map((line) => line.replace(/\([\w.]+\)(?=\.compensate\()/, '')));
}

/** The member file has no schema, but the error about an unknown key names the known ones. */
async function memberKeys(scene, at = '', around = (inner) => inner) {
  const file = scene.write('keys.yaml', JSON.stringify(around({ no_such_key: 1 })));
  const said = await runToEnd(FETTLED, ['--check', '--config', file]).catch((error) => {
    if (!/: exit [123]\n/.test(error.message)) throw error; // a crash says nothing about the keys
    return error.message;
  });
  const keys = /unknown key 'no_such_key' \(expected one of (.*?)\)/.exec(said)?.[1].split(', ') ?? [];
  const lines = [];
  for (const key of keys) {
    lines.push(`${at}.${key}`,
      ...await memberKeys(scene, `${at}.${key}`, (inner) => around({ [key]: inner })),
      ...await memberKeys(scene, `${at}.${key}[]`, (inner) => around({ [key]: [inner] })));
  }
  return sorted(lines);
}

/** The example files in `etc` that `fettle validate` accepts; a playbook goes with its site. */
async function examples(etc) {
  const lines = [];
  for (const name of fs.readdirSync(etc, { recursive: true }).filter((one) => one.endsWith('.yaml'))) {
    const files = name.startsWith('playbooks/') ? ['site', name] : [name];
    await runToEnd(FETTLE, ['validate', '-f', ...files.map((file) => path.join(etc, file))]).then(
      () => lines.push(name), (error) => console.error(error.message));
  }
  return sorted(lines);
}

/** The fields of a JSON value, and the type of each that is not null. */
function fieldsOf(value, at) {
  if (value === null) return [];
  if (Array.isArray(value)) return value.flatMap((one) => fieldsOf(one, `${at}[]`));
  if (typeof value !== 'object') return [`${at}: ${typeof value}`];
  return Object.entries(value).flatMap(([key, inner]) => [`${at}.${key}`, ...fieldsOf(inner, `${at}.${key}`)]);
}

/** Each incident of a node, in full. */
async function incidents(site) {
  const listed = (await site.get('/v1/incidents')).incidents.filter(({ node }) => node);
  return Promise.all(listed.map(({ id }) => site.get(`/v1/incidents/${id}`)));
}

/** The routes, the keys that they take and the fields of their answers. This changes the member's state. */
async function api(site) {
  const lines = (await incidents(site)).flatMap((one) => fieldsOf(one, 'GET /v1/incidents/ID '));
  for (const route of [...READS, ...OTHER_READS]) {
    const { status, body } = await site.ask('GET', route);
    if (status !== 200) continue;
    lines.push(`GET ${route}`);
    if (READS.includes(route)) lines.push(...fieldsOf(JSON.parse(body), `GET ${route} `));
  }
  for (const [method, route, sent] of WRITES) {
    const { status, body } = await site.ask(method, `/v1/${route}`, sent);
    const name = `${method} /v1/${route}`;
    if (status === 405 || /no such path|unknown key/.test(body)) continue;
    lines.push(name, ...Object.keys(sent ?? {}).map((key) => `${name} takes ${key}`));
    lines.push(...fieldsOf(JSON.parse(body), status === 200 ? `${name} ` : 'an error '));
    await site.untilNoRunIsOpen();
  }
  return sorted(lines);
}

/** The fields of a webhook's body. */
const webhook = (body) => sorted(fieldsOf(body, ''));

/** The families with their types, and the labels of those that have a series. */
async function metrics(site) {
  const { body } = await site.ask('GET', '/metrics');
  return sorted(body.split('\n').flatMap((line) => {
    if (line.startsWith('# TYPE ')) return [line.slice('# TYPE '.length)];
    const [, series, labels = ''] = /^(\w+)\{(.*)\}/.exec(line) ?? [];
    return [...labels.matchAll(/(\w+)="(?:[^"\\]|\\.)*"/g)].map(([, label]) => `${series}{${label}}`);
  }));
}

/** {route: answer}, the incidents, and whether each node is in service. */
async function state(site) {
  const answers = { incidents: await incidents(site) };
  for (const route of DURABLE) {
    const { status, body } = await site.ask('GET', route);
    if (status === 200) answers[route] = JSON.parse(body); // an earlier release lacks some routes
  }
  const { nodes } = await site.get('/v1/nodes');
  answers.nodes = nodes.map(({ name, address, admin }) => ({ name, address, admin }));
  // Not durable: the requests around an incident are still being counted, and a member forgets the
  // term of an old fence when it restarts.
  for (const incident of answers.incidents) delete incident.users;
  for (const run of answers['/v1/runs'].runs) delete run.fence?.term;
  return answers;
}

module.exports = { api, commands, examples, memberKeys, metrics, specKeys, state, webhook };
