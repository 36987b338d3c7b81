# Start the virtual machine in which the engine runs. Fettle runs outside it, on gpu1.
# Needs: allow: {exec: [/usr/bin/virsh]}
version: 2
services:
  - name: chat
    engine: vllm
    traffic: {kind: gateway, listen: 127.0.0.1:8080}
    nodes:
      - {name: chat-a, address: 127.0.0.1:8000}
playbooks:
  - name: start-vm
    mode: enforce
    trigger: {verdict: down, class: reachability}
    limits: {max_attempts: 3}
    steps:
      - {id: start, action: exec.run, "on": gpu1, input: {command: [/usr/bin/virsh, start, llm]}}
      - {id: back, action: wait.healthy}
tests:
  - name: it is off
    sees: {0s: {chat-a: refused}}
    expect: [{within: 1m, action: exec.run}]
