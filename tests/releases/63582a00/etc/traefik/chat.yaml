# A service behind Traefik. Copy this file to /etc/fettle/conf.d/, and add to /etc/fettle/fettled.yaml:
#   allow: {traefik: [/etc/traefik/dynamic/*.yaml]}
version: 2
services:
  - name: chat
    engine: vllm
    nodes:
      - {name: chat-a, address: 10.0.0.11:8000}
      - {name: chat-b, address: 10.0.0.12:8000}
      - {name: chat-c, address: 10.0.0.13:8000}
    traffic:
      kind: traefik
      file: /etc/traefik/dynamic/chat.yaml
      service_name: chat
      api: http://127.0.0.1:8081
      requests: /var/log/traefik/access.log
