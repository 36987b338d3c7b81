version: 1
services:
  - name: chat
    builtin: true
    max_isolated: 3
    nodes:
      - {name: chat-a, address: "127.0.0.1:8001", host: gpu1, zone: az1}
      - {name: chat-b, address: "127.0.0.1:8002", host: gpu1, zone: az1}
      - {name: chat-c, address: "127.0.0.1:8003", host: gpu1, zone: az2}
      - {name: chat-d, address: "127.0.0.1:8005", host: gpu1, zone: az2}
    probes:
      - {name: ready, kind: http, path: /ready, expect_status: 200-204, interval: 200ms}
      - {name: port, kind: tcp, interval: 200ms}
    traffic: {kind: haproxy, socket: /run/fettle/haproxy.sock, backend: be_chat}
  - name: embed
    nodes:
      - {name: embed-a, address: "127.0.0.1:8004"}
playbooks:
  - name: operator-repair
    mode: enforce
    trigger: {verdict: down, services: [chat]}
    steps:
      - {id: out, action: traffic.isolate}
      - {id: tell, action: notify.send, input: {receiver: oncall, text: "${node.name} is repaired"}}
      - id: repair
        action: exec.run
        input: {command: [/bin/sh, -c, "test ${node.name} != chat-c || sleep 600"]}
        timeout: 20m
      - {id: wait, action: wait.healthy}
      - {id: back, action: traffic.restore}
  - name: trial
    trigger: {verdict: down}
    steps:
      - {id: out, action: traffic.isolate}
receivers:
  - {name: oncall, kind: webhook, url: "http://127.0.0.1:9099/hook", retry: {count: 50}}
route: {receiver: oncall}
