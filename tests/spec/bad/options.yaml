# Options of a kind that do not fit.
# expect: 17:37: services[0].probes[0].path: 'health' does not fit
# expect: 18:37: services[0].probes[1].path: '/a b' does not fit
# expect: 19:30: services[0].probes[2].path: unknown key 'path'
# expect: 20:38: services[0].traffic.socket: 'admin.sock' does not fit
# expect: 20:59: services[0].traffic.backend: a map does not fit
# expect: 25:77: playbooks[0].steps[0].input.severity: 'loud' is not known here
# expect: 26:52: playbooks[0].steps[1].input.text: unknown key 'text'
# expect: 28:40: receivers[0].url: the value does not fit
# expect: 29:5: receivers[1]: both url and url_secret are given
# expect: 30:44: receivers[2].url_secret: the value does not fit
version: 1
services:
  - name: chat
    nodes: [{name: chat-a, address: 10.0.0.11:8000}]
    probes:
      - {name: a, kind: http, path: health}
      - {name: b, kind: http, path: "/a b"}
      - {name: e, kind: tcp, path: /health}
    traffic: {kind: haproxy, socket: admin.sock, backend: {be: chat}}
playbooks:
  - name: tell
    trigger: {verdict: down}
    steps:
      - {id: tell, action: notify.send, input: {receiver: oncall, severity: loud}}
      - {id: out, action: traffic.isolate, input: {text: now}}
receivers:
  - {name: oncall, kind: webhook, url: "ftp://127.0.0.1/hook"}
  - {name: both, kind: webhook, url: "http://127.0.0.1/", url_secret: hook}
  - {name: sly, kind: webhook, url_secret: ../../etc/passwd}
