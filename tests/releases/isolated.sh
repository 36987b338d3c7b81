#!/usr/bin/env bash
# isolated.sh COMMAND…: runs it with a loopback, a /run and a host name of its own. Recorded data name
# ports and paths; here they are the same on every machine, and belong to nobody else.
set -euo pipefail
namespaces=(--net --mount --uts)
[ "$(id -u)" = 0 ] || namespaces+=(--user --map-root-user)
if [ "$(id -u)" != 0 ] && ! unshare "${namespaces[@]}" true; then
  echo "skipped: the data of earlier releases (needs root, or user namespaces)"
  exit 77
fi
# The nodes run in the test's process. Their disk metrics need a model cache, which a machine may lack.
export HF_HOME=/run
# shellcheck disable=SC2016 # the inner shell expands
PATH=$PATH:/usr/sbin:/sbin FETTLE_ISOLATED=1 exec unshare "${namespaces[@]}" -- sh -ec '
  mount -t tmpfs fettle-release /run
  hostname gpu1
  ip link set lo up
  exec "$@"' isolated "$@"
