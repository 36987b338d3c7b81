#!/bin/bash
# The tarball's bin/fettle. A tarball cannot ask for libraries as a package does, and the loader names only
# the first missing file. So this names all missing packages, or else becomes libexec/fettle.
# It sets no variable that the program could inherit, and sh would drop exported functions such as `module`.

# missing_libraries PREFIX
missing_libraries() {
  local program soname state
  for program in libexec/fettle sbin/fettled sbin/fettle-gateway; do
    LD_TRACE_LOADED_OBJECTS=1 "$1/$program" 2>/dev/null
  done | while read -r soname state; do
    [ "$state" != "=> not found" ] || echo "$soname"
  done
}

# check_libraries PREFIX
check_libraries() {
  local missing soname package packages="" capabilities=""
  missing=$(missing_libraries "$1")
  [ -n "$missing" ] || return 0
  # The last column of libraries.txt has alternatives and versions. Newer systems provide its last name too.
  while read -r soname package; do
    [[ $soname == lib* && $missing == *"$soname"* ]] || continue
    package=${package##*| } package=${package%% *}
    [[ "$packages " == *" $package "* ]] || packages+=" $package"
    capabilities+=" '$soname()(64bit)'"
  done <"$1/share/fettle/libraries.txt"
  [ -n "$packages" ] || return 0 # the loader names any other file
  printf '%s\n' "fettle: this system lacks libraries that Fettle needs. Install them as root:" \
    "  Debian, Ubuntu:  apt install$packages" "  RHEL:            dnf install$capabilities" >&2
  return 1
}

set -- "$(readlink -f "$0")" "$@"
check_libraries "${1%/bin/*}" && exec "${1%/bin/*}/libexec/fettle" "${@:2}"
