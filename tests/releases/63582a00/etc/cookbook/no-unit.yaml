# Your script restarts an engine that has no unit. It must end the old process first.
# Needs: allow: {exec: [/usr/local/bin/restart-engine], users: [alice]}
version: 2
services:
  - name: chat
    engine: vllm
    traffic: {kind: gateway, listen: 127.0.0.1:8080}
    nodes:
      - {name: chat-a, address: 127.0.0.1:8000, host: gpu1, restart_command: [/usr/local/bin/restart-engine], restart_user: alice}
tests:
  - name: a crash
    sees: {0s: {chat-a: refused}}
    expect: [{within: 1m, action: unit.restart}]
