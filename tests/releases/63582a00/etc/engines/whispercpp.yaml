# The server of whisper.cpp. It runs one request at a time, and many of its errors have status 200.
# Its /load replaces the model, so the gateway passes that only on loopback.
version: 1
engines:
  - name: whispercpp
    title: whisper.cpp
    aliases: [whisper-server]
    recognize: [{path: /, contains: "<title>Whisper.cpp Server</title>", rank: 5}]
    names: [whisper-server, whisper.cpp]
    commands: ["whisper-server*"]
    ports: [8080]
    only_http: true
    host: {flags: [--host], default: 127.0.0.1}
    port: {flags: [--port], default: "8080"}
    judge_by_work: true
    canary: "path: /inference, file: /PATH/OF/speech.wav, json: {said: /text}"
    probes:
      - {name: live, kind: http, path: /health, start_period: 15m}
      - {name: port, kind: tcp, interval: 500ms, timeout: 2s, fall: 2}
      - {name: traffic, kind: director, interval: 100ms}
