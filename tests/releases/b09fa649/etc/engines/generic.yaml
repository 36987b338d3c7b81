# Whatever responds to GET /health; it starts within half a minute. A canary is for the service to add.
version: 1
engines:
  - name: generic
    probes:
      - {name: live, kind: http, path: /health, start_period: 30s}
      - {name: port, kind: tcp, interval: 500ms, timeout: 2s, fall: 2}
      - {name: traffic, kind: director, interval: 100ms}
