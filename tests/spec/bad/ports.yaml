# Ports that no socket has.
# expect: 13:28: services[0].nodes[0].address: '10.0.0.11:70000' is not a valid address
# expect: 14:28: services[0].nodes[1].address: '10.0.0.11:-1' is not a valid address
# expect: 15:28: services[0].nodes[2].address: '10.0.0.11:8000a' is not a valid address
# expect: 16:28: services[0].nodes[3].address: '10.0.0.11:+80' is not a valid address
# expect: 17:28: services[0].nodes[4].address: '10.0.0.11:' is not a valid address
# expect: 18:28: services[0].nodes[5].address: '10.0.0.11:8000/prefix' is not a valid address
# expect: 19:38: services[0].traffic.socket: '10.0.0.1:99999' does not fit
version: 1
services:
  - name: chat
    nodes:
      - {name: a, address: 10.0.0.11:70000}
      - {name: b, address: 10.0.0.11:-1}
      - {name: c, address: 10.0.0.11:8000a}
      - {name: d, address: 10.0.0.11:+80}
      - {name: e, address: "10.0.0.11:"}
      - {name: f, address: 10.0.0.11:8000/prefix}
    traffic: {kind: haproxy, socket: "10.0.0.1:99999", backend: be_chat}
