# The engines of compose.yaml. After an edit: docker compose restart fettle
version: 1
services:
  - name: chat
    engine: vllm
    nodes:
      - {name: engine-a, address: 172.30.77.11:8000, host: host1, container: chat/engine-a}
      - {name: engine-b, address: 172.30.77.12:8000, host: host1, container: chat/engine-b}
    traffic: {kind: haproxy, socket: /var/lib/haproxy/admin.sock, backend: be_chat}
receivers:
  - {name: oncall, kind: webhook, url_secret: oncall_url}
route: {receiver: oncall}
