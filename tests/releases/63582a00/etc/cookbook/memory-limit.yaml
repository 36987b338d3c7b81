# Restart an engine that leaks memory. `fettle why chat-a` shows how much it has now.
# Mapped weights do not count, but a prompt cache does: set the limit above what a warm engine needs.
# Needs: allow: {units: [engine.service]}
version: 2
services:
  - name: chat
    engine: vllm
    traffic: {kind: gateway, listen: 127.0.0.1:8080}
    nodes:
      - {name: chat-a, address: 127.0.0.1:8000, host: gpu1, unit: engine.service}
playbooks:
  - name: memory-limit
    mode: enforce
    trigger: {when: process.anonymous_memory > 30GiB, for: 5m}
    limits: {max_attempts: 3}
    steps: [{id: restart, action: unit.restart}]
tests:
  - name: a leak
    readings: {0s: {chat-a: {process.anonymous_memory: 31GiB}}}
    expect: [{within: 30m, action: unit.restart}]
  - name: a peak
    readings: {0s: {chat-a: {process.anonymous_memory: 31GiB}}, 4m: {chat-a: {process.anonymous_memory: 20GiB}}}
    expect: [{never: unit.restart}]
