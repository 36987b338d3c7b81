# A service behind nginx. Copy this file to /etc/fettle/conf.d/, and add to /etc/fettle/fettled.yaml:
#   allow: {nginx: [/etc/nginx/fettle/*.conf]}
version: 2
services:
  - name: chat
    engine: vllm
    nodes:
      - {name: chat-a, address: 10.0.0.11:8000}
      - {name: chat-b, address: 10.0.0.12:8000}
      - {name: chat-c, address: 10.0.0.13:8000}
    traffic:
      kind: nginx
      file: /etc/nginx/fettle/chat.conf
      pid_file: /run/nginx.pid
      requests: /run/fettle/chat.sock   # nginx logs here how each request ends
