# Text Embeddings Inference. Its port is closed until the model is loaded. A reranker refuses the
# canary, so give that `request: {path: /rerank}`.
version: 1
engines:
  - name: tei
    title: TEI
    aliases: [text-embeddings-inference]
    tested: false
    recognize:
      - {path: /info, contains: ['"model_type"', '"max_client_batch_size"', '"tokenization_workers"']}
    names: [text-embeddings]
    commands: ["text-embeddings-router*"]
    container_port: 80
    host: {flags: [--hostname], variable: HOSTNAME, default: 0.0.0.0, names: ignored}
    port: {flags: [--port, -p], variable: PORT, default: "3000"}
    key_from: [--api-key, API_KEY]
    judge_by_work: true
    probes:
      - {name: live, kind: http, path: /health, start_period: 15m}
      - {name: port, kind: tcp, interval: 500ms, timeout: 2s, fall: 2}
      - {name: traffic, kind: director, interval: 100ms}
      - {name: canary, kind: inference, request: {path: /v1/embeddings}}
