# With unified memory, cached weights can count as used, so that the next start fails. This frees them first.
# Needs: drop-cache.sh in /usr/local/lib/fettle, and allow: {units: [engine.service], exec: [/usr/local/lib/fettle/drop-cache.sh]}
version: 2
services:
  - name: chat
    engine: vllm
    traffic: {kind: gateway, listen: 127.0.0.1:8080}
    nodes:
      - {name: chat-a, address: 127.0.0.1:8000, host: gpu1, unit: engine.service}
playbooks:
  - name: page-cache
    mode: enforce
    trigger: down
    limits: {max_attempts: 3}
    steps:
      - {id: stop, action: unit.stop}
      - {id: free, action: exec.run, on_failure: continue, input: {command: [/usr/local/lib/fettle/drop-cache.sh, /srv/models]}}
      - {id: start, action: unit.start}
      - {id: back, action: wait.healthy}
tests:
  - name: it starts even if the script fails
    sees: {0s: {chat-a: refused}}
    fails: {free: exit code 1}
    expect: [{within: 1m, action: exec.run}, {within: 1m, action: unit.start}]
