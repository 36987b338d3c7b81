#!/usr/bin/env bash
# `./dev balancers`: gets the real Traefik, LiteLLM and Caddy. The programs are linked into
# build/balancers/bin, where the tests look. docs/dev/testing.md explains it. With --peers it gets
# the programs with which the benchmarks compare the gateway.
set -euo pipefail

here=$(cd "$(dirname "$0")" && pwd)
folder=${FETTLE_BALANCERS_DIR:-$here/../../build/balancers}
readonly install_seconds=900

declare -A version=([traefik]=3.7.1 [litellm]=1.82.6 [caddy]=2.11.2)
# conda-forge's litellm is the library alone. Its proxy needs these too.
declare -A also=([litellm]="python=3.12 apscheduler backoff boto3 cryptography email-validator
  fastapi=0.136 orjson pyjwt pynacl python-multipart pyyaml rich uvicorn uvloop websockets")
# The benchmarks' peers, from their makers on PyPI. conda-forge's LiteLLM cannot continue a stream.
declare -A on_pypi=([smg]=smg==1.13.0 [litellm-peer]=litellm==1.114.1)

usage() {
  cat >&2 <<'TEXT'
usage: ./dev balancers [--only traefik|litellm|caddy] [--from-path] [--if-possible] [--record]
       ./dev balancers --peers | --only smg|litellm-peer
  --only NAME     this load balancer alone
  --peers         the benchmarks' peers instead, from PyPI: the router smg and a newer LiteLLM
  --from-path     use the program in PATH, even where conda-forge is available
  --if-possible   exit with 0 also if a load balancer is not available
  --record        record the captures of nginx and Traefik in tests/directors/data/
TEXT
  exit "$1"
}

say() { echo "balancers: $*" >&2; }

# install NAME MATCH
install() {
  local name=$1 match=$2 manager more
  read -r -d '' -a more <<<"${also[$name]:-}" || true
  for manager in micromamba conda; do
    command -v "$manager" >/dev/null || continue
    say "installing $match from conda-forge with $manager"
    rm -rf "${folder:?}/$name"
    if timeout "$install_seconds" "$manager" create --yes --quiet --prefix "$folder/$name" \
      --override-channels --channel conda-forge "$match" "${more[@]}" >"$folder/$name.log" 2>&1; then
      return 0
    fi
    say "$manager could not install $match; see $folder/$name.log"
  done
  return 1
}

# LiteLLM's proxy imports a library for single sign-on, which conda-forge lacks and no test uses.
add_empty_sso_library() {
  local sso=$folder/litellm/lib/python3.12/site-packages/fastapi_sso/sso
  mkdir -p "$sso"
  printf 'class OpenID: ...\nclass DiscoveryDocument: ...\n' >"$sso/base.py"
  printf 'class MicrosoftSSO: ...\n' >"$sso/microsoft.py"
}

# The version that was tried, or the newest one on a platform that lacks it.
from_conda_forge() {
  local name=$1 wanted=$1=${version[$1]}
  if [ "$(cat "$folder/$name/wanted" 2>/dev/null)" != "$wanted" ]; then
    install "$name" "$wanted" || install "$name" "$name" || return 1
    [ "$name" != litellm ] || add_empty_sso_library
    echo "$wanted" >"$folder/$name/wanted"
  fi
  ln -sfn "../$name/bin/$name" "$folder/bin/$name"
}

# pip_install NAME ARGUMENTS: only wheels, so that installing runs no code of a package.
pip_install() {
  timeout "$install_seconds" "$folder/$1/bin/pip" install --only-binary :all: --no-compile "${@:2}"
}

# What `litellm[proxy]` adds, without the enterprise package and the migrations of a database.
add_litellm_proxy() {
  sed -nE "s/^Requires-Dist: (.*)extra == 'proxy'$/\1python_version >= '3'/p" \
    "$folder"/litellm-peer/lib/python*/site-packages/litellm-[0-9]*.dist-info/METADATA |
    grep -vE '^litellm-(enterprise|proxy-extras)' >"$folder/litellm-peer/proxy.txt" &&
    pip_install litellm-peer --requirement "$folder/litellm-peer/proxy.txt"
}

from_pypi() {
  local name=$1 wanted=${on_pypi[$1]}
  if [ "$(cat "$folder/$name/wanted" 2>/dev/null)" != "$wanted" ]; then
    say "installing $wanted from PyPI"
    rm -rf "${folder:?}/$name"
    if ! { python3 -m venv "$folder/$name" && pip_install "$name" "$wanted" &&
      { [ "$name" != litellm-peer ] || add_litellm_proxy; }; } >"$folder/$name.log" 2>&1; then
      say "pip could not install $wanted; see $folder/$name.log"
      return 1
    fi
    echo "$wanted" >"$folder/$name/wanted"
  fi
  ln -sfn "../$name/bin/${name%-peer}" "$folder/bin/$name"
}

from_path() {
  local found
  found=$(command -v "${1%-peer}") || return 1
  ln -sfn "$(realpath "$found")" "$folder/bin/$1"
}

get() {
  local name=$1
  if [ "$only_path" = yes ]; then
    from_path "$name"
  elif [ -n "${on_pypi[$name]:-}" ]; then
    [[ -x $folder/bin/$name && $(readlink "$folder/bin/$name") == /* ]] || from_pypi "$name"
  else
    # A link to a program outside stays: --from-path made it.
    [[ -x $folder/bin/$name && $(readlink "$folder/bin/$name") == /* ]] ||
      from_conda_forge "$name" || from_path "$name"
  fi
}

names=(traefik litellm caddy)
only_path=no optional=no record=no
while [ $# -gt 0 ]; do
  case $1 in
    --only)
      [[ ${2:-} =~ ^(traefik|litellm|caddy|smg|litellm-peer)$ ]] || {
        say "'${2:-}' cannot be installed here (expected traefik, litellm, caddy, smg or litellm-peer)"
        exit 2
      }
      names=("$2")
      shift
      ;;
    --peers) names=(smg litellm-peer) ;;
    --from-path) only_path=yes ;;
    --if-possible) optional=yes ;;
    --record) record=yes ;;
    --help) usage 0 ;;
    *) usage 2 ;;
  esac
  shift
done

mkdir -p "$folder/bin"
folder=$(cd "$folder" && pwd)
complete=yes
for name in "${names[@]}"; do
  if get "$name"; then
    say "$name is $(realpath "$folder/bin/$name")"
  elif [ -n "${on_pypi[$name]:-}" ]; then
    complete=no
    say "$name is not available, so the benchmarks run without it"
  else
    complete=no
    say "$name is not available, so its tests are skipped. To get it, put micromamba, conda or" \
      "$name into PATH and run ./dev balancers"
  fi
done

[ "$record" = no ] || FETTLE_BALANCERS_DIR=$folder node "$here/record.js"
[ "$optional" = yes ] || [ "$complete" = yes ]
