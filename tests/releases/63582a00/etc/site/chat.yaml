# The site that the playbooks of etc/playbooks are tried with. See in a second what one does:
#   fettle test site playbooks/crash.yaml
# For your own nodes: fettle test /etc/fettle/conf.d, with the names of your nodes in the tests.
version: 2
services:
  - name: chat
    engine: vllm
    nodes:
      - {name: chat-a, address: 10.0.0.11:8000, host: gpu1, unit: vllm@chat.service}
      - {name: chat-b, address: 10.0.0.12:8000, host: gpu2, unit: vllm@chat.service}
      - {name: chat-c, address: 10.0.0.13:8000, host: gpu3, unit: vllm@chat.service}
    probes:
      - name: disk
        kind: metrics
        port: 9100   # node_exporter
        class: hardware
        affects: degraded
        interval: 10s
        metrics: {free: 'node_filesystem_avail_bytes{mountpoint="/"}'}
        warn: free < 20000000000
    traffic: {kind: haproxy, socket: /run/haproxy/admin.sock, backend: be_chat, hosts: [lb1]}
  - name: embed
    engine: vllm
    nodes:
      - {name: embed-a, address: 10.0.0.21:8000, host: gpu4, unit: vllm@embed.service}
      - {name: embed-b, address: 10.0.0.22:8000, host: gpu5, unit: vllm@embed.service}
      - {name: embed-s, address: 10.0.0.23:8000, host: gpu6, unit: vllm@embed.service, role: standby}
    traffic: {kind: haproxy, socket: /run/haproxy/admin.sock, backend: be_embed, hosts: [lb1]}
receivers:
  - {name: oncall, kind: webhook, url: "http://127.0.0.1:9099/hook"}
  - {name: sites, kind: webhook, url: "http://10.0.0.6:8080/sites/here"}
route: {receiver: oncall}
