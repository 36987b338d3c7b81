#!/usr/bin/env bash
# install.sh FOLDER: puts OpenAI's Python SDK into FOLDER/sdk, unless it is there.
set -euo pipefail

here=$(cd "$(dirname "$0")" && pwd)
env=${1:?name a folder to install into}/sdk

cmp -s "$here/requirements.txt" "$env/requirements.txt" && exit
echo "engines: installing OpenAI's Python SDK from PyPI" >&2
python3 -m venv --clear "$env"
"$env/bin/pip" install --quiet --disable-pip-version-check --only-binary :all: --requirement "$here/requirements.txt"
cp "$here/requirements.txt" "$env/"
