# Ollama has no health path; its version answers as soon as it serves. It loads a model when that is
# asked for, so a canary would keep one loaded: it is for the service to add. Its list of models is
# of those on its disk.
version: 1
engines:
  - name: ollama
    probes:
      - {name: live, kind: http, path: /api/version, start_period: 15m}
      - {name: port, kind: tcp, interval: 500ms, timeout: 2s, fall: 2}
      - {name: traffic, kind: director, interval: 100ms}
