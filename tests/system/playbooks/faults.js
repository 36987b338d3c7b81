// The faults that ./dev playbooks causes at its real site, by the file in etc/playbooks that mends each.
//   tells    the fault, in a few words
//   strike   causes it; what only ends it afterwards may be left to a promise that it gives
//   node     whom the playbook is for; else any
//   runs     its playbooks, in the order in which their runs must succeed
//   asked    what the operator's programs and neighbours must have been asked meanwhile
//   changes  what a person who copies the file writes otherwise, beside its mode
//   play     instead of all but `tells`: plays and checks the fault on a host of its own
//   stays    the node's place after the run, if that is not the traffic
'use strict';

const { playGpuFaults } = require('./gpu_faults.js');
const { NODES, unitOf } = require('./site.js');

const [A, B, C] = NODES;
const SEEN_MS = 120000;
const FULL_MS = 5000;

const kill = (site, node) => site.run('systemctl', 'kill', '--kill-who=main', '-s', 'KILL', unitOf(node));
const isBack = (node) => node.verdict === 'healthy' && node.gets_traffic;

/** It dies again each time that it is back, `times` in all. */
async function crashAgain(site, node, playbooks) {
  for (const playbook of playbooks) {
    await kill(site, node);
    const over = (runs) => runs.length > 0 && runs[0].state === 'succeeded';
    await site.until(() => site.runs(playbook), over, SEEN_MS);
    await site.until(`nodes ${node.name}`, isBack, SEEN_MS);
  }
}

async function approve(site, playbook) {
  const waits = (runs) => runs.length > 0 && runs[0].awaits === 'approval';
  const [run] = await site.until(() => site.runs(playbook), waits, SEEN_MS);
  await site.run('fettle', 'approve', String(run.id), '--no-wait');
}

const FAULTS = {
  crash: {
    tells: 'kill -9',
    node: B,
    strike: (site) => kill(site, B),
    runs: ['crash'],
    asked: [/^load 10\.0\.0\.12:8000/],
  },
  hang: {
    tells: 'the engine stands still (SIGSTOP)',
    node: B,
    strike: (site) => site.run('systemctl', 'kill', '-s', 'STOP', unitOf(B)),
    runs: ['hang'],
    asked: [/^stacks chat-b/],
  },
  'crash-loop': {
    tells: 'kill -9, again after the restart, and once more; a person approves the reboot',
    node: B,
    strike: async (site) => {
      await crashAgain(site, B, ['builtin-restart', 'crash-loop-gpu']);
      await kill(site, B);
      await approve(site, 'crash-loop-reboot');
    },
    runs: ['crash-loop-gpu', 'crash-loop-reboot'],
    asked: [/^reset-gpu chat-b/, /^reboot chat-b/],
  },
  'gpu-fault': {
    tells: 'two services share a GPU; a reset works, and one fails until an operator approves the reboot',
    play: playGpuFaults,
  },
  'slow-node': {
    tells: 'its answers take half a second longer; a person approves',
    mode: 'approve',
    changes: [['for: 3m', 'for: 5s']],
    node: B,
    strike: async (site) => {
      await site.node(B.name).setFault({ slow_ms: 500 });
      await approve(site, 'slow-node');
    },
    runs: ['slow-node'],
    asked: [],
  },
  standby: {
    tells: 'kill -9, and a standby is there',
    changes: [['services: [embed]', 'services: [chat]']],
    standby: C.name,
    node: B,
    strike: async (site) => {
      await kill(site, B);
      await site.until(`nodes ${C.name}`, isBack, SEEN_MS);
    },
    runs: ['standby'],
    asked: [/^check-gpu chat-b/],
    stays: (node) => node.verdict === 'healthy' && node.role === 'standby',
  },
  'switch-over': {
    tells: 'an operator starts it, and a standby is there',
    standby: C.name,
    node: B,
    strike: async (site) => {
      await site.run('fettle', 'run', 'switch-over', '--node', B.name);
      await site.until(`nodes ${C.name}`, (node) => node.role === 'standby' && !node.gets_traffic, SEEN_MS);
      await site.until(() => site.asked(), (lines) => /chat-b serves again/.test(lines.join()), SEEN_MS);
    },
    runs: ['switch-over'],
    asked: [/^POST \/sites\/here .*A standby serves for chat-b/, /^check-gpu chat-b/],
    kept: true,
  },
  'correlated-failure': {
    tells: 'kill -9 of two of three servers at once',
    strike: (site) => Promise.all([kill(site, A), kill(site, B)]),
    runs: ['correlated-failure'],
    asked: [/^POST \/sites\/here .*Move the users of chat/],
  },
  'disk-full': {
    tells: 'its machine has 1 GB left',
    node: B,
    strike: (site) => site.run('touch', '/run/disk-full-12'),
    runs: ['disk-full'],
    asked: [/^free-disk chat-b/],
  },
  'rolling-restart': {
    tells: 'a person starts it',
    node: A,
    strike: (site) => site.run('fettle', 'run', 'rolling-restart', '--node', A.name, '--no-wait'),
    runs: ['rolling-restart'],
    asked: [/^version new/],
  },
  'split-network': {
    tells: 'nobody reaches it; its own machine does, and after 20 s all do',
    node: B,
    strike: async (site) => {
      await site.split(B);
      await site.until(`nodes ${B.name}`, (node) => !node.gets_traffic, SEEN_MS);
      const asks = (runs) => runs.length > 0 && runs[0].step === 'back';
      await site.until(() => site.runs('split-network'), asks, SEEN_MS);
      await site.join();
    },
    runs: ['split-network'],
    asked: [],
    kept: true,
  },
  saturation: {
    tells: 'every server refuses further requests (429)',
    changes: [['for: 30s', 'for: 1s']],
    strike: async (site) => {
      for (const node of NODES) await site.node(node.name).setFault({ slow_ms: FULL_MS });
      for (const node of NODES) site.flood(node);
    },
    runs: ['saturation'],
    asked: [/^POST \/v1\/scale \{"service": "chat", "add": 1\}/],
  },
};

module.exports = { FAULTS, isBack };
