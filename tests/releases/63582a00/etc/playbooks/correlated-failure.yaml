# Most of a service fails at once: have its users moved to another site, at once.
# Fettle by itself waits for a minute without a new failure, and then restarts one node at a time. Until they are
# back, the others may be too few. You move the users back once you know the common cause.
# Needs: a receiver `sites`, such as the webhook of what steers your users, and in `conditions` how many nodes must
# be down.
version: 2
playbooks:
  - name: correlated-failure
    mode: observe
    priority: 60
    trigger: {verdict: down}
    conditions: [service.down >= 2]
    limits: {max_attempts: 1, group: service, window: 1h}
    steps:
      - {id: move, action: notify.send, input: {receiver: sites, text: "Move the users of ${service.name} to another site"}}
      - {id: keep, action: evidence.collect, timeout: 20s, on_failure: continue}
tests:
  - name: users are moved at once, and then one server after the other is restarted
    service: chat
    sees: {0s: {chat-a: refused, chat-b: refused}, 2m: {chat-a: healthy}, 8m: {chat-b: healthy}}
    expect:
      - {within: 2s, action: notify.send, step: move}
      - {within: 2m, action: unit.restart, node: chat-a}
      - {within: 5m, action: unit.restart, node: chat-b}
      - {never: traffic.isolate, node: chat-c}
  - name: one server that fails alone moves nobody
    service: chat
    sees: {0s: {chat-a: refused}}
    expect: [{never: notify.send}]
  - name: servers that are only degraded are not down
    service: chat
    sees: {0s: {chat-a: refused, chat-b: slow, chat-c: {disk: warned}}}
    expect: [{never: notify.send}]
