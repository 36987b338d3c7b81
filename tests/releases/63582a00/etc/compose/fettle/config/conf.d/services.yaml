# Written by `fettle setup --compose`. The container has the folder config at /etc/fettle.
# You may edit this file; then run `docker compose restart fettled`. That cuts no request.
# All keys: /usr/share/doc/fettle/docs/reference/spec.md
version: 2
services:
  # Servers that can stand in for each other.
  - name: chat
    # Selects the probes. Chosen because /metrics responds as vLLM does.
    engine: vllm
    # From /v1/models. Another model is a fault, so edit this before you switch.
    model: {id: chat}
    nodes:
      # Runs on this host. Fettle restarts the container when the node fails.
      - {name: engine-a, host: gpu1, container: llm/engine-a, port: 8000}
      - {name: engine-b, host: gpu1, container: llm/engine-b, port: 8000}
    # Fettle's gateway takes this service's requests here.
    traffic: {kind: gateway, listen: "127.0.0.1:8080", keep_alive: true}
    # To only alert, and record what Fettle would do, uncomment the next line.
    # mode: observe
receivers:
  # The URL may hold a token, so it is kept in /etc/fettle/secrets/oncall_url.
  - {name: oncall, kind: webhook, url_secret: oncall_url}
# All alerts go to this receiver.
route: {receiver: oncall}
# No drill for chat: it needs systemd on the host.
