# A service behind LiteLLM. Copy this file to /etc/fettle/conf.d/, and add to /etc/fettle/fettled.yaml:
#   allow: {litellm: [/var/lib/fettle-endpoints/*.json]}
version: 2
services:
  - name: chat
    engine: vllm
    nodes:
      - {name: chat-a, address: 10.0.0.11:8000}
      - {name: chat-b, address: 10.0.0.12:8000}
      - {name: chat-c, address: 10.0.0.13:8000}
    traffic:
      kind: litellm
      file: /var/lib/fettle-endpoints/chat.json
      url: http://127.0.0.1:4000
      requests: /run/fettle/chat.sock   # the plug-in reports here how each request ends
      requests_user: litellm            # the user as which LiteLLM runs
