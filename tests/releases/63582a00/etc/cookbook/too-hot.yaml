# Send a warning when the GPU is hot, with a program's output.
# Needs: allow: {units: [engine.service], exec: [/usr/bin/uptime]}
version: 2
services:
  - name: chat
    engine: vllm
    traffic: {kind: gateway, listen: 127.0.0.1:8080}
    nodes:
      - {name: chat-a, address: 127.0.0.1:8000, host: gpu1, unit: engine.service, gpus: [0]}
playbooks:
  - name: too-hot
    mode: enforce
    trigger: {when: gpu.temperature > 85, for: 2m}
    limits: {max_attempts: 3}
    steps:
      - {id: load, action: exec.run, input: {command: [/usr/bin/uptime]}}
      - id: tell
        action: notify.send
        input: {receiver: oncall, severity: warning, text: "The GPU has ${gpu.temperature} degrees. ${steps.load.output}"}
receivers: [{name: oncall, kind: ntfy, url: "https://ntfy.sh/YOUR-TOPIC"}]
route: {receiver: oncall}
tests:
  - name: heat only notifies
    readings: {0s: {chat-a: {gpu.temperature: 91}}}
    expect: [{within: 3m, action: notify.send}, {never: unit.restart}]
