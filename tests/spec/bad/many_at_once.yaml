# Errors of every section, told in one go.
# expect: 16:10: version: '3' is not a version of this language
# expect: 18:11: services[0].name: 'chat a' is not a valid name
# expect: 19:13: services[0].engine: 'vlm' is not known here ... did you mean "vllm"?
# expect: 20:37: services[0].nodes[0].address: '10.0.0.11' is not a valid address
# expect: 21:18: services[0].min_healthy: 'many' is not a whole number
# expect: 22:14: services[0].builtin: 'maybe' is not known here
# expect: 23:38: services[0].traffic.socket: 'run/haproxy.sock' does not fit
# expect: 23:65: services[0].traffic.backend: a list does not fit
# expect: 26:11: playbooks[0].mode: 'enforc' is not known here ... did you mean "enforce"?
# expect: 27:24: playbooks[0].trigger.verdict: 'sick' is not known here
# expect: 27:41: playbooks[0].trigger.services[0]: there is no service named 'chta'
# expect: 28:31: playbooks[0].steps[0].action: 'traffic.isolat' is not known here ... did you mean "traffic.isolate"?
# expect: 30:26: receivers[0].kind: 'webhok' is not known here ... did you mean "webhook"?
# expect: 31:19: route.receiver: there is no receiver named 'onkall' ... did you mean "oncall"?
version: 3
services:
  - name: chat a
    engine: vlm
    nodes: [{name: chat-a, address: 10.0.0.11}]
    min_healthy: many
    builtin: maybe
    traffic: {kind: haproxy, socket: run/haproxy.sock, backend: []}
playbooks:
  - name: isolate
    mode: enforc
    trigger: {verdict: sick, services: [chta]}
    steps: [{id: out, action: traffic.isolat}]
receivers:
  - {name: oncall, kind: webhok, url: "http://127.0.0.1:9099/hook"}
route: {receiver: onkall}
