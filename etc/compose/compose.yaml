# Two vLLM engines behind HAProxy, and Fettle, which isolates and restarts an engine that fails.
# The host needs two GPUs and the NVIDIA Container Toolkit. In a copy of this folder:
#
#   docker load -i fettle-0.3.0-image.tar
#   (umask 077; echo https://hooks.example.com/your-webhook >oncall_url)
#   docker compose up -d
#   docker compose exec fettle fettle status
#
# Clients use http://127.0.0.1:8080/v1. Fettle's web UI is at http://127.0.0.1:7700.
name: chat # the spec and the allow list name the containers as chat/SERVICE

x-engine: &engine
  image: vllm/vllm-openai:${VLLM_VERSION:-latest}
  command: [--model, "${MODEL:-Qwen/Qwen2.5-0.5B-Instruct}"]
  ipc: host
  # Fettle waits for this policy after a crash. It restarts a container that hangs.
  restart: unless-stopped
  volumes: [models:/root/.cache/huggingface]

services:
  # The addresses are fixed, because the name of a stopped container does not resolve.
  engine-a:
    <<: *engine
    networks: {default: {ipv4_address: 172.30.77.11}}
    deploy: {resources: {reservations: {devices: [{driver: nvidia, device_ids: ["0"], capabilities: [gpu]}]}}}

  engine-b:
    <<: *engine
    networks: {default: {ipv4_address: 172.30.77.12}}
    deploy: {resources: {reservations: {devices: [{driver: nvidia, device_ids: ["1"], capabilities: [gpu]}]}}}

  haproxy:
    image: haproxy:3.2
    restart: unless-stopped
    networks: {default: {ipv4_address: 172.30.77.10}}
    ports: [127.0.0.1:8080:8080]
    volumes:
      - ./haproxy.cfg:/usr/local/etc/haproxy/haproxy.cfg:ro
      - haproxy:/var/lib/haproxy

  fettle:
    image: localhost/fettle:0.3.0
    pull_policy: never
    restart: unless-stopped
    stop_grace_period: 20s
    depends_on: [haproxy]
    network_mode: host # the web UI stays on the host's loopback
    secrets: [oncall_url]
    volumes:
      - ./fettle:/etc/fettle:ro
      - fettle:/var/lib/fettle
      - haproxy:/var/lib/haproxy
      # This socket gives root's power over the host. Fettle uses it only for allow.containers.
      # With Podman, set CONTAINER_SOCKET=/run/podman/podman.sock.
      - ${CONTAINER_SOCKET:-/var/run/docker.sock}:/run/docker.sock

networks:
  default: {ipam: {config: [{subnet: 172.30.77.0/24}]}}

volumes: {fettle: {}, haproxy: {}, models: {}}

secrets:
  oncall_url: {file: ./oncall_url}
