# Infinity, without --url-prefix. An error in the thread of its model ends that thread, so all later
# requests hang behind a green /health.
version: 1
engines:
  - name: infinity
    title: Infinity
    recognize: [{path: /models, json: {/data/0/owned_by: infinity}}]
    names: [infinity_emb, michaelf34/infinity]
    commands: [infinity_emb v2]
    ports: [7997]
    host: {flags: [--host], variable: INFINITY_HOST, default: 0.0.0.0}
    port: {flags: [--port], variable: INFINITY_PORT, default: "7997"}
    key_from: [--api-key, INFINITY_API_KEY]
    judge_by_work: true
    paths: [/embeddings_image, /embeddings_audio]
    probes:
      - {name: live, kind: http, path: /health, start_period: 15m}
      - {name: port, kind: tcp, interval: 500ms, timeout: 2s, fall: 2}
      - {name: traffic, kind: director, interval: 100ms}
      - {name: canary, kind: inference, request: {path: /embeddings}}
