# Test a node's GPU while a standby serves its users: fettle run switch-over --node embed-a
# The standby comes first, so this works for a service's only active node too. If the test fails, the run pauses and
# the standby goes on serving: fettle resume RUN switches back.
# Needs: a node with `role: standby`, `host` at each node, `allow: {exec}` there, a webhook receiver, and your program.
version: 2
playbooks:
  - name: switch-over
    mode: observe
    trigger: manual
    steps:
      - {id: switch, action: service.promote}
      - {id: out, action: traffic.isolate}
      - {id: switched, action: notify.send, input: {receiver: sites, severity: info, text: "A standby serves for ${node.name}."}}
      - {id: idle, action: wait.idle}
      - {id: check, action: exec.run, timeout: 15m, on_failure: pause, input: {command: [/usr/local/lib/fettle/check-gpu, "${node.name}"]}}
      - {id: healthy, action: wait.healthy}
      - {id: back, action: traffic.restore}
      - {id: returned, action: notify.send, input: {receiver: sites, severity: info, text: "${node.name} serves again."}}
tests:
  - name: the traffic goes to the standby, and comes back
    service: embed
    starts: {10s: {switch-over: embed-a}}
    expect:
      - {within: 15s, action: traffic.restore, node: embed-s}
      - {within: 15s, action: traffic.isolate, node: embed-a}
      - {within: 15s, action: notify.send, step: switched}
      - {within: 1m, action: traffic.restore, node: embed-a}
      - {within: 1m, action: notify.send, step: returned}
      - {never: traffic.isolate, node: embed-b}
  - name: a node that fails its test gets no traffic back
    service: embed
    starts: {10s: {switch-over: embed-a}}
    fails: {check: "GPU 3: diagnostic failed"}
    expect: [{within: 15s, action: traffic.restore, node: embed-s}, {never: traffic.restore, node: embed-a}]
  - name: without a warm standby the node keeps its traffic
    service: embed
    sees: {0s: {embed-s: refused}}
    starts: {30s: {switch-over: embed-a}}
    expect: [{never: traffic.isolate, node: embed-a}, {never: notify.send}]
