# A standby has taken over, so there is time: look at the failed machine before anybody relies on it again.
# Fettle by itself restarts the node. It is the next standby at once then, even if its GPU is still broken.
# Needs: a node with `role: standby`, `host` and `unit` at each node, `allow: {units, exec}` there, and your program
# that tests a GPU (such as dcgmi diag -r 2). If that fails, the run pauses: fettle resume RUN, once it is mended.
version: 2
playbooks:
  - name: standby
    mode: observe
    priority: 40
    trigger: {verdict: down, services: [embed]}
    conditions: [service.healthy >= 1]
    limits: {max_attempts: 2, window: 6h}
    steps:
      - {id: out, action: traffic.isolate}
      - {id: keep, action: evidence.collect, timeout: 20s, on_failure: continue}
      - {id: stop, action: unit.stop}
      - {id: check, action: exec.run, timeout: 15m, on_failure: pause, input: {command: [/usr/local/lib/fettle/check-gpu, "${node.name}"]}}
      - {id: start, action: unit.start}
      - {id: back, action: wait.healthy}
tests:
  - name: the standby serves while the failed machine is tested
    service: embed
    sees: {0s: {embed-a: refused}, 5m: {embed-a: healthy}}
    expect:
      - {within: 10s, action: traffic.restore, node: embed-s}
      - {within: 30s, action: exec.run, node: embed-a, step: check}
      - {within: 30s, action: unit.start, node: embed-a}
      - {never: traffic.restore, node: embed-a}
  - name: a machine with a broken GPU is not the next standby
    service: embed
    sees: {0s: {embed-a: refused}}
    fails: {check: "GPU 3: diagnostic failed"}
    expect: [{never: unit.start}, {never: traffic.restore, node: embed-a}]
