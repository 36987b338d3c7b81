# Two vLLM engines. The host needs two GPUs and the NVIDIA Container Toolkit.
# The folder `fettle` is what `fettle setup --compose fettle --receiver URL` writes for them: Fettle's
# gateway, and fettled, which restarts an engine that fails. In a copy of this folder:
#
#   docker load -i fettle-*-image.tar
#   mkdir fettle/config/secrets
#   (umask 077; echo https://hooks.example.com/your-webhook >fettle/config/secrets/oncall_url)
#   docker compose up -d
#   cd fettle && docker compose up -d
#
# Clients use the model `chat` at http://127.0.0.1:8080/v1. The web UI is at http://127.0.0.1:7700.
name: llm # the spec and the allow list name the containers as llm/SERVICE

x-engine: &engine
  image: vllm/vllm-openai:${VLLM_VERSION:-latest}
  command: [--model, "${MODEL:-Qwen/Qwen2.5-0.5B-Instruct}", --served-model-name, chat]
  ipc: host
  # Fettle waits for this policy after a crash. It restarts a container that hangs.
  restart: unless-stopped
  volumes: [models:/root/.cache/huggingface]

services:
  engine-a:
    <<: *engine
    deploy: {resources: {reservations: {devices: [{driver: nvidia, device_ids: ["0"], capabilities: [gpu]}]}}}

  engine-b:
    <<: *engine
    deploy: {resources: {reservations: {devices: [{driver: nvidia, device_ids: ["1"], capabilities: [gpu]}]}}}

volumes: {models: {}}
