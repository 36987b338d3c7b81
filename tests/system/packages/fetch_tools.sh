#!/usr/bin/env bash
# Gets from conda-forge what the tests of the packages need. Usage: fetch_tools.sh FOLDER
set -euo pipefail
mkdir -p "$1"
folder=$(realpath "$1")

manager=$(command -v micromamba || command -v conda) || {
  echo "the tests of the packages need micromamba or conda in PATH" >&2
  exit 1
}

# fetch NAME PACKAGE…
fetch() {
  [ "$(cat "$folder/$1/wanted" 2>/dev/null)" != "$*" ] || return 0
  echo "installing ${*:2} from conda-forge" >&2
  rm -rf "${folder:?}/$1"
  timeout 900 "$manager" create --yes --prefix "$folder/$1" --override-channels \
    --channel conda-forge "${@:2}" >"$folder/$1.log" 2>&1 || {
    tail -n 20 "$folder/$1.log" >&2
    exit 1
  }
  echo "$*" >"$folder/$1/wanted"
}

# As near to RHEL 9 and Ubuntu 22.04 as conda-forge has them. Like RHEL's, this libcurl has no symbol versions.
platform=$(uname -m)
fetch base "sysroot_linux-${platform/x86_64/64}=2.34" libstdcxx-ng=11 libgcc-ng=11
fetch libraries libcurl=7.81 openssl=3.0 libsystemd0=249
