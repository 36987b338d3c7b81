# Durations beyond what nanoseconds can count.
# expect: 15:18: services[0].confirm_gap: '9223372036854775807s' is not a valid duration
# expect: 17:40: services[0].probes[0].interval: '9223372036854775808ms' is not a valid duration
# expect: 17:72: services[0].probes[0].timeout: '99999999999999999999999d' is not a valid duration
# expect: 18:40: services[0].probes[1].interval: '106752d' is not a valid duration
# expect: 18:58: services[0].probes[1].timeout: '1000000000m' is not a valid duration
# expect: 19:40: services[0].probes[2].interval: '1 y' is not a valid duration
# expect: 19:54: services[0].probes[2].timeout: 's' is not a valid duration
# expect: 20:40: services[0].probes[3].interval: '1M' is not a valid duration
# expect: 20:53: services[0].probes[3].timeout: '30m1h' is not a valid duration
version: 1
services:
  - name: chat
    nodes: [{name: chat-a, address: 10.0.0.11:8000}]
    confirm_gap: 9223372036854775807s
    probes:
      - {name: a, kind: tcp, interval: 9223372036854775808ms, timeout: 99999999999999999999999d}
      - {name: b, kind: tcp, interval: 106752d, timeout: 1000000000m}
      - {name: c, kind: tcp, interval: 1 y, timeout: s}
      - {name: d, kind: tcp, interval: 1M, timeout: 30m1h}
