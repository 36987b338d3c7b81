# The server of llama.cpp; it returns 503 while it loads. The counters are there with --metrics. It
# responds to nothing while it reads a long prompt, which may take a processor a minute. It writes six
# digits of a counter: after ten million steps one sees each hundredth, and after a hundred million
# each thousandth. For routers and --sleep-idle-seconds see docs/engines/llamacpp.md.
version: 1
engines:
  - name: llamacpp
    probes:
      - {name: live, kind: http, path: /health, start_period: 15m}
      - {name: port, kind: tcp, interval: 500ms, timeout: 2s, fall: 2}
      - {name: traffic, kind: director, interval: 100ms}
      - name: progress
        kind: engine
        interval: 5s
        timeout: 1m
        fall: 1
        rise: 1
        longest_prefill: 5m
        heartbeat: "llamacpp:n_decode_total"
        running: "llamacpp:requests_processing"
        waiting: "llamacpp:requests_deferred"
      - {name: canary, kind: inference, interval: 30s, timeout: 1m, fall: 2, rise: 1}
