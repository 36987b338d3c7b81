# Free the GPU after an hour without requests at the gateway.
# Needs: allow: {units: [engine.service], http: [127.0.0.1/32]}
version: 2
services:
  - name: chat
    engine: ollama
    traffic: {kind: gateway, listen: 127.0.0.1:8080}
    nodes:
      - {name: chat-a, address: 127.0.0.1:11434, host: gpu1, unit: engine.service}
playbooks:
  - name: unload-when-idle
    mode: enforce
    trigger: {when: requests.idle > 1h}
    limits: {max_attempts: 3}
    steps:
      - id: unload
        action: http.request
        input: {method: POST, url: "http://${node.address}/api/generate", body: {model: llama3.2, keep_alive: 0}}
tests:
  - name: idle
    readings: {0s: {chat-a: {requests.idle: 61m}}}
    expect: [{within: 1m, action: http.request}, {never: unit.restart}]
