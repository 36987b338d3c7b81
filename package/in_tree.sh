#!/usr/bin/env bash
# Runs a command in a Debian 12 tree, as the calling user and in this clone. It makes the tree at first use.
# The tree supplies tools and libraries, and is no sandbox: it shares the host's network, processes and /tmp,
# and sudo needs no password in it. Only root can enter it. Usage: in_tree.sh COMMAND [ARGUMENT…]
set -euo pipefail
cd -P "$(dirname "$0")/.."
# shellcheck source=/dev/null
. package/system.sh
folder=$(realpath -m "${FETTLE_TREE_PARENT:-/var/cache}")/fettle-build
tree=$folder/debian12

install_debootstrap() {
  if command -v apt-get >/dev/null; then
    install_missing debootstrap gpgv
  elif ! command -v debootstrap >/dev/null; then
    dnf install -y debootstrap || fail "install debootstrap, and try again. On RHEL it comes from EPEL"
  fi
}

make_tree() {
  local mirror=${FETTLE_DEBIAN_MIRROR:-http://deb.debian.org/debian}
  install_debootstrap
  say "making the tree in $folder, which you may delete after the build"
  # We bring Debian's key, because the keyring of an older system lacks it.
  sed '1,/^$/d; /^[=-]/d' package/debian12_key.asc | base64 -d >"$folder/key.gpg"
  rm -rf --one-file-system "$tree.new"
  unshare --mount debootstrap --variant=minbase --include=ca-certificates,git,libatomic1,procps,sudo \
    --arch="$(architecture)" --keyring="$folder/key.gpg" bookworm "$tree.new" "$mirror" >"$folder/log" 2>&1 ||
    fail "debootstrap failed. FETTLE_DEBIAN_MIRROR names another mirror, and FETTLE_TREE_PARENT another folder.
$(tail -n 5 "$folder/log")"
  echo "deb ${mirror%/}-security bookworm-security main" >>"$tree.new/etc/apt/sources.list"
  printf '#!/bin/sh\nexit 101\n' >"$tree.new/usr/sbin/policy-rc.d" # no package starts a service
  chmod +x "$tree.new/usr/sbin/policy-rc.d"
  mv "$tree.new" "$tree"
}

copy_network_settings() {
  local file
  for file in /etc/resolv.conf /etc/hosts; do
    [ ! -f "$file" ] || cp --remove-destination "$file" "$tree$file"
  done
  for file in /etc/pki/tls/certs/ca-bundle.crt /etc/ssl/certs/ca-certificates.crt; do
    [ ! -f "$file" ] || cp "$file" "$tree/etc/ssl/certs/ca-certificates.crt"
  done
}

# lend PROGRAM PATH_ON_HOST [SIBLING…]: the tree gets the host's installation of that program, because Debian 12's is too old.
lend() {
  local prefix=/opt/host/$1 name
  mkdir -p "$tree$prefix"
  mount --bind "${2%/*/*}/" "$tree$prefix"
  for name in "$1" "${@:3}"; do ln -sfn "$prefix/bin/$name" "$tree/usr/local/bin/$name"; done
}

# enter UID GID [NAME=VALUE…] COMMAND…: runs as root, in a mount namespace of its own.
enter() {
  local uid=$1 gid=$2 clone=$PWD home=/var/lib/builders/$1 path
  PATH+=:/usr/sbin:/sbin
  umask 022
  install -d -m 700 "$folder"
  {
    flock 9
    [ -d "$tree" ] || make_tree
  } 9>"$folder/lock"
  copy_network_settings
  mount --bind "$tree" "$tree"
  for path in /proc /sys /dev /tmp "$clone"; do
    mkdir -p "$tree$path"
    mount --rbind "$path" "$tree$path"
  done
  lend cmake "$FETTLE_HOST_CMAKE" ctest cpack
  lend node "$FETTLE_HOST_NODE" npm
  # After a mere chroot, the tests could make no namespaces.
  mkdir -p "$tree/.host"
  cd "$tree"
  pivot_root . .host
  hash -r
  umount --lazy /.host
  cd "$clone"

  install -d -o "$uid" -g "$gid" "$home"
  getent group "$gid" >/dev/null || groupadd --gid "$gid" "builder$gid"
  getent passwd "$uid" >/dev/null || useradd --no-log-init --uid "$uid" --gid "$gid" --home "$home" "builder$uid"
  echo "#$uid ALL=(ALL) NOPASSWD: ALL" >"/etc/sudoers.d/$uid"
  exec setpriv --reuid "$uid" --regid "$gid" --clear-groups env -i HOME="$home" LANG=C.UTF-8 \
    PATH=/usr/local/bin:/usr/sbin:/usr/bin NODE_EXTRA_CA_CERTS=/etc/ssl/certs/ca-certificates.crt \
    http_proxy="${http_proxy:-}" https_proxy="${https_proxy:-}" no_proxy="${no_proxy:-}" "${@:3}"
}

[ "${1:-}" != --enter ] || enter "${@:2}"

as_root unshare --mount true || fail "the tree needs root's right to mount. In a container, use the image debian:12"
require_tools
# PATH may have only a wrapper, so each program says where it is installed.
# shellcheck disable=SC2016 # the variable is CMake's
FETTLE_HOST_CMAKE=$(realpath "$(cmake -P /dev/stdin <<<'message(${CMAKE_COMMAND})' 2>&1)")
FETTLE_HOST_NODE=$(node --print process.execPath)
settings=()
for name in TERM NO_COLOR CMAKE_BUILD_PARALLEL_LEVEL "${!FETTLE_@}"; do
  [[ ! -v $name ]] || settings+=("$name=${!name}")
done
# No shell stays in between, so a signal to ./dev reaches the command.
root=()
[ "$(id -u)" = 0 ] || root=(sudo '--preserve-env=http_proxy,https_proxy,no_proxy')
exec "${root[@]}" env "${settings[@]}" unshare --mount package/in_tree.sh \
  --enter "$(id -u)" "$(id -g)" "${settings[@]}" "$@"
