# An engine that writes `????` is restarted. That needs no playbook.
# Needs: allow: {units: [engine.service]}
version: 2
services:
  - name: chat
    engine: vllm
    traffic: {kind: gateway, listen: 127.0.0.1:8080}
    nodes:
      - {name: chat-a, address: 127.0.0.1:8000, host: gpu1, unit: engine.service}
tests:
  - name: nonsense
    sees: {0s: {chat-a: nonsense}}
    expect: [{within: 15m, action: unit.restart}]
