# A service with a gateway on each of two GPU hosts. Copy this file to /etc/fettle/conf.d/ on the voter.
version: 2
services:
  - name: chat
    engine: vllm
    nodes:
      - {name: chat-a, address: 10.0.0.11:8000, host: gpu1}
      - {name: chat-b, address: 10.0.0.12:8000, host: gpu2}
    traffic:
      kind: gateway
      hosts: [gpu1, gpu2]
      listen: 0.0.0.0:8080   # not the virtual address: only the host that holds it could listen there
