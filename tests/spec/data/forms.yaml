# The other ways to write a spec: docs/reference/spec.md, "Accepted forms".
version: 1
x-probe: &probe {kind: HTTP, interval: 0.5s, timeout: 1m30s}
services:
  - name: chat
    engine: llama.cpp
    model: Qwen/Qwen3-32B
    builtin: False
    divert: "Off"
    slo: 99.9%
    nodes:
      - {name: a, address: "http://10.0.0.11:8000/v1"}
    probes:
      - {<<: *probe, name: ready, start_period: 0, warn: 'total > duration("1.5s")'}
---
version: 1
receivers: [{name: oncall, kind: Webhook, url: "HTTP://127.0.0.1:9099/hook"}]
route: oncall
playbooks:
  - {name: out, mode: Observe, trigger: DOWN, steps: [{id: out, action: Traffic.Isolate}]}
maintenance: [{name: patch, nodes: [a], weekdays: [Sun], times: "2:00 - 4:00"}]
tests:
  - {name: t, sees: {1m30s: {a: Timeout}}, expect: [{within: 2.5m, action: Traffic.Isolate}]}
