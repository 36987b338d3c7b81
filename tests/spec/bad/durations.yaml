# Durations without a unit, with a strange one, too short and too long.
# expect: 13:18: services[0].confirm_gap: '25' is not a valid duration ... did you mean "25s"?
# expect: 15:40: services[0].probes[0].interval: '2sek' is not a valid duration
# expect: 15:55: services[0].probes[0].timeout: '5ms' is out of range
# expect: 16:40: services[0].probes[1].interval: '1m30' is not a valid duration
# expect: 16:55: services[0].probes[1].timeout: '30d' is out of range
# expect: 17:44: services[0].probes[2].start_period: '-1s' is not a valid duration
# expect: 17:59: services[0].probes[2].interval: a list is not a valid duration
version: 1
services:
  - name: chat
    nodes: [{name: chat-a, address: 10.0.0.11:8000}]
    confirm_gap: 25
    probes:
      - {name: a, kind: tcp, interval: 2sek, timeout: 5ms}
      - {name: b, kind: tcp, interval: 1m30, timeout: 30d}
      - {name: c, kind: tcp, start_period: -1s, interval: [1s]}
