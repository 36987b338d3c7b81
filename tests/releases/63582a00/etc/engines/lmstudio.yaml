# LM Studio has no health path and no counters, and responds to unknown paths with status 200. It logs
# each request, hence the long interval. It may load a model on demand and evict another, so the canary
# queries only a loaded one, with one request (docs/guide/engines.md).
version: 1
engines:
  - name: lmstudio
    title: LM Studio
    tested: false
    recognize:
      - {path: /v1/models, json: {/object: list, /data/0/owned_by: organization_owner}, rank: 3}
      - {path: /props, json: {/error: "Unexpected endpoint*"}, and: {path: /v1/models, json: {/object: list}}, rank: 3}
    names: [lmstudio, lm-studio, llmster]
    commands: ["lm-studio*", llmster]
    ports: [1234]
    only_http: true
    other_ports: [41343, 52993, 16141, 39414, 22931]   # for `lms`
    loads_on_demand: true
    probes:
      - {name: live, kind: http, path: /v1/models, interval: 5s, timeout: 5s, start_period: 15m}
      - {name: port, kind: tcp, interval: 500ms, timeout: 2s, fall: 2}
      - {name: traffic, kind: director, interval: 100ms}
      - {name: canary, kind: inference, interval: 30s, timeout: 1m, fall: 2, rise: 1, request: {stream: true}}
