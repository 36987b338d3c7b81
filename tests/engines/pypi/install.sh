#!/usr/bin/env bash
# install.sh triton|sglang|newest_vllm: installs that engine from its makers' package on PyPI into
# build/engines/NAME, and its model. README.md explains it.
set -euo pipefail

here=$(cd "$(dirname "$0")" && pwd)
name=${1:?name triton, sglang or newest_vllm}
pins=$here/../$name
folder=${FETTLE_ENGINES_DIR:-$here/../../../build/engines}
env=$folder/$name

[ -f "$pins/requirements.txt" ] || {
  echo "engines: '$name' is not an engine from PyPI (expected triton, sglang or newest_vllm)" >&2
  exit 2
}

# uv keeps one copy of the libraries that the engines share.
[ -x "$folder/uv/bin/uv" ] || python3 -m pip install --quiet --target "$folder/uv" uv==0.13.15
uv() { UV_PYTHON_DOWNLOADS=never "$folder/uv/bin/uv" --quiet "$@"; }

uv venv --allow-existing --python /usr/bin/python3.11 "$env"
uv pip install --python "$env" --requirement "$pins/requirements.txt"
[ ! -f "$pins/without_dependencies.txt" ] ||
  uv pip install --python "$env" --no-deps --requirement "$pins/without_dependencies.txt"

if [ "$name" = triton ]; then # the Python backend wants the stub for this Python beside itself
  triton=$env/lib/python3.11/site-packages/pytriton/tritonserver
  cp "$triton/python_backend_stubs/3.11/triton_python_backend_stub" "$triton/backends/python/"
fi

HF_HUB_DISABLE_TELEMETRY=1 "$env/bin/python" -c '
import sys
from huggingface_hub import snapshot_download
snapshot_download("HuggingFaceTB/SmolLM2-135M-Instruct", local_dir=sys.argv[1], allow_patterns=[
    "config.json", "generation_config.json", "tokenizer*.json", "model.safetensors"])
' "$folder/SmolLM2-135M-Instruct"
echo "engines: $name is in $env" >&2
