# Restart the engine when its journal has a certain line.
# Needs: allow: {units: [engine.service]}
version: 2
services:
  - name: chat
    engine: llamacpp
    traffic: {kind: gateway, listen: 127.0.0.1:8080}
    nodes:
      - {name: chat-a, address: 127.0.0.1:8000, host: gpu1, unit: engine.service}
playbooks:
  - name: log-line
    mode: enforce
    trigger: {log: "failed to initialize CUDA|no usable GPU"}
    limits: {max_attempts: 3}
    steps: [{id: restart, action: unit.restart}]
tests:
  - name: the line
    logs: {10s: {chat-a: "warning: no usable GPU found"}}
    expect: [{within: 30m, action: unit.restart}]
  - name: another line
    logs: {10s: {chat-a: found 1 CUDA device}}
    expect: [{never: unit.restart}]
