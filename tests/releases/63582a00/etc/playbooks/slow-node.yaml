# One node is much slower than the others, for minutes: a GPU that throttles, a broken link, a bad neighbour.
# Fettle by itself only alerts. This asks an operator, and then restarts the node while the others have room: no
# response is cut. `fettle approve RUN` lets it go on; if the node recovers meanwhile, nobody needs to.
# Needs: `host` and `unit` at each node, and `allow: {units}` there. After `observe` comes `mode: approve`.
version: 2
playbooks:
  - name: slow-node
    mode: observe
    trigger: {verdict: degraded, reason: [slow, crawls], for: 3m}
    conditions: [service.healthy >= 2]
    limits: {max_attempts: 2, window: 6h}
    steps:
      - {id: keep, action: evidence.collect, timeout: 20s, on_failure: continue}
      - {id: out, action: traffic.isolate, timeout: 10m}
      - {id: idle, action: wait.idle}
      - {id: restart, action: unit.restart}
      - {id: back, action: wait.healthy}
tests:
  - name: a slow server is restarted after somebody approved it
    service: chat
    sees: {0s: {chat-a: slow}, 10m: {chat-a: healthy}}
    approves: {6m: {slow-node: chat-a}}
    expect:
      - {within: 7m, action: unit.restart, node: chat-a}
      - {within: 12m, action: traffic.restore, node: chat-a}
  - name: nobody approves, so it keeps its users
    service: chat
    sees: {0s: {chat-a: slow}, 2m: {chat-a: healthy}}
    expect: [{never: traffic.isolate}, {never: unit.restart}]
  - name: while another one is away it stays
    service: chat
    sees: {0s: {chat-a: slow, chat-b: refused}}
    expect: [{never: traffic.isolate, node: chat-a}]
