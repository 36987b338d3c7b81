// The YAML examples of the documentation, each as a file that Fettle accepts as a whole. Many show only a part
// of a file: `wholeFile` puts round it what every file has. A playbook gets a test that takes it to its end.
'use strict';

const fs = require('node:fs');
const path = require('node:path');
const { runToEnd } = require('../../support/js/processes.js');
const { ROOT } = require('../../support/js/scene.js');

const MEMBER_KEYS = /^(allow|cluster|listen|spec|name|tls):/m;
const NODES = `    nodes:
      - {name: chat-a, address: "10.0.0.11:8000", host: gpu1, unit: chat-a.service}
      - {name: chat-b, address: "10.0.0.12:8000", host: gpu2, unit: chat-b.service}
`;
const SERVICE = `services:
  - name: chat
    engine: vllm
    model: {id: example}
${NODES}`;
const TRAFFIC = '    traffic: {kind: haproxy, socket: /run/haproxy/admin.sock, backend: be_chat}\n';
const STANDBY = '      - {name: chat-s, address: "10.0.0.13:8000", host: gpu3, unit: chat-s.service, role: standby}\n';
const RECEIVERS = 'receivers: [{name: oncall, kind: webhook, url: "http://127.0.0.1:9099/hook"}]\n';

/** [{at, text}] of README.md and docs/. */
function examples() {
  const pages = ['README.md', ...fs.readdirSync(path.join(ROOT, 'docs'), { recursive: true }).map((name) => `docs/${name}`)];
  return pages.filter((page) => page.endsWith('.md')).flatMap((page) => {
    const text = fs.readFileSync(path.join(ROOT, page), 'utf8');
    return [...text.matchAll(/^```yaml\n(.*?)^```$/gms)].map((found) => ({
      at: `${page}:${text.slice(0, found.index).split('\n').length}`,
      text: found[1],
    }));
  });
}

/** `text` as a file for `fettle validate`; null: it is a member's own file, in part or whole. */
function wholeFile(text) {
  if (MEMBER_KEYS.test(text)) return null;
  if (/^version:/m.test(text)) return text.includes('service.promote') ? `${text}${SERVICE}${STANDBY}${TRAFFIC}${RECEIVERS}` : text;
  const service = SERVICE.replace(/^.*model:.*\n/m, /^ {4}(auth|model)/m.test(text) ? '' : '$&');
  if (text.startsWith('      - ')) return `version: 2\n${service}    probes:\n${text}`;
  if (text.startsWith('    nodes:')) return `version: 2\n${service.replace(NODES, text)}`;
  if (text.startsWith('    ')) return `version: 2\n${service}${text}`;
  if (/^services:/m.test(text)) return `version: 2\n${text}${/^ {4}(nodes|discover):/m.test(text) ? '' : NODES}`;
  const receivers = /^receivers:/m.test(text) ? '' : RECEIVERS;
  return `version: 2\n${SERVICE}${TRAFFIC}${receivers}${text}`;
}

/** A test in which each playbook of `text` is needed, and its node is well again after a while. */
function testOf(text, whole) {
  const [, playbook] = /^playbooks:\n {2}- name: (\S+)/m.exec(text);
  if (/^tests:/m.test(text)) return { playbook, tests: '' };
  const [, reading, limit, unit] = /when: (\S+) > (\d+)(\w*)/.exec(text) ?? [];
  if (reading) {
    // A file without services, as for `fettle up --file`, is played at the node `engine`.
    const readings = `readings: {0s: {${/^services:/m.test(whole) ? 'chat-a' : 'engine'}: {${reading}: ${2 * limit}${unit}}}}`;
    const action = [...text.split(/^ {2}- name:/m)[1].matchAll(/action: ([\w.]+)/g)].at(-1)[1];
    return { playbook, tests: `tests: [{name: ${playbook}, ${readings}, expect: [{within: 30m, action: ${action}}]}]\n` };
  }
  const [, verdict] = /verdict: (\w+)/.exec(text) || [null, 'down'];
  const [, reason] = /reason: \[(\w+)/.exec(text) || [null, verdict === 'degraded' ? 'slow' : 'refused'];
  const cause = /schedule:/.test(text) ? 'schedules' : verdict === 'manual' && 'starts';
  const begins = cause ? `${cause}: {0s: {${playbook}: chat-a}}, ` : '';
  const sees = `sees: {0s: {chat-a: ${begins ? 'healthy' : reason}}, 5m: {chat-a: healthy}}`;
  const expect = 'expect: [{within: 10m, action: wait.healthy}]';
  return { playbook, tests: `tests: [{name: ${playbook}, ${begins}${sees}, ${expect}}]\n` };
}

/** Why the example is wrong; empty: it is not. `file(text)` writes a file and gives its path. */
async function wrongWith({ text }, fettle, file) {
  const whole = wholeFile(text);
  const run = (...args) => runToEnd(fettle, args).then((said) => ({ said }), (error) => ({ error: error.message }));
  // A file for `fettle up --file` may name the receiver of `--receiver`, which `fettle test` adds itself.
  const receivers = whole && !/^(services|receivers):/m.test(whole) ? RECEIVERS : '';
  const checked = await run('validate', '--syntax', '-f', file((whole ?? text) + receivers));
  if (checked.error) return checked.error;
  if (!/^playbooks:/m.test(text)) return '';
  const { playbook, tests } = testOf(text, whole);
  const played = await run('test', file(`${whole}${tests}`), '--output', 'json');
  if (played.error) return played.error;
  const { timeline } = JSON.parse(played.said).tests[0];
  const runs = timeline.filter((one) => one.what === 'playbook' && one.playbook === playbook);
  const ends = runs.map((one) => one.value);
  if (ends.includes('succeeded')) return '';
  return `${playbook} does not come to its end: ${ends.join(', ') || 'it never begins'}`;
}

module.exports = { examples, wrongWith };
