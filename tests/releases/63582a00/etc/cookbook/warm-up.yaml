# Load a model after each start of Ollama, so that the first user does not wait for it.
# Needs: allow: {units: [engine.service], http: [127.0.0.1/32]}
version: 2
services:
  - name: chat
    engine: ollama
    traffic: {kind: gateway, listen: 127.0.0.1:8080}
    nodes:
      - {name: chat-a, address: 127.0.0.1:11434, host: gpu1, unit: engine.service}
playbooks:
  - name: warm-up
    mode: enforce
    trigger: started
    limits: {max_attempts: 10}
    steps:
      - id: load
        action: http.request
        timeout: 5m
        input: {method: POST, url: "http://${node.address}/api/generate", body: {model: llama3.2, keep_alive: -1}}
tests:
  - name: after a crash
    sees: {0s: {chat-a: refused}, 1m: {chat-a: healthy}}
    expect: [{within: 3m, action: http.request}]
