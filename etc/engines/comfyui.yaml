# ComfyUI. It accepts a job at once, also while its worker is dead, so its queue is the evidence.
# That counts the running job too. A job that fails is reported only in /history.
version: 1
engines:
  - name: comfyui
    title: ComfyUI
    tested: false
    recognize: [{path: /system_stats, json: {/system/comfyui_version: "*"}, rank: 5}]
    names: [comfyui]
    ports: [8188]
    host: {trusts_loopback: true}   # ComfyUI-Manager then lets any client install code
    judge_by_work: true
    paths: [/prompt, /queue, "/history*", /view, /upload/image, /upload/mask, /ws]
    canary: none
    probes:
      - {name: live, kind: http, path: /prompt, json: {jobs: /exec_info/queue_remaining}, queue: jobs, start_period: 15m}
      - {name: port, kind: tcp, interval: 500ms, timeout: 2s, fall: 2}
      - {name: traffic, kind: director, interval: 100ms}
