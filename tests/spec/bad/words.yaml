# Words that are near to the known ones.
# expect: 12:13: services[0].engine: 'vlmm' is not known here ... did you mean "vllm"?
# expect: 14:37: services[0].probes[0].class: 'servce' is not known here ... did you mean "service"?
# expect: 14:54: services[0].probes[0].affects: 'dwn' is not known here ... did you mean "down"?
# expect: 17:11: playbooks[0].mode: 'enfroce' is not known here ... did you mean "enforce"?
# expect: 18:24: playbooks[0].trigger.verdict: 'donw' is not known here ... did you mean "down"?
# expect: 19:60: playbooks[0].steps[0].on_failure: 'contnue' is not known here ... did you mean "continue"?
version: 1
services:
  - name: chat
    nodes: [{name: chat-a, address: 10.0.0.11:8000}]
    engine: vlmm
    probes:
      - {name: a, kind: tcp, class: servce, affects: dwn}
playbooks:
  - name: out
    mode: enfroce
    trigger: {verdict: donw}
    steps: [{id: out, action: traffic.isolate, on_failure: contnue}]
