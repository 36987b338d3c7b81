# shellcheck shell=bash
# What ./dev knows about the system that it runs on: which packages it offers, and how to install them.

say() { printf '\033[1m%s\033[0m\n' "$*" >&2; }

fail() {
  echo "dev: $*" >&2
  exit 1
}

as_root() {
  if [ "$(id -u)" = 0 ]; then
    "$@"
  elif command -v sudo >/dev/null; then
    sudo --preserve-env=http_proxy,https_proxy,no_proxy "$@"
  else
    fail "needs root (or sudo) to run: $*"
  fi
}

# Prints, for example, "debian 12".
system_name() {
  # shellcheck source=/dev/null
  (. /etc/os-release && echo "$ID ${VERSION_ID:-}")
}

# Prints Debian's name for this machine's processor.
architecture() { uname -m | sed 's/x86_64/amd64/; s/aarch64/arm64/'; }

# require_tool PROGRAM VERSION URL: fails unless PATH has that version or a later one.
require_tool() {
  local found
  found=$("$1" --version 2>/dev/null | grep -oP '\d+(\.\d+)+' | head -n 1) || true
  printf '%s\n' "$2" "${found:-0}" | sort --check=quiet --version-sort ||
    fail "needs $1 $2 or later, and PATH has ${found:-none that runs on $(system_name)}. Get it from $3"
}

# The tools that must come from their makers, because those of apt are too old.
require_tools() {
  require_tool cmake 4.4 https://cmake.org/download/
  require_tool node 26 https://nodejs.org/en/download
}

# Once in a run. A broken source, such as a vendor's with an expired key, must not stop the build.
update_lists() {
  [ -n "${lists_updated:-}" ] || as_root apt-get update -qq || say "going on with the package lists that apt has"
  lists_updated=yes
}

installed_version() {
  dpkg-query -W -f '${db:Status-Abbrev} ${Version}\n' "$1" 2>/dev/null | awk '/^.i/ && !seen++ { print $2 }'
}

offered_version() {
  LC_ALL=C apt-cache -o APT::Cmd::Pattern-Only=true policy "$1" | awk '$1 == "Candidate:" && $2 != "(none)" { print $2 }'
}

# package_for installed|offered NEED: prints the first such package that meets the need, or fails.
# A need is NAME or NAME>=VERSION, or several of them with | between.
package_for() {
  local choice version
  for choice in ${2//|/ }; do
    version=$("$1_version" "${choice%>=*}") || true
    [ -n "$version" ] || continue
    [[ $choice != *'>='* ]] || dpkg --compare-versions "${version#*:}" ge "${choice#*>=}" || continue
    echo "${choice%>=*}"
    return 0
  done
  return 1
}

# not_met installed|offered NEED…: prints the needs that no such package meets.
not_met() {
  local need
  for need in "${@:2}"; do package_for "$1" "$need" >/dev/null || echo "$need"; done
}

# install_missing NEED…
install_missing() {
  local need missing packages=()
  missing=$(not_met installed "$@")
  [ -n "$missing" ] || return 0
  update_lists
  for need in $missing; do
    [[ $need != *[\|=]* ]] || need=$(package_for offered "$need" || fail "apt offers no $need")
    packages+=("$need")
  done
  say "installing ${packages[*]}"
  # Ubuntu's needrestart would otherwise restart services, perhaps an inference engine.
  as_root env DEBIAN_FRONTEND=noninteractive NEEDRESTART_SUSPEND=1 apt-get install -y -qq --no-remove \
    --no-install-recommends -o DPkg::Lock::Timeout=300 "${packages[@]}" >/dev/null
}

# lacking NEED…: prints the needs that apt cannot meet on this system, on one line.
lacking() {
  local needs
  command -v apt-get >/dev/null || { echo apt && return; }
  mapfile -t needs < <(not_met installed "$@")
  ((${#needs[@]} > 0)) || return 0
  update_lists >&2
  not_met offered "${needs[@]}" | sed 's/|.*//' | xargs
}

# unpack PACKAGE FILE [PACKAGE…]: their files under build/unpacked/PACKAGE, FILE among them. For what
# runs as a service once it is installed, or would take the place of another package. The libraries that
# they depend on are installed.
unpack() {
  local package=$1 folder=build/unpacked/$1 file libraries
  if [ ! -x "$folder/$2" ] || [ ! -f "$folder/depends.txt" ]; then
    say "unpacking $package"
    rm -rf "$folder"
    mkdir -p "$folder"
    update_lists
    (cd "$folder" && apt-get download -qq -o APT::Sandbox::User=root "$package" "${@:3}")
    for file in "$folder"/*.deb; do dpkg-deb --extract "$file" "$folder"; done
    for file in "$folder"/*.deb; do dpkg-deb --field "$file" Depends; done >"$folder/depends.txt"
    rm "$folder"/*.deb
  fi
  mapfile -t libraries < <(sed 's/([^)]*)//g; s/ //g; s/,/\n/g' "$folder/depends.txt" | grep '^z\?lib' | sort -u)
  install_missing "${libraries[@]}"
}
