# The smallest spec: a service of two nodes behind HAProxy, and whom to tell.
version: 2
services:
  - name: chat
    engine: vllm
    nodes:
      - {name: chat-a, address: 10.0.0.11:8000}
      - {name: chat-b, address: 10.0.0.12:8000}
    traffic:
      kind: haproxy
      socket: /run/haproxy/admin.sock
      backend: be_chat
      requests: /var/lib/haproxy/fettle.sock   # how each request ends: HAProxy tells it here
receivers:
  - {name: oncall, kind: webhook, url: "http://127.0.0.1:9099/hook"}
route: {receiver: oncall}
