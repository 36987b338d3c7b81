# Triton Inference Server. Its port is closed while it starts. It stays live while a model hangs,
# and 2.51 also stays ready when the process of a Python model has crashed. /v2/health/ready is red as
# soon as any of its models loads anew: the canary asks for the service's own. It needs
# `model: {id}`, and a model that writes text. Only the backends for TensorRT-LLM and vLLM count
# steps (the latter with REPORT_CUSTOM_METRICS); Triton's own counters move with whole responses.
version: 1
engines:
  - name: triton
    title: Triton
    aliases: [tritonserver]
    recognize:
      - {path: /metrics, line: nv_inference_, rank: 0}   # it may show the counters of a vLLM inside it
      - {path: /v2/health/live, unless: {path: /info}, rank: 6}   # not a web server that has every path
    names: [triton]
    commands: [tritonserver]
    ports: [8000]
    host: {flags: [--http-address], default: 0.0.0.0, inherited_by: [--metrics-address]}
    port: {flags: [--http-port], default: "8000"}
    immovable_with: [--allow-http=false, --allow-http=False, --allow-http=0]
    probes:
      - {name: live, kind: http, path: /v2/health/live, start_period: 15m}
      - {name: port, kind: tcp, interval: 500ms, timeout: 2s, fall: 2}
      - {name: traffic, kind: director, interval: 100ms}
      - name: progress
        kind: engine
        port: 8002
        interval: 5s
        fall: 1
        rise: 1
        heartbeat: [nv_trt_llm_general_metrics, "vllm:generation_tokens_total"]
      - name: canary
        kind: inference
        interval: 15s
        timeout: 10s
        fall: 2
        rise: 1
        request: {path: "/v2/models/{model}/generate", stream: false}
