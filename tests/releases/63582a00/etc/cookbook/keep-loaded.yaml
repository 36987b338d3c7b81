# Load a model whenever Ollama has none.
# Needs: allow: {units: [engine.service], exec: [/usr/local/bin/ollama], users: [ollama], env: [OLLAMA_HOST]}
version: 2
services:
  - name: chat
    engine: ollama
    traffic: {kind: gateway, listen: 127.0.0.1:8080}
    nodes:
      - {name: chat-a, address: 127.0.0.1:11434, host: gpu1, unit: engine.service}
    probes:
      - {name: ps, kind: http, path: /api/ps, json: {model: /models/0/name}, affects: none}
playbooks:
  - name: keep-loaded
    mode: enforce
    trigger: {when: "has(ps.status) && !has(ps.model)", for: 30s}
    limits: {max_attempts: 20}
    steps:
      - id: load
        action: exec.run
        timeout: 5m
        input: {command: [/usr/local/bin/ollama, run, llama3.2, hi], user: ollama, env: {OLLAMA_HOST: "${node.address}"}}
tests:
  - name: no model
    readings: {0s: {chat-a: {ps.status: 200}}}
    expect: [{within: 1m, action: exec.run}]
  - name: a model
    readings: {0s: {chat-a: {ps.status: 200, ps.model: "llama3.2"}}}
    expect: [{never: exec.run}]
