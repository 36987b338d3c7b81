#!/usr/bin/env bash
# install.sh FOLDER: puts vLLM into FOLDER/env and its model into FOLDER/models. It skips what is there.
# vLLM is its makers' CUDA build from PyPI; plugin/ lets it compute with conda-forge's PyTorch for CPUs.
set -euo pipefail

here=$(cd "$(dirname "$0")" && pwd)
folder=${1:?name a folder to install into}
env=$folder/env log=$folder/install.log
readonly step_seconds=1800
readonly model=HuggingFaceTB/SmolLM2-135M-Instruct # Apache-2.0
model_files=(config.json generation_config.json tokenizer.json tokenizer_config.json model.safetensors)

# What vLLM imports to serve text. Its own list of requirements would bring CUDA.
from_conda_forge=(python=3.11 pip 'pytorch=2.8.0=cpu*' 'transformers>=4.55.2,<4.57'
  'huggingface_hub>=0.34,<1' 'pydantic>=2.11.7,<2.12' 'fastapi>=0.115,<0.120' 'openai>=1.99.1,<2' aiohttp
  blake3 cachetools cbor2 cloudpickle diskcache einops filelock gguf lark msgspec numba numpy
  openai-harmony partial-json-parser pillow prometheus_client protobuf psutil py-cpuinfo pybase64
  python-json-logger pyyaml pyzmq regex requests scipy sentencepiece setproctitle tiktoken tokenizers
  tqdm uvloop watchfiles)
# The plug-in fits this vLLM only, which is also named in docs/guide/engines.md.
from_pypi=(vllm==0.10.2 prometheus-fastapi-instrumentator==7.1.0 compressed-tensors==0.11.0
  frozendict==2.4.6)

say() { echo "engines: $*" >&2; }
fail() {
  say "$*"
  exit 1
}
logged() { timeout "$step_seconds" "$@" >>"$log" 2>&1; }

install_programs() {
  local wanted="${from_conda_forge[*]} ${from_pypi[*]}" manager
  [ "$(cat "$env/wanted" 2>/dev/null)" != "$wanted" ] || return 0
  manager=$(command -v micromamba || command -v conda) ||
    fail "vLLM needs PyTorch from conda-forge: put micromamba or conda into PATH" \
      "(https://mamba.readthedocs.io/en/latest/installation/micromamba-installation.html)"
  say "installing PyTorch from conda-forge and ${from_pypi[0]} from PyPI: some minutes, and 4 GB"
  rm -rf "$env" "$log"
  logged "$manager" create --yes --quiet --prefix "$env" --override-channels --channel conda-forge \
    "${from_conda_forge[@]}" || fail "$manager could not install from conda-forge; see $log"
  logged "$env/bin/python" -I -m pip install --disable-pip-version-check --no-deps --only-binary :all: \
    "${from_pypi[@]}" || fail "pip could not install from PyPI; see $log"
  echo "$wanted" >"$env/wanted"
}

# A model's folder gets its name only when it is whole. Each run without the trained model tries again.
install_model() {
  local trained=$folder/models/${model#*/} generated=$folder/models/generated
  [ ! -d "$trained" ] || return 0
  say "downloading $model from huggingface.co: 270 MB"
  # Without a hub the client also exits with 0, if the folder holds anything.
  if logged env HF_HUB_DISABLE_TELEMETRY=1 "$env/bin/hf" download "$model" "${model_files[@]}" \
    --local-dir "$trained.part" && (cd "$trained.part" && logged ls "${model_files[@]}"); then
    mv "$trained.part" "$trained"
    return
  fi
  say "could not download it (see $log). vLLM gets a GENERATED model, which recites one text"
  [ ! -d "$generated" ] || return 0
  logged "$env/bin/python" -I "$here/make_model.py" "$generated.part" || fail "no model; see $log"
  mv "$generated.part" "$generated"
}

mkdir -p "$folder/models"
install_programs
install_model
