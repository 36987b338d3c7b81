# Addresses that name no host and port.
# expect: 15:28: services[0].nodes[0].address: '10.0.0.11' is not a valid address
# expect: 16:28: services[0].nodes[1].address: '10.0.0.11:0' is not a valid address
# expect: 17:28: services[0].nodes[2].address: '10.0.0.11:65536' is not a valid address
# expect: 18:28: services[0].nodes[3].address: ':http' is not a valid address
# expect: 19:28: services[0].nodes[4].address: 'fe80::1:8000' is not a valid address
# expect: 20:28: services[0].nodes[5].address: 'ftp://10.0.0.11:8000' is not a valid address: its scheme
# expect: 21:28: services[0].nodes[6].address: 'ho st:8000' is not a valid address
# expect: 22:28: services[0].nodes[7].address: a list is not a valid address
# expect: 23:28: services[0].nodes[8].address: '[10.0.0.11:8000' is not a valid address
version: 1
services:
  - name: chat
    nodes:
      - {name: a, address: 10.0.0.11}
      - {name: b, address: "10.0.0.11:0"}
      - {name: c, address: "10.0.0.11:65536"}
      - {name: d, address: ":http"}
      - {name: e, address: "fe80::1:8000"}
      - {name: f, address: "ftp://10.0.0.11:8000"}
      - {name: g, address: "ho st:8000"}
      - {name: h, address: [10.0.0.11, 8000]}
      - {name: i, address: "[10.0.0.11:8000"}
