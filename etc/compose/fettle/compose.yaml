# Written by `fettle setup --compose`. In this folder:
#   docker compose up -d
#   docker compose exec fettled fettle status
name: fettle

x-fettle: &fettle
  image: localhost/fettle:0.7.0
  pull_policy: never # docker load -i fettle-*-image.tar
  restart: unless-stopped
  # The host reaches the containers of every project. The web UI stays on the host's loopback.
  network_mode: host

volumes: {data: {}, gateway-data: {}, gateway-socket: {}}

services:
  # It carries the requests, also while fettled is down.
  gateway:
    <<: *fettle
    command: [fettle-gateway]
    stop_grace_period: 35s # running requests get 30 s
    read_only: true
    security_opt: ["no-new-privileges:true"]
    cap_drop: [ALL]
    cap_add: [NET_BIND_SERVICE]
    volumes:
      - gateway-data:/var/lib/fettle-gateway
      - gateway-socket:/run/fettle-gateway

  # It probes the servers, restarts those that fail, sends alerts, and serves the web UI.
  fettled:
    <<: *fettle
    depends_on: [gateway]
    pid: host # a hang shows in the activity of an engine's processes
    stop_grace_period: 20s
    environment:
      FETTLE_ALERT_CLI: docker compose -p fettle exec fettled fettle # how alerts write commands
    volumes:
      - ./config:/etc/fettle:ro
      - data:/var/lib/fettle
      - gateway-socket:/run/fettle-gateway
      # This gives root's power over the host. Fettle uses it only for allow.containers.
      - {type: bind, source: /run/docker.sock, target: /run/docker.sock, read_only: true}
    # To read the processes of an engine's container, and to reach Ollama's runners in it.
    cap_add: [SYS_PTRACE, SYS_ADMIN]
