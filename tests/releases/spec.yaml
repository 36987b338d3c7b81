version: 2
services:
  - name: chat
    engine: generic
    slo: {availability: 99.9%, window: 30d}
    nodes:
      - {name: chat-a, address: "127.0.0.1:8001", host: gpu1, zone: az1}
      - {name: chat-b, address: "127.0.0.1:8002", host: gpu1, zone: az1}
      - {name: chat-c, address: "127.0.0.1:8003", zone: az2}
    traffic: {kind: haproxy, socket: /run/fettle/haproxy.sock, backend: be_chat}
  - name: embed
    engine: generic
    model: {id: embed, previous: embed-v0}
    agreement: enforce
    divert: false
    hang_after: 5m
    errors: {"licence * expired": Call the vendor.}
    probes: [{name: canary, kind: inference, interval: 2s, request: {kind: embeddings}}]
    nodes:
      - {name: embed-a, address: "127.0.0.1:8004", host: gpu1, unit: embed.service, gpus: ["0"]}
  - name: watched
    engine: generic
    mode: observe
    judge_by_work: true
    probes: [{name: job, kind: http, path: /v1/embeddings, body: {input: a}, contains: data, finite: true}]
    nodes:
      - {name: watched-a, address: "localhost:8002", host: gpu1, restart_command: [/usr/local/bin/restart-engine, "a b"], restart_user: alice}
playbooks:
  - name: tell
    mode: enforce
    trigger: {verdict: manual}
    conditions: node.name != ""
    steps:
      - {id: wait, action: wait.healthy, timeout: 20s}
      - {id: tell, action: notify.send, input: {receiver: oncall, severity: info, text: "${node.name} is well"}}
  - name: weekly
    protective: false
    trigger: {schedule: "weekly, sunday 04:00", location: UTC}
    steps: [{id: warm, on: gpu1, action: http.request, input: {url: "http://127.0.0.1:9099/warm", method: POST, body: {node: "${node.name}"}}}]
rollouts:
  - name: embed-v2
    service: embed
    new_model: true
    change:
      action: exec.run
      input: {command: [/usr/local/lib/fettle/set-model, v2]}
      compensate: {action: exec.run, input: {command: [/usr/local/lib/fettle/set-model, v1]}}
drills:
  - {name: kill-one, service: embed, fault: unit.kill, expect: {detected: 1s}}
maintenance:
  - {name: patch, nodes: [chat-a], weekdays: [sunday], times: "02:00-02:01", location: UTC}
receivers:
  - {name: oncall, kind: webhook, url: "http://127.0.0.1:9099/hook"}
  - {name: phone, kind: ntfy, url: "http://127.0.0.1:9099/fettle"}
route: {receiver: oncall, warn_after: 0s}
