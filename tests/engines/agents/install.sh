#!/usr/bin/env bash
# install.sh FOLDER: puts the coding agents and SDKs of package.json into FOLDER/agents, unless they are there.
set -euo pipefail

here=$(cd "$(dirname "$0")" && pwd)
folder=${1:?name a folder to install into}/agents
readonly step_seconds=900

mkdir -p "$folder"
cd "$folder"
cmp -s "$here/package-lock.json" installed.json && exit
echo "engines: installing coding agents and SDKs from npm" >&2
rm -f installed.json
cp "$here/package.json" "$here/package-lock.json" .
timeout "$step_seconds" npm ci --ignore-scripts --no-audit --no-fund --no-update-notifier --loglevel error
cp package-lock.json installed.json
