#!/usr/bin/env bash
# install.sh FOLDER [fastapi] [light] [whisper] [infinity]: puts real servers that are no chat engines, and their
# models, into FOLDER/services. Without names it installs all, which takes 3.5 GB. `light` has LitServe, Gradio and Piper.
set -euo pipefail

here=$(cd "$(dirname "$0")" && pwd)
mkdir -p "${1:?name a folder to install into}/services"
cd "$1/services"
shift
export HF_HUB_DISABLE_TELEMETRY=1 HF_HUB_DISABLE_UPDATE_CHECK=1 PIP_DISABLE_PIP_VERSION_CHECK=1

# from_pypi NAME: the system's Python, because the tests run these servers as another user.
from_pypi() {
  cmp -s "$here/$1.txt" "$1/requirements.txt" && return
  echo "engines: installing $1.txt from PyPI" >&2
  /usr/bin/python3 -m venv --clear "$1"
  "$1/bin/pip" install --quiet --only-binary :all: --requirement "$here/$1.txt"
  cp "$here/$1.txt" "$1/requirements.txt"
}

from_conda_forge() {
  echo "engines: installing ${*:2} from conda-forge" >&2
  rm -rf "$1"
  timeout 900 micromamba create --yes --quiet --prefix "$PWD/$1" --override-channels --channel conda-forge "${@:2}"
}

# download FOLDER REPOSITORY FILE…
download() {
  from_pypi light
  [ -f "models/$1/${*: -1}" ] || light/bin/hf download --quiet --local-dir "models/$1" "${@:2}" >/dev/null
}

install_fastapi() { from_pypi fastapi; }

install_light() {
  download minilm-onnx Xenova/all-MiniLM-L6-v2 tokenizer.json onnx/model.onnx
  download voice rhasspy/piper-voices en/en_US/ljspeech/medium/en_US-ljspeech-medium.onnx{,.json}
}

install_whisper() {
  [ -x whisper/bin/whisper-server ] || from_conda_forge whisper 'whisper.cpp=1.8.3'
  download whisper openai/whisper-tiny config.json preprocessor_config.json vocab.json model.safetensors
  [ -f models/whisper.bin ] || light/bin/python "$here/whisper_model.py" models/whisper models/whisper.bin
}

install_infinity() {
  download minilm sentence-transformers/all-MiniLM-L6-v2 config.json tokenizer.json tokenizer_config.json \
    special_tokens_map.json modules.json sentence_bert_config.json 1_Pooling/config.json model.safetensors
  [ ! -x infinity/bin/infinity_emb ] || return 0
  from_conda_forge infinity python=3.12 pip 'pytorch=2.10.0=cpu*'
  infinity/bin/pip install --quiet 'infinity-emb[server,torch]==0.0.78' click==8.1.8 transformers==4.48.3 scipy==1.14.1
}

[ $# -gt 0 ] || set -- fastapi light whisper infinity
for name in "$@"; do "install_$name"; done
chmod -R a+rX .
