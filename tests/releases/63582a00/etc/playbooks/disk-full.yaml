# The disk of a node's machine fills up: make room while it still serves.
# Fettle by itself only alerts. A node whose disk is full crashes, and cannot start again either.
# Needs: a probe named `disk` at the service, `host` at each node, `allow: {exec}` there, and your program that
# deletes what may go: old logs, core dumps, models that nobody serves.
# For the disk of the model cache, the probe is {name: disk, kind: system}. The default `system` probe only
# warns, and starts no playbook. etc/site/chat.yaml reads node_exporter instead.
version: 2
playbooks:
  - name: disk-full
    mode: observe
    trigger: {verdict: degraded, probe: disk}
    conditions:   # the other warnings of the kind `system`
      - "!node.reason.contains('read-only')"
      - "!node.reason.contains('lack of memory')"
    limits: {max_attempts: 3, window: 6h}
    steps:
      - {id: free, action: exec.run, timeout: 5m, input: {command: [/usr/local/lib/fettle/free-disk, "${node.name}"]}}
      - {id: well, action: wait.healthy, timeout: 2m}
tests:
  - name: room is made, and the server keeps its users
    service: chat
    sees: {0s: {chat-a: {disk: warned}}, 2m: {chat-a: healthy}}
    expect:
      - {within: 1m, action: exec.run, node: chat-a, step: free}
      - {never: traffic.isolate}
      - {never: unit.restart}
  - name: a server whose canary only warns has no full disk
    service: chat
    sees: {0s: {chat-a: {canary: warned}}}
    expect: [{never: exec.run, step: free}]
