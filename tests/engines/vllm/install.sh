#!/usr/bin/env bash
# install.sh FOLDER: puts vLLM into FOLDER/vllm and gets its model. It skips what is there.
# vLLM is its makers' CUDA build from PyPI; plugin/ lets it compute with conda-forge's PyTorch for CPUs.
set -euo pipefail

here=$(cd "$(dirname "$0")" && pwd)
engines=${1:?name a folder to install into}
folder=$engines/vllm
env=$folder/env log=$folder/install.log
readonly step_seconds=1800

# What vLLM imports to serve text. Its own list of requirements would bring CUDA.
from_conda_forge=(python=3.11 pip 'pytorch=2.8.0=cpu*' 'transformers>=4.55.2,<4.57'
  'pydantic>=2.11.7,<2.12' 'fastapi>=0.115,<0.120' 'openai>=1.99.1,<2' aiohttp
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

# Each run without the trained model tries the hub again.
install_model() {
  FETTLE_ENGINES_DIR=$engines "$here/../trained/models.sh" chat && return
  say "without the trained model vLLM gets a GENERATED one, which recites one text"
  [ ! -d "$folder/generated" ] || return 0
  logged "$env/bin/python" -I "$here/make_model.py" "$folder/generated.part" || fail "no model; see $log"
  mv "$folder/generated.part" "$folder/generated"
}

mkdir -p "$folder"
install_programs
install_model
