# An app of Gradio 5 or later. It accepts a job at once, also while its function hangs, so its queue
# is the evidence. That leaves out the running job. Errors reach its clients with status 200.
version: 1
engines:
  - name: gradio
    title: Gradio
    recognize: [{path: /gradio_api/queue/status, json: {/msg: estimation}, rank: 5}]
    ports: [7860]
    judge_by_work: true
    paths: [/config, /gradio_api/info, /gradio_api/upload, "/gradio_api/queue/*", "/gradio_api/call/*", "/gradio_api/heartbeat/*"]
    canary: "path: /gradio_api/run/predict, body: {data: [hello]}"
    probes:
      - {name: live, kind: http, path: /gradio_api/queue/status, json: {jobs: /queue_size}, queue: jobs, start_period: 15m}
      - {name: port, kind: tcp, interval: 500ms, timeout: 2s, fall: 2}
      - {name: traffic, kind: director, interval: 100ms}
