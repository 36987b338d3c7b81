# Unload the model of a hung Ollama. If that does not help, the built-in restart follows.
# Needs: allow: {units: [engine.service], http: [127.0.0.1/32]}
version: 2
services:
  - name: chat
    engine: ollama
    traffic: {kind: gateway, listen: 127.0.0.1:8080}
    nodes:
      - {name: chat-a, address: 127.0.0.1:11434, host: gpu1, unit: engine.service}
playbooks:
  - name: unload-when-hung
    mode: enforce
    trigger: {verdict: down, reason: [timeout, no_progress]}
    limits: {max_attempts: 3}
    steps:
      - id: unload
        action: http.request
        input: {method: POST, url: "http://${node.address}/api/generate", body: {model: llama3.2, keep_alive: 0}}
      - {id: back, action: wait.healthy, timeout: 2m}
tests:
  - name: it does not help
    sees: {0s: {chat-a: timeout}}
    expect: [{within: 15m, action: http.request}, {within: 20m, action: unit.restart}]
