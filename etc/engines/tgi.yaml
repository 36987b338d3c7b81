# Text Generation Inference. Its port is closed until the model is loaded. Its /health asks the
# model only after a failure.
version: 1
engines:
  - name: tgi
    title: TGI
    aliases: [text-generation-inference]
    tested: false
    recognize:
      - {path: /metrics, line: tgi_, rank: 1}
      - {path: /info, json: {/router: text-generation-router}}
    names: [text-generation]
    commands: [text-generation-launcher]
    container_port: 80
    host: {flags: [--hostname], variable: HOSTNAME, names: ignored}
    port: {flags: [--port, -p], variable: PORT, default: "3000"}
    key_from: [--api-key, API_KEY]
    probes:
      - {name: live, kind: http, path: /health, start_period: 15m}
      - {name: port, kind: tcp, interval: 500ms, timeout: 2s, fall: 2}
      - {name: traffic, kind: director, interval: 100ms}
      - name: progress
        kind: engine
        interval: 5s
        fall: 1
        rise: 1
        heartbeat: tgi_batch_inference_count
        running: tgi_batch_current_size
        waiting: tgi_queue_size
      - name: canary
        kind: inference
        interval: 15s
        timeout: 10s
        fall: 2
        rise: 1
        revision: {path: /info, json: /model_sha}
