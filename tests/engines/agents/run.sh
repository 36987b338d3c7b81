#!/usr/bin/env bash
# run.sh ARGUMENTS: runs Node.js in a network that has only loopback, so that no agent can call its maker.
set -euo pipefail

agents=${FETTLE_ENGINES_DIR:-$(cd "$(dirname "$0")/../../.." && pwd)/build/engines}/agents
alone=(unshare --net --map-root-user)

skip() {
  echo "skipped: $*"
  exit 77
}

[ -f "$agents/installed.json" ] || skip "needs coding agents and SDKs: run ./dev engines --only agents"
"${alone[@]}" true || skip "needs a network namespace, which this user may not create"
FETTLE_AGENTS_DIR=$agents exec "${alone[@]}" sh -c 'ip link set lo up && exec "$@"' sh node "$@"
