# A lost GPU is reported to your phone. That needs no playbook, and no restart would help.
# Needs, for other faults: allow: {units: [engine.service]}
version: 2
services:
  - name: chat
    engine: vllm
    traffic: {kind: gateway, listen: 127.0.0.1:8080}
    nodes:
      - {name: chat-a, address: 127.0.0.1:8000, host: gpu1, unit: engine.service, gpus: [0]}
receivers: [{name: oncall, kind: ntfy, url: "https://ntfy.sh/YOUR-TOPIC"}]
route: {receiver: oncall}
tests:
  - name: no restart
    sees: {0s: {chat-a: gpu_lost}}
    expect: [{never: unit.restart}]
