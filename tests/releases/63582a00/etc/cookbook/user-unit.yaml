# A user's unit is restarted like any other.
# Needs: allow: {units: [alice/engine.service]}
version: 2
services:
  - name: chat
    engine: vllm
    traffic: {kind: gateway, listen: 127.0.0.1:8080}
    nodes:
      - {name: chat-a, address: 127.0.0.1:8000, host: gpu1, unit: alice/engine.service}
tests:
  - name: a crash
    sees: {0s: {chat-a: refused}}
    expect: [{within: 1m, action: unit.restart}]
