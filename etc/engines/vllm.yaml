# vLLM. Loading a model takes minutes; until then its port is closed. Its /health says little: 200
# while its engine hangs, sleeps or is paused. If the engine has crashed it gives 500 (0.10) or 503
# (newer), and the server exits with 0. The gauges change only when a step has ended.
# Before 0.9.2 the memory has another name, gpu_cache_usage_perc, which the probe reads in its
# place. The series for `asleep` came with 0.11.1 and miss a pause, so the probe also asks
# /is_sleeping and /is_paused. Up to 0.16 a request may crash an engine that sleeps.
version: 1
engines:
  - name: vllm
    title: vLLM
    recognize:
      - {path: /metrics, line: "vllm:", rank: 1}
      - {path: /v1/models, json: {/data/0/owned_by: vllm}}
    names: [vllm]
    commands: [vllm serve, vllm.entrypoints.openai.api_server]
    ports: [8000]
    host: {flags: [--host], default: 0.0.0.0}
    port: {flags: [--port], default: "8000"}
    config_flags: [--config]
    key_from: [--api-key, VLLM_API_KEY]
    immovable_with: [--uds, --grpc, --grpc-port, --data-parallel-multi-port-external-lb, -dpm]
    certificate: {flags: [--ssl-certfile, --ssl_certfile]}
    parts:
      count_flags: [--nnodes, -n]
      rank_flags: [--node-rank, -r]
      head_flags: [--master-addr, --data-parallel-address, -dpa]
      rank_with: [--headless, --api-server-count=0, -asc=0]
      size_flags: [--data-parallel-size, -dp]
      local_size_flags: [--data-parallel-size-local, -dpl]
      separate_with: [--data-parallel-external-lb, -dpe, --data-parallel-rank, -dpn,
                      --data-parallel-hybrid-lb, -dph, --data-parallel-start-rank, -dpr,
                      --data-parallel-multi-port-external-lb, -dpm]
      ray_with: [--distributed-executor-backend=ray, --data-parallel-backend=ray, -dpb=ray]
      ray_commands: [raylet]
      ray_head_flags: [--gcs-address]
    probes:
      - {name: live, kind: http, path: /health, start_period: 15m}
      - {name: port, kind: tcp, interval: 500ms, timeout: 2s, fall: 2}
      - {name: traffic, kind: director, interval: 100ms}
      - name: progress
        kind: engine
        interval: 5s
        fall: 1
        rise: 1
        heartbeat: "vllm:iteration_tokens_total_count"
        running: "vllm:num_requests_running"
        waiting: "vllm:num_requests_waiting"
        kv: "vllm:kv_cache_usage_perc"
        asleep:
          - 'vllm:engine_sleep_state{sleep_state="weights_offloaded"}'
          - 'vllm:engine_sleep_state{sleep_state="discard_all"}'
      - {name: canary, kind: inference, interval: 15s, timeout: 10s, fall: 2, rise: 1}
