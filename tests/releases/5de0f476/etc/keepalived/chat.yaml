# A service behind two gateways. Copy this file to /etc/fettle/conf.d/ on the three voters.
version: 1
services:
  - name: chat
    engine: vllm
    nodes:
      - {name: chat-a, address: 10.0.0.11:8000}
      - {name: chat-b, address: 10.0.0.12:8000}
    traffic:
      kind: gateway
      hosts: [lb1, lb2]
      listen: 0.0.0.0:8080   # not the virtual address: only the host that holds it could listen there
