# Containers that nobody could restart.
# expect: 9:80: services[0].nodes[0].container: there is a `unit` too ... either `unit` or `container`
# expect: 10:54: services[0].nodes[1].container: nobody can restart it: 'b' has no host
# expect: 11:64: services[0].nodes[2].container: 'vllm/vllm-openai:latest' does not fit ... PROJECT/SERVICE
version: 1
services:
  - name: chat
    nodes:
      - {name: a, address: "10.0.0.1:80", host: m, unit: a.service, container: a}
      - {name: b, address: "10.0.0.2:80", container: b}
      - {name: c, address: "10.0.0.3:80", host: m1, container: vllm/vllm-openai:latest}
