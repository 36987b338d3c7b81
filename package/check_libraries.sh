#!/usr/bin/env bash
# Fails if a program or library needs more than libraries.txt promises: another library of the host,
# a newer symbol version, or a folder of the machine that built it. The given files may need each other.
# Usage: check_libraries.sh FILE…
set -euo pipefail
export LC_ALL=C

declare -A newest shipped
while IFS='|' read -r soname versions _; do
  newest[${soname// /}]=$versions
done < <(grep '^l' "$(dirname "$0")/libraries.txt")
for file in "$@"; do shipped[${file##*/}]=yes; done

# allowed SONAME VERSION
allowed() {
  local limit
  for limit in ${newest[$1]}; do
    [ "${limit%_*}" != "${2%_*}" ] || { printf '%s\n' "$2" "$limit" | sort -CV && return; }
  done
  return 1
}

# Lines of `SONAME`, and of `SONAME VERSION`.
needs_of() {
  objdump -p "$1" | awk '$1 == "NEEDED" { print $2 }
    $1 == "required" { from = $3; sub(/:$/, "", from) }
    from && $1 ~ /^0x/ { print from, $4 }'
}

code=0
for file in "$@"; do
  if objdump -p "$file" | grep -E '^ *R(UN)?PATH +(.*:)?/' >&2; then
    echo "$file looks for libraries in a fixed folder" >&2
    code=1
  fi
  needs=$(needs_of "$file")
  while read -r soname version; do
    [[ ! -v shipped[$soname] ]] || continue
    if [[ ! -v newest[$soname] ]] || { [ -n "$version" ] && ! allowed "$soname" "$version"; }; then
      echo "$file needs $soname${version:+ $version}, which package/libraries.txt does not allow" >&2
      code=1
    fi
  done <<<"$needs"
done
exit "$code"
