#!/usr/bin/env bash
# install.sh FOLDER: puts the coding agents and SDKs of package.json into FOLDER/agents, unless they are there.
# They need a newer Node.js than Debian's, which comes from conda-forge.
set -euo pipefail

here=$(cd "$(dirname "$0")" && pwd)
folder=${1:?name a folder to install into}/agents
readonly node_version=22.22.3 step_seconds=900

mkdir -p "$folder"
cd "$folder"
if [[ $(node/bin/node --version 2>/dev/null) != "v$node_version" ]]; then
  manager=$(command -v micromamba || command -v conda) || {
    echo "engines: the coding agents need Node.js from conda-forge: put micromamba or conda into PATH" >&2
    exit 1
  }
  echo "engines: installing Node.js $node_version from conda-forge" >&2
  rm -rf node
  timeout "$step_seconds" "$manager" create --yes --quiet --prefix "$PWD/node" --override-channels \
    --channel conda-forge "nodejs=$node_version"
fi

cmp -s "$here/package-lock.json" installed.json && exit
echo "engines: installing coding agents and SDKs from npm" >&2
rm -f installed.json
cp "$here/package.json" "$here/package-lock.json" .
PATH=$PWD/node/bin:$PATH timeout "$step_seconds" npm ci --ignore-scripts --no-audit --no-fund --no-update-notifier --loglevel error
cp package-lock.json installed.json
