# Whatever responds to GET /health; it starts within half a minute. A canary is for the service to add.
version: 1
engines:
  - name: generic
    title: a server with a list of models
    recognize: [{path: /v1/models, json: {/object: list}, rank: 4}]
    names: [llama-swap]
    commands: ["llama-swap*"]
    only_http: true
    container_port: 8080
    # These also hold for a command that shows no known engine, such as a script.
    key_from: [--api-key, VLLM_API_KEY, LLAMA_API_KEY, API_KEY]
    key_file_from: [--api-key-file, LLAMA_ARG_API_KEY_FILE]
    sleeps_with: [--sleep-idle-seconds]
    probes:
      - {name: live, kind: http, path: /health, start_period: 30s}
      - {name: port, kind: tcp, interval: 500ms, timeout: 2s, fall: 2}
      - {name: traffic, kind: director, interval: 100ms}
