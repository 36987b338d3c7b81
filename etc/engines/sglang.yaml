# SGLang. Loading a model takes minutes; its port is closed, and then /health gives 503 while it
# warms up. /health takes a second at least: an idle server writes a token for it. It gives 503
# after 20 s without any output, so also while generation is paused. A request after
# /release_memory_occupation may crash it, and its /health stays green. The counters are there with
# --enable-metrics: in 1.0 these two move with each step, also without CUDA graphs. How many
# requests run is told only every 40 steps, which is too late to go by.
version: 1
engines:
  - name: sglang
    title: SGLang
    recognize:
      - {path: /metrics, line: "sglang:", rank: 1}
      - {path: /v1/models, json: {/data/0/owned_by: sglang}}
    names: [sglang]
    commands: [sglang serve, sglang.launch_server]
    ports: [30000]
    host: {flags: [--host], default: 127.0.0.1, names: all, wildcard: own}
    port: {flags: [--port], default: "30000"}
    config_flags: [--config]
    key_from: [--api-key]
    # The servers for its peers and for gRPC listen at --host too. The gateway speaks no HTTP/2.
    immovable_with: [--disaggregation-mode=prefill, --disaggregation-mode=decode, --encoder-only,
                     --grpc-mode, --smg-grpc-mode, --grpc-port, SGLANG_GRPC_PORT, --enable-http2]
    certificate: {flags: [--ssl-certfile, --ssl_certfile]}
    parts:
      count_flags: [--nnodes]
      rank_flags: [--node-rank]
      head_flags: [--dist-init-addr, --nccl-init-addr]
    probes:
      - {name: live, kind: http, path: /health, timeout: 25s, start_period: 15m}
      - {name: port, kind: tcp, interval: 500ms, timeout: 2s, fall: 2}
      - {name: traffic, kind: director, interval: 100ms}
      - name: progress
        kind: engine
        interval: 5s
        fall: 1
        rise: 1
        heartbeat: ["sglang:cuda_graph_passes_total", "sglang:realtime_tokens_total"]
        kv: "sglang:token_usage"
      - name: canary
        kind: inference
        interval: 15s
        timeout: 10s
        fall: 2
        rise: 1
        revision: {path: /model_info, json: /weight_version}
