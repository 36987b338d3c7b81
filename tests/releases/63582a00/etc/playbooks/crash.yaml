# A node crashed: users return to it only once it has worked under load.
# Fettle by itself restarts it once, and a single canary lets users in. After a fault of a GPU that is too
# early: such a node often crashes again with the first real requests. One that fails under load stays out.
# Needs: `host` and `unit` at each node, their `allow: {units, exec}`, your program that sends some load, and a
# `start_period` that is longer than your slowest start.
version: 2
playbooks:
  - name: crash
    mode: observe
    priority: 20
    trigger: {verdict: down, reason: [refused, reset]}
    limits: {max_attempts: 2, window: 1h}
    steps:
      - {id: out, action: traffic.isolate}
      - {id: keep, action: evidence.collect, timeout: 20s, on_failure: continue}
      - {id: restart, action: unit.restart}
      - {id: back, action: wait.healthy}
      - {id: load, action: exec.run, timeout: 2m, on_failure: pause, input: {command: [/usr/local/lib/fettle/load, "${node.address}"]}}
    verify: {probe: canary, count: 2, within: 2m}
tests:
  - name: a server that died is restarted, tried under load, and gets its users back
    service: chat
    sees: {10s: {chat-a: refused}, 3m: {chat-a: healthy}}
    expect:
      - {within: 15s, action: traffic.isolate, node: chat-a}
      - {within: 15s, action: unit.restart, node: chat-a}
      - {within: 4m, action: exec.run, node: chat-a, step: load}
      - {within: 6m, action: traffic.restore, node: chat-a}
      - {never: traffic.isolate, node: chat-b}
  - name: a server that fails under load gets no users
    service: chat
    sees: {10s: {chat-a: refused}, 3m: {chat-a: healthy}}
    fails: {load: "exit code 1"}
    expect: [{never: traffic.restore, node: chat-a}]
  - name: the last server is restarted where it is
    service: chat
    sees: {0s: {chat-b: refused}, 2m: {chat-c: refused}, 5m: {chat-a: refused}}
    expect:
      - {within: 6m, action: unit.restart, node: chat-a}
      - {never: traffic.isolate, node: chat-a}
