# Nobody reaches a node, but it is healthy: the network is split. It leaves traffic, and is not restarted.
# Fettle by itself would restart it, and with a large model that costs minutes after the network is back. This asks
# the node on its own machine first. If it is silent there too, `hang` or `crash` is next.
# Needs: `host` at each node, `allow: {http: [127.0.0.1]}` there, and a node that listens on 127.0.0.1 too.
version: 2
playbooks:
  - name: split-network
    mode: observe
    priority: 50
    trigger: {verdict: down, class: [reachability], reason: [timeout]}
    limits: {max_attempts: 1, window: 10m}
    steps:
      - {id: out, action: traffic.isolate}
      - {id: ask, action: http.request, timeout: 5s, retry: {count: 2}, input: {url: "http://127.0.0.1:8000/health"}}
      - {id: back, action: wait.healthy, timeout: 10m}
tests:
  - name: a server that only its own machine reaches is left alone, and returns with the network
    service: chat
    sees: {0s: {chat-a: {live: timeout, port: timeout}}, 8m: {chat-a: healthy}}
    expect:
      - {within: 20s, action: traffic.isolate, node: chat-a}
      - {within: 9m, action: traffic.restore, node: chat-a}
      - {never: unit.restart}
  - name: a server that is silent on its own machine too is restarted
    service: chat
    sees: {0s: {chat-a: {live: timeout, port: timeout}}}
    fails: {ask: no answer}
    expect: [{within: 1m, action: unit.restart, node: chat-a}]
