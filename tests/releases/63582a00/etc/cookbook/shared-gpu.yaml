# Two engines on one GPU are started one at a time. That needs no playbook.
# Needs: allow: {units: [engine.service, second.service]}
version: 2
services:
  - name: chat
    engine: vllm
    traffic: {kind: gateway, listen: 127.0.0.1:8080}
    nodes:
      - {name: chat-a, address: 127.0.0.1:8000, host: gpu1, unit: engine.service, gpus: [0]}
  - name: code
    engine: vllm
    nodes:
      - {name: code-a, address: 127.0.0.1:8001, host: gpu1, unit: second.service, gpus: [0]}
tests:
  - name: both crash
    sees: {0s: {chat-a: refused}, 5s: {code-a: refused}, 2m: {chat-a: healthy}}
    expect: [{within: 1m, action: unit.restart, node: chat-a}, {within: 5m, action: unit.restart, node: code-a}]
