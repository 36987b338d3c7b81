#!/usr/bin/env bash
# Packs a finished build as a .deb, an .rpm, a tarball and an OCI image, with checksums. `./dev package` runs it.
# Usage: make_packages.sh BUILD FOLDER
set -euo pipefail
umask 022
here=$(dirname "$0") build=$1
mkdir -p "$2"
folder=$(realpath "$2")
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

version=$(sed -n 's/^CMAKE_PROJECT_VERSION:STATIC=//p' "$build/CMakeCache.txt")
sysroot=$(sed -n 's/^CMAKE_SYSROOT:[A-Z]*=//p' "$build/CMakeCache.txt")
processor=$(sed -n 's/^FETTLE_CROSS:[A-Z]*=//p' "$build/CMakeCache.txt")
name=fettle-$version-linux-${processor:-$(uname -m)}

grep -q '^FETTLE_PORTABLE:BOOL=ON' "$build/CMakeCache.txt" ||
  { echo "$build is no portable build: packages are built on Debian 12" >&2 && exit 1; }

# stage ROOT PREFIX
stage() { DESTDIR=$1 cmake --install "$build" --prefix "$2" --strip >/dev/null; }

stage "$work/image" /usr
"$here/check_libraries.sh" "$work"/image/usr/{bin,sbin,lib/fettle}/*
"$here/check_hardening.sh" "$work"/image/usr/{bin,sbin}/*

cpack --config "$build/CPackConfig.cmake" -G 'DEB;RPM' -B "$work/cpack" >/dev/null
mv "$work"/cpack/*.{deb,rpm} "$folder"

stage "$work/tarball" /usr/local
mv "$work/tarball/usr/local" "$work/$name"
install -D "$work/$name/bin/fettle" "$work/$name/libexec/fettle"
install "$here/launcher.sh" "$work/$name/bin/fettle"
install -Dm644 "$here/libraries.txt" "$work/$name/share/fettle/libraries.txt"
tar -C "$work" --owner=0 --group=0 --sort=name -czf "$folder/$name.tar.gz" "$name"

"$here/make_image.sh" "$work/image" "$version" "$folder/fettle-$version-image.tar" "$sysroot"

(cd "$folder" && sha256sum fettle* >SHA256SUMS)
