# Keys without a value.
# expect: 13:9: services[0].nodes[0].name: it has no value
# expect: 14:9: services[0].nodes[0].address: it has no value
# expect: 15:5: services[0].engine: it has no value
# expect: 16:5: services[0].min_healthy: it has no value
# expect: 17:5: services[0].confirm_gap: it has no value
# expect: 18:5: services[0].traffic: it has no value
# expect: 19:1: route: it has no value
version: 1
services:
  - name: chat
    nodes:
      - name:
        address:
    engine:
    min_healthy:
    confirm_gap:
    traffic:
route:
