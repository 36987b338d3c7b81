# Use an existing check as a probe. After three exits with code 2, the node is down and is restarted.
# Needs: allow: {units: [engine.service], exec: [/usr/lib/nagios/plugins/check_http]}
version: 2
services:
  - name: chat
    engine: vllm
    traffic: {kind: gateway, listen: 127.0.0.1:8080}
    nodes:
      - {name: chat-a, address: 127.0.0.1:8000, host: gpu1, unit: engine.service}
    probes:
      - name: models
        kind: exec
        command: [/usr/lib/nagios/plugins/check_http, -I, 127.0.0.1, -p, "${node.port}", -u, /v1/models, -s, '"id"']
tests:
  - name: a critical result
    sees: {0s: {chat-a: {models: bad_body}}}
    expect: [{within: 15m, action: unit.restart}]
  - name: an unknown result
    sees: {0s: {chat-a: {models: cannot_probe}}}
    expect: [{never: unit.restart}]
