#!/usr/bin/env bash
# debian_llamacpp.sh FOLDER: unpacks the llama.cpp of Debian testing, with its own C library, as
# FOLDER/bin/llama-server and ggml-rpc-server. It uses this host's Debian mirror, and installs nothing
# into the system.
set -euo pipefail

fail() {
  echo "engines: $*" >&2
  exit 1
}

command -v patchelf >/dev/null || fail "Debian testing's llama.cpp needs patchelf: install that package"
# shellcheck disable=SC2016 # apt expands it
mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Label: Debian' | sed -n 1p)
[ -n "$mirror" ] || fail "apt knows no Debian mirror: run apt-get update"

mkdir -p "${1:?name a folder to unpack into}"
cd "$1"
rm -rf apt bin root
mkdir -p bin root apt/{lists,archives}/partial
touch apt/status
echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $mirror forky main" >apt/sources.list
apt=(apt-get -qq -o Dir::Etc::sourcelist="$PWD/apt/sources.list" -o Dir::Etc::sourceparts=-
  -o Dir::State::lists="$PWD/apt/lists" -o Dir::State::status="$PWD/apt/status" -o Dir::Cache="$PWD/apt")
"${apt[@]}" update
"${apt[@]}" install --yes --download-only --no-install-recommends llama.cpp-tools llama.cpp-tools-extra libggml0-backend-rpc
for package in apt/archives/*.deb; do dpkg --extract "$package" root; done
rm -r apt

libraries=$(pwd -P)/root/usr/lib/$(uname -m)-linux-gnu
cp root/usr/bin/llama-{server,quantize} "$libraries"/ggml/backends0/*.so bin/ # it finds backends beside itself
cp root/usr/libexec/*/llama/bin/ggml-rpc-server bin/
patchelf --set-interpreter "$libraries"/ld-linux-*.so.? bin/{llama-server,llama-quantize,ggml-rpc-server}
for file in bin/* "$libraries"/llama/*.so "$libraries"/lib{llama,ggml,mtmd}*.so.*.*; do
  patchelf --force-rpath --set-rpath "$libraries:$libraries/llama" "$file"
done
bin/llama-server --version
