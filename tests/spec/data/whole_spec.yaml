version: 2
services:
  - name: chat
    engine: vllm                    # profile: endpoints, metric names, identity. generic|vllm|sglang|triton|tgi|llamacpp|ollama
    model: {id: Qwen/Qwen3-32B}     # the served name
    auth: {type: bearer, secret: chat_api_key}          # bearer|basic|header; also tls: {ca, server_name, client_cert, client_key}, headers: {}
    nodes:
      - {name: chat-a, address: 10.0.0.11:8000, host: gpu1, zone: az1, unit: vllm@chat.service, server: vllm1}   # server: its name at the director; default: name
      - {name: chat-b, address: 10.0.0.12:8000, host: gpu2, zone: az2, unit: vllm@chat.service, ports: {metrics: 8002}}
      - name: chat-s
        address: 10.0.0.13:8000
        role: standby
        parts:                      # a tensor-parallel group: one fate, stopped together, started in order
          - {host: gpu3, unit: ray-head.service, gpus: [0, 1]}
          - {host: gpu4, unit: ray-worker.service, gpus: [0, 1]}
    min_healthy: 1                  # no act may lower the healthy nodes in service below this
    max_isolated: 1                 # and max_isolated_percent; of active nodes, rounded down but at least 1 while another is in service
    observers: 3                    # members that watch each node; a majority decides; default min(3, live members)
    probes:                         # beside the profile's; one of the same name changes it
      - {name: live, kind: http, path: /health, interval: 2s, timeout: 5s, fall: 3, rise: 2, start_period: 15m}
      - {name: port, kind: tcp, interval: 500ms, timeout: 2s, fall: 2, rise: 2}
      - name: canary
        kind: inference
        interval: 15s
        timeout: 20s
        request: {path: /v1/completions, prompt: "Repeat exactly: 7 4 1", max_tokens: 8, temperature: 0, stream: true}
        pass: 'tokens >= 1'
        warn: 'ttft > duration("5s")'                    # degraded
      - {name: traffic, kind: director, interval: 100ms, outlier: {latency: 3.0, errors: 20%}}
    traffic:                        # how requests reach the nodes
      kind: haproxy                 # haproxy|nginx|nftables|address|etcd|file
      requests: /var/lib/haproxy/fettle.sock             # HAProxy's request log, a datagram for each request; inside its chroot; optional
      hosts: [gpu1]                 # members that own these directors; default: the voters whose allow holds the socket
      socket: /run/haproxy/admin.sock                    # or host:port
      backend: be_chat              # or a list
      drain_timeout: 5m
    slo: {availability: 99.99%, window: 30d}
playbooks:
  - name: replace-sick-node
    mode: enforce                   # observe | approve | enforce; default observe
    priority: 0
    trigger: {verdict: down, services: [chat]}           # healthy|degraded|down|manual; class: [progress], reason: [wrong_model], for: 10s
    conditions: ["service.healthy >= 1", "node.admin != 'maintenance'"]
    throttle: {once_within: 10m, group_by: [node]}
    concurrency: {group: service, max: 1}
    limits: {max_attempts: 2, window: 1h, deadline: 20m}
    steps:
      - {id: switch, action: traffic.isolate, timeout: 5s, retry: {count: 2, delay: 200ms, backoff: 2.0}}
      - {id: tell, action: notify.send, input: {receiver: oncall, severity: critical, text: "${node.name} is down: ${incident.reason}"}, on_failure: continue}
      - {id: promote, action: service.promote, if: "standby.verdict == 'healthy'", timeout: 60s, on_failure: continue}
      - {id: heal, action: unit.restart, timeout: 10m, retry: {count: 1, delay: 30s}, on_failure: continue}
      - {id: back, action: wait.healthy, on_failure: escalate}
      - {id: return, action: traffic.restore}
    verify: {probe: canary, count: 2, within: 60s}
    on_failure: {rollback: false, notify: oncall}
receivers:
  - name: oncall
    kind: webhook                   # webhook|slack|feishu|dingtalk|wecom|pagerduty|alertmanager|email
    url: http://127.0.0.1:9099/hook # or url_secret: oncall_url
    sign_secret: oncall_key         # HMAC-SHA256 of the body in X-Fettle-Signature
    retry: {count: 8, delay: 1s, backoff: 2.0}
route: {receiver: oncall, group_by: [service], group_wait: 2s, warn_after: 2m, repeat_interval: 4h, inhibit: [host, service]}
deadman: {receiver: oncall, interval: 1m}                # a heartbeat; when it stops, the receiver raises the alarm
rollouts:
  - {name: chat-v2, service: chat, strategy: rolling, share: 1, change: {action: exec.run, input: {command: [/usr/local/lib/fettle/set-model, v2]}}, verify: {for: 2m}}   # rolling|blue_green|weighted {steps: [5%, 25%, 50%, 100%]}
drills:
  - {name: kill-one, service: chat, fault: unit.kill, schedule: "monthly, tuesday 10:00", location: Europe/Berlin, expect: {detected: 1s, out: 2s, requests_lost: 5}}
maintenance:
  - {name: patch, nodes: [chat-b], weekdays: [sunday], times: "02:00-04:00", location: Europe/Berlin}
