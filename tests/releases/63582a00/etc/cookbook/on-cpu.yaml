# Restart Ollama when a part of its model is not on the GPU. Without a loaded model, the condition does not hold.
# `restart_slow` does this by itself, but only for a model that fitted before.
# Needs: allow: {units: [engine.service]}
version: 2
services:
  - name: chat
    engine: ollama
    traffic: {kind: gateway, listen: 127.0.0.1:8080}
    nodes:
      - {name: chat-a, address: 127.0.0.1:11434, host: gpu1, unit: engine.service}
    probes:
      - {name: ps, kind: http, path: /api/ps, json: {size: /models/0/size, vram: /models/0/size_vram}, affects: none}
playbooks:
  - name: on-cpu
    mode: enforce
    trigger: {when: ps.vram < ps.size, for: 1m}
    limits: {max_attempts: 3}
    steps: [{id: restart, action: unit.restart}]
tests:
  - name: on the CPU
    readings: {0s: {chat-a: {ps.size: 4GiB, ps.vram: 0}}}
    expect: [{within: 30m, action: unit.restart}]
  - name: no model
    readings: {0s: {chat-a: {ps.status: 200}}}
    expect: [{never: unit.restart}]
