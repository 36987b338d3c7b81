# Ollama has no health path; its version responds as soon as it serves. It loads a model when that is
# asked for, so the canary asks only a model that is loaded and in use (docs/engines/ollama.md).
# Since 0.30 its runners show progress, to a member on its host.
version: 1
engines:
  - name: ollama
    title: Ollama
    recognize:
      # A canary would swap models at a llama-swap whose list does not show the loaded one.
      - path: /api/version
        json: {/version: "*"}
        and: {path: /v1/models, json: {/object: list}}
        unless: {path: /v1/models, json: {/data/0/owned_by: llama-swap, /data/0/status/value: none}}
        rank: 3
    names: [ollama]
    commands: ["ollama* serve", "ollama* start"]
    ports: [11434]
    only_http: true
    address: {variable: OLLAMA_HOST, default: "127.0.0.1:11434"}
    host: {wildcard: both, checks_header: listener}
    loads_on_demand: true
    probes:
      - {name: live, kind: http, path: /api/version, start_period: 15m}
      - {name: port, kind: tcp, interval: 500ms, timeout: 2s, fall: 2}
      - {name: traffic, kind: director, interval: 100ms}
      - {name: progress, kind: engine, slots: runners, interval: 5s, timeout: 10s, fall: 1, rise: 1}
      - {name: canary, kind: inference, interval: 30s, timeout: 1m, fall: 2, rise: 1}
