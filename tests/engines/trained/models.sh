#!/usr/bin/env bash
# Downloads three small trained models from Hugging Face into build/engines/trained, and converts them for
# llama.cpp and Ollama. NAME/ holds a model as published, which vLLM reads, and NAME.gguf holds it in float16.
# Usage: models.sh [chat] [embeddings] [rerank]   (default: all)
set -euo pipefail

here=$(cd "$(dirname "$0")" && pwd)
folder=${FETTLE_ENGINES_DIR:-$here/../../../build/engines}/trained

# Each is its publisher's, under the Apache License 2.0.
declare -A source=(
  [chat]=HuggingFaceTB/SmolLM2-135M-Instruct@12fd25f77366fa6b3b4b768ec3050bf629380bac
  [embeddings]=sentence-transformers/all-MiniLM-L6-v2@1110a243fdf4706b3f48f1d95db1a4f5529b4d41
  [rerank]=cross-encoder/ms-marco-MiniLM-L6-v2@233902d25c440f23af6f7d6e94d2946bac0bee0a
)
export HF_HUB_DISABLE_TELEMETRY=1 HF_HUB_DISABLE_UPDATE_CHECK=1 PIP_DISABLE_PIP_VERSION_CHECK=1

say() { echo "engines: $*" >&2; }

# logged WHAT COMMAND…: shows the command's output only if it fails.
logged() {
  local what=$1
  shift
  "$@" >"$folder/log" 2>&1 && return
  tail -n 5 "$folder/log" >&2
  say "could not $what, so the tests with trained models are skipped; see $folder/log"
  exit 1
}

install_tools() {
  cmp -s "$here/requirements.txt" "$folder/tools/requirements.txt" && return
  logged "make a Python environment (Debian: python3-venv)" python3 -m venv --clear "$folder/tools"
  logged "install gguf and huggingface_hub from PyPI" \
    "$folder/tools/bin/pip" install --only-binary :all: --requirement "$here/requirements.txt"
  cp "$here/requirements.txt" "$folder/tools/"
}

get() {
  local name=$1 repository=${source[$1]%@*} revision=${source[$1]#*@} wanted
  wanted="${source[$name]} $(cat "$here/to_gguf.py" "$here/requirements.txt" | sha256sum)"
  [[ -f $folder/$name.gguf && $(cat "$folder/$name.wanted" 2>/dev/null) == "$wanted" ]] && return
  say "downloading $repository"
  logged "download $repository" "$folder/tools/bin/hf" download "$repository" --revision "$revision" \
    --local-dir "$folder/$name" --include model.safetensors --include config.json \
    --include generation_config.json --include 'tokenizer*.json' --include special_tokens_map.json
  logged "convert $repository" "$folder/tools/bin/python" "$here/to_gguf.py" "$folder/$name" "$folder/$name.part"
  mv "$folder/$name.part" "$folder/$name.gguf"
  echo "$wanted" >"$folder/$name.wanted"
}

[ $# -gt 0 ] || set -- chat embeddings rerank
for name in "$@"; do
  [[ $name =~ ^(chat|embeddings|rerank)$ ]] || {
    say "'$name' is not a trained model (expected chat, embeddings or rerank)"
    exit 2
  }
done

mkdir -p "$folder"
folder=$(cd "$folder" && pwd)
exec 9>"$folder/lock"
flock 9
install_tools
for name in "$@"; do
  get "$name"
  say "the trained model for $name is $folder/$name.gguf"
done
