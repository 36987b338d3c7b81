# A node hangs: it takes requests and responds to none.
# Fettle by itself restarts it too. This also keeps what its threads are at,
# which the restart destroys: without it nobody finds the cause.
# Needs: `host` and `unit` at each node, their `allow: {units, exec}`, and your program (such as py-spy dump).
version: 2
playbooks:
  - name: hang
    mode: observe
    priority: 20
    trigger: {verdict: down, reason: [timeout, no_progress]}
    limits: {max_attempts: 2, window: 1h}
    steps:
      - {id: out, action: traffic.isolate}
      - {id: keep, action: evidence.collect, timeout: 20s, on_failure: continue}
      - {id: stacks, action: exec.run, timeout: 20s, on_failure: continue, input: {command: [/usr/local/lib/fettle/stacks, "${node.name}"]}}
      - {id: restart, action: unit.restart, input: {kill_after: 5s}}
      - {id: back, action: wait.healthy}
tests:
  - name: a server that hangs is restarted once its stacks are kept
    service: chat
    sees: {0s: {chat-a: timeout}, 5m: {chat-a: healthy}}
    expect:
      - {within: 20s, action: traffic.isolate, node: chat-a}
      - {within: 20s, action: exec.run, node: chat-a, step: stacks}
      - {within: 20s, action: unit.restart, node: chat-a}
      - {within: 6m, action: traffic.restore, node: chat-a}
      - {never: traffic.isolate, node: chat-b}
  - name: without its stacks it is restarted all the same
    service: chat
    sees: {0s: {chat-a: timeout}}
    fails: {stacks: exit code 1}
    expect: [{within: 20s, action: unit.restart, node: chat-a}]
  - name: servers that are all late are busy, and are not restarted
    service: chat
    sees: {0s: {chat-a: full, chat-b: full, chat-c: full}}
    expect: [{never: unit.restart}, {never: traffic.isolate}]
