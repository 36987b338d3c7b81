# The server of llama.cpp; it returns 503 while it loads. Its slots show progress by default, and
# --metrics adds the length of the queue. One batch of a long prompt may take a CPU minutes. A metric
# has six digits: after ten million steps one sees each hundredth, and after a hundred million each
# thousandth. For routers and --sleep-idle-seconds see docs/engines/llamacpp.md.
version: 1
engines:
  - name: llamacpp
    title: llama.cpp
    aliases: [llama-server]
    recognize:
      - {path: /metrics, line: "llamacpp:", rank: 1}
      - {path: /v1/models, json: {/data/0/owned_by: llamacpp}}
      # /props shows it also where the list of models is empty, or a key or a load hides that.
      - {path: /props, any_status: true, contains: ['"default_generation_settings"', '"model_path"']}
      - {path: /props, any_status: true, contains: ['"Invalid API Key"', '"authentication_error"']}
      - {path: /props, any_status: true, contains: ['"Loading model"', '"unavailable_error"']}
    names: [llama-server]
    commands: ["llama-server*", llama serve, llama server, llama serve-child, llama service run]
    ports: [8080, 9931]
    only_http: true
    host:
      flags: [--host]
      variable: LLAMA_ARG_HOST
      default: 127.0.0.1
      names: first
      checks_header: connection
      # Its tools can run commands.
      needs_key_with: [--tools, LLAMA_ARG_TOOLS, --agent, -ag, LLAMA_ARG_AGENT,
                       --mcp-servers-config, LLAMA_ARG_MCP_SERVERS_CONFIG,
                       --mcp-servers-json, LLAMA_ARG_MCP_SERVERS_JSON,
                       --ui-mcp-proxy, LLAMA_ARG_UI_MCP_PROXY, --webui-mcp-proxy]
      needs_no_key_with:
        - LLAMA_ARG_ALLOW_UNAUTHENTICATED_TOOLS=1   # releases before 1.0 would refuse the flag
        - LLAMA_ARG_ALLOW_UNAUTHENTICATED_TOOLS=true
        - LLAMA_ARG_ALLOW_UNAUTHENTICATED_TOOLS=on
        - LLAMA_ARG_ALLOW_UNAUTHENTICATED_TOOLS=enabled
        - --allow-unauthenticated-tools
    port: {flags: [--port], variable: LLAMA_ARG_PORT}
    certificate: {flags: [--ssl-cert-file], variable: LLAMA_ARG_SSL_CERT_FILE}
    config_files: [/etc/llama.cpp/config.ini, llama.cpp/config.ini]
    key_from: [--api-key, LLAMA_API_KEY]
    key_file_from: [--api-key-file, LLAMA_ARG_API_KEY_FILE]
    sleeps_with: [--sleep-idle-seconds]
    immovable_with: [--api-prefix, LLAMA_ARG_API_PREFIX]
    parts:
      workers_flags: [--rpc]
      workers_variable: LLAMA_ARG_RPC
      worker_commands: [rpc-server, ggml-rpc-server, llama-rpc-server]
      worker_port_flags: [-p, --port]
      worker_port: 50052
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
        slots: node
        by_steps: true
        longest_prefill: 5m
        heartbeat: "llamacpp:n_decode_total"
        running: "llamacpp:requests_processing"
        waiting: "llamacpp:requests_deferred"
      - {name: canary, kind: inference, interval: 30s, timeout: 1m, fall: 2, rise: 1}
