# Restart the engine each night. Running requests end first, and new ones wait at the gateway.
# Needs: allow: {units: [engine.service]}
version: 2
services:
  - name: chat
    engine: vllm
    traffic: {kind: gateway, listen: 127.0.0.1:8080}
    nodes:
      - {name: chat-a, address: 127.0.0.1:8000, host: gpu1, unit: engine.service}
playbooks:
  - name: nightly
    mode: enforce
    trigger: {schedule: daily 04:00, location: Europe/Berlin}
    steps: [{id: restart, action: unit.restart}]
tests:
  - name: it is restarted
    schedules: {10s: {nightly: chat-a}}
    expect: [{within: 30m, action: unit.restart}]
