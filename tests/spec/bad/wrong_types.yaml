# A list, a map or a text where something else belongs.
# expect: 15:10: version: a list is not a version of this language
# expect: 17:5: services[0]: 'chat' was given
# expect: 18:11: services[1].name: a map was given
# expect: 19:12: services[1].nodes: 'chat-a' was given
# expect: 20:13: services[1].probes: a map was given
# expect: 21:14: services[1].traffic: 'haproxy' was given
# expect: 22:14: services[1].builtin: '1' is not known here
# expect: 23:18: services[1].min_healthy: a list is not a whole number
# expect: 24:16: services[1].observers: '1.5' is not a whole number
# expect: 25:12: playbooks: 'out' was given
# expect: 29:10: receivers[0].url: the value does not fit
# expect: 30:12: receivers[0].retry: '3' was given
# expect: 31:8: route: a list was given
version: [1]
services:
  - chat
  - name: {first: chat}
    nodes: chat-a
    probes: {live: http}
    traffic: haproxy
    builtin: 1
    min_healthy: [1]
    observers: 1.5
playbooks: out
receivers:
  - name: oncall
    kind: webhook
    url: [a, b]
    retry: 3
route: [oncall]
