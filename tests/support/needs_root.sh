#!/usr/bin/env bash
# needs_root.sh COMMAND…: runs it as it is for root. For other users this exits with 77, which ctest
# reports as skipped.
set -euo pipefail
if [ "$(id -u)" != 0 ]; then
  echo "skipped: $(basename "$1") (needs root)"
  exit 77
fi
exec "$@"
