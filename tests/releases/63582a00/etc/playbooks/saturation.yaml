# The whole service is full: its nodes refuse requests. Ask your autoscaler for one more.
# Fettle by itself only alerts: no node is at fault, and to take one out would make it worse.
# Needs: `host` at each node, and `allow: {http: [RANGE]}` there with the address of the autoscaler. A
# new node gets no traffic until you add it to the files and run `fettle apply`.
version: 2
playbooks:
  - name: saturation
    mode: observe
    trigger: {verdict: degraded, reason: [full], for: 30s}
    conditions: [service.healthy == 0]
    throttle: {once_within: 15m, group_by: service}
    limits: {max_attempts: 4, group: service, window: 2h}
    steps:
      - id: grow
        action: http.request
        retry: {count: 3, delay: 5s, backoff: 2}
        input:
          url: http://10.0.0.5:8080/v1/scale
          method: POST
          headers: {Content-Type: application/json, Idempotency-Key: "fettle-${run.id}"}
          body: '{"service": "${service.name}", "add": 1}'
tests:
  - name: a service that is full grows by one server, and no more for a while
    service: chat
    sees: {0s: {chat-a: full, chat-b: full, chat-c: full}, 5m: {chat-a: healthy, chat-b: healthy, chat-c: healthy}}
    expect:
      - {within: 3m, action: http.request, step: grow}
      - {never: traffic.isolate}
      - {never: unit.restart}
  - name: a standby that waits is no reserve for a service that is full
    service: embed
    sees: {0s: {embed-a: full, embed-b: full}}
    expect: [{within: 3m, action: http.request, step: grow}]
  - name: one full server is no lack of servers
    service: chat
    sees: {0s: {chat-a: full}}
    expect: [{never: http.request}, {never: traffic.isolate}]
