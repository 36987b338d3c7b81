#!/usr/bin/env bash
# report_skips.sh COMMAND…: runs a GoogleTest program, or Node's test runner with its TAP reporter.
# Both exit with 0 when they skip a test. This exits with 77 then, which ctest reports as skipped,
# and prints a line "skipped: …" for each such test. A failure stays a failure.
# A test that was not selected by its name does not count.
set -euo pipefail
output=$(mktemp)
trap 'rm -f "$output"' EXIT
"$@" 2>&1 | tee "$output"
skipped=$(sed -nE -e '/# SKIP test name does not match pattern/d' \
  -e 's/^ *ok [0-9]+ - (.*) # SKIP ?(.*)/skipped: \1 (\2)/p' \
  -e 's/^\[  SKIPPED \] (.*) \([0-9]+ ms\)$/skipped: \1/p' "$output")
if [ -n "$skipped" ]; then
  echo "$skipped"
  exit 77
fi
