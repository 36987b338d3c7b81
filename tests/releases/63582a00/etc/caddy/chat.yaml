# A service behind Caddy. Copy this file to /etc/fettle/conf.d/, and add to /etc/fettle/fettled.yaml:
#   allow: {file: [/var/lib/fettle-endpoints/*.caddy], exec: [/etc/caddy/reload]}
version: 2
services:
  - name: chat
    engine: vllm
    nodes:
      - {name: chat-a, address: 10.0.0.11:8000}
      - {name: chat-b, address: 10.0.0.12:8000}
      - {name: chat-c, address: 10.0.0.13:8000}
    traffic:
      kind: file
      file: /var/lib/fettle-endpoints/chat.caddy
      template:
        before:
          - "to {addresses}"
          - "lb_policy weighted_round_robin {weights}"
      reload: [/etc/caddy/reload]
