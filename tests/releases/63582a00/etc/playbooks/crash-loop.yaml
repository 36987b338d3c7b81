# A restart has not helped: the node is down again, or still.
# Fettle by itself only restarts it again and again, and alerts. This goes on by steps, each within its limits: reset
# the GPU, then reboot the machine, once an operator has said yes: fettle approve RUN. If that does not help, the node
# stays out of traffic, and an operator checks it.
# Needs: `host` and `unit` at each node, `allow: {units, exec}` there, your two programs, one node a machine, and a
# `start_period` that is longer than your slowest start: else a model that still loads gets a reset.
version: 2
playbooks:
  - name: crash-loop-gpu
    mode: observe
    priority: 32
    trigger: {verdict: down, reason: [refused, reset, timeout, no_progress]}
    conditions: [incident.restarts >= 1]
    limits: {max_attempts: 1, window: 6h}
    steps:
      - {id: out, action: traffic.isolate}
      - {id: stop, action: unit.stop}
      - {id: reset, action: exec.run, timeout: 2m, input: {command: [/usr/local/lib/fettle/reset-gpu, "${node.name}"]}}
      - {id: start, action: unit.start}
      - {id: back, action: wait.healthy}
  - name: crash-loop-reboot
    mode: approve
    priority: 31
    trigger: {verdict: down, reason: [refused, reset, timeout, no_progress]}
    conditions: [incident.restarts >= 1]
    limits: {max_attempts: 1, window: 1d}
    steps:
      - {id: out, action: traffic.isolate}
      - {id: reboot, action: exec.run, on_failure: continue, input: {command: [/usr/local/lib/fettle/reboot, "${node.name}"]}}
      - {id: back, action: wait.healthy, timeout: 30m}
tests:
  - name: after a restart comes a reset of the GPU, and then a reboot
    service: chat
    sees:
      0s: {chat-a: refused}
      1m: {chat-a: healthy}
      3m: {chat-a: refused}
      5m: {chat-a: healthy}
      7m: {chat-a: refused}
    approves: {10m: {crash-loop-reboot: chat-a}}
    expect:
      - {within: 10s, action: unit.restart, node: chat-a}
      - {within: 4m, action: exec.run, node: chat-a, step: reset}
      - {within: 11m, action: exec.run, node: chat-a, step: reboot}
  - name: without that word no machine is rebooted
    service: chat
    sees:
      0s: {chat-a: refused}
      1m: {chat-a: healthy}
      3m: {chat-a: refused}
      5m: {chat-a: healthy}
      7m: {chat-a: refused}
    expect: [{within: 4m, action: exec.run, step: reset}, {never: exec.run, step: reboot}]
  - name: one crash is no loop
    service: chat
    sees: {0s: {chat-a: refused}, 2m: {chat-a: healthy}}
    expect: [{never: exec.run, step: reset}, {never: exec.run, step: reboot}]
