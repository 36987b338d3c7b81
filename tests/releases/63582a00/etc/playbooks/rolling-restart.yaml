# New weights, a new driver or a new version, one node after the other: fettle run rolling-restart --node chat-a
# `fettle restart chat` restarts nodes as they are. This does your work between stop and start, and puts the old
# version back if the new one does not serve. The limits hold: a second node waits until the first one is back. Once
# it has failed for one node, it is not begun for those that wait: `fettle runs` says why.
# Needs: `host` and `unit` at each node, `allow: {units, exec}` there, and your program that changes the version.
version: 2
playbooks:
  - name: rolling-restart
    mode: observe
    trigger: {verdict: manual}
    steps:
      - {id: out, action: traffic.isolate, timeout: 1h}
      - {id: idle, action: wait.idle}
      - {id: stop, action: unit.stop, compensate: {action: unit.start}}
      - {id: change, action: exec.run, timeout: 10m, input: {command: [/usr/local/lib/fettle/version, new]},
         compensate: {action: exec.run, input: {command: [/usr/local/lib/fettle/version, old]}}}
      - {id: start, action: unit.start, compensate: {action: unit.stop}}
      - {id: back, action: wait.healthy}
    verify: {probe: canary, count: 2, within: 2m}
    on_failure: {rollback: true}
tests:
  - name: one server after the other gets the new version
    service: chat
    starts: {10s: {rolling-restart: [chat-a, chat-b]}}
    expect:
      - {within: 30s, action: exec.run, node: chat-a, step: change}
      - {within: 3m, action: traffic.restore, node: chat-a}
      - {within: 5m, action: exec.run, node: chat-b, step: change}
      - {within: 8m, action: traffic.restore, node: chat-b}
      - {never: traffic.isolate, node: chat-c}
  - name: a version that cannot be put in place is taken back
    service: chat
    starts: {10s: {rolling-restart: chat-a}}
    fails: {change: exit code 1}
    expect:
      - {within: 1m, action: unit.start, node: chat-a, step: "undo:stop"}
      - {within: 5m, action: traffic.restore, node: chat-a}
      - {never: unit.start, step: start}
  - name: a version that does not serve is taken back, and the next server keeps the old one
    service: chat
    starts: {10s: {rolling-restart: [chat-a, chat-b]}}
    sees: {12s: {chat-a: bad_status}, 20m: {chat-a: healthy}}
    expect:
      - {within: 20m, action: exec.run, node: chat-a, step: "undo:change"}
      - {within: 25m, action: traffic.restore, node: chat-a}
      - {never: traffic.isolate, node: chat-b}
