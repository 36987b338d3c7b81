# Make room for another program on the GPU, and return when it has left.
# Needs: allow: {units: [engine.service]}
version: 2
services:
  - name: chat
    engine: llamacpp
    traffic: {kind: gateway, listen: 127.0.0.1:8080}
    nodes:
      - {name: chat-a, address: 127.0.0.1:8000, host: gpu1, unit: engine.service, gpus: [0]}
playbooks:
  - name: vram-full
    mode: enforce
    trigger: {when: gpu.memory_percent > 95 && gpu.others_memory_percent > 20, for: 1m}
    limits: {max_attempts: 3}
    steps: [{id: stop, action: unit.stop}]
  - name: vram-free
    mode: enforce
    trigger: {when: gpu.memory_percent < 20, for: 5m}
    conditions: [node.stopped]
    steps: [{id: start, action: unit.start}, {id: back, action: wait.healthy}]
tests:
  - name: the stop holds until there is room
    readings: {0s: {chat-a: {gpu.memory_percent: 99, gpu.others_memory_percent: 30}}, 10m: {chat-a: {gpu.memory_percent: 5}}}
    sees: {70s: {chat-a: refused}, 16m: {chat-a: healthy}}
    expect: [{within: 70s, action: unit.stop}, {within: 16m, action: unit.start}, {never: unit.restart}]
  - name: an engine that fills the GPU by itself goes on
    readings: {0s: {chat-a: {gpu.memory_percent: 99, gpu.others_memory_percent: 2}}}
    expect: [{never: unit.stop}]
  - name: so does one whose share is not known
    readings: {0s: {chat-a: {gpu.memory_percent: 99}}}
    expect: [{never: unit.stop}]
