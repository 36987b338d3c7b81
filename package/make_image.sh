#!/usr/bin/env bash
# Makes an OCI image without a container engine or a base image: ROOT, where Fettle is installed, and
# this Debian's copies of the libraries that it loads, of the public CAs and of the time zones.
# `podman load` and `docker load` read the archive. A cross build takes the libraries from its SYSROOT.
# Usage: make_image.sh ROOT VERSION ARCHIVE [SYSROOT]
set -euo pipefail
shopt -s inherit_errexit nullglob
root=$1 version=$2 archive=$3 sysroot=${4:-}
loader=$(LC_ALL=C readelf --segments "$root/usr/sbin/fettled" | sed -n 's/.*interpreter: \(.*\)]/\1/p')
case "$loader" in
  *aarch64*) architecture=arm64 libraries=/lib/aarch64-linux-gnu ;;
  *x86-64*) architecture=amd64 libraries=/lib/x86_64-linux-gnu ;;
  *) echo "an image can be made only for amd64 and arm64" >&2 && exit 1 ;;
esac
image=localhost/fettle:$version
layout=$(mktemp -d)
trap 'rm -rf "$layout"' EXIT

# add_records SYSROOT PACKAGE…: the licence and the version of each, the latter where scanners look for it.
add_records() {
  local package
  mkdir -p "$root/var/lib/dpkg/status.d"
  for package in "${@:2}"; do
    install -Dm644 "$1/usr/share/doc/${package%:*}/copyright" "$root/usr/share/doc/${package%:*}/copyright"
    dpkg-query --root="$1/" --status "$package" >"$root/var/lib/dpkg/status.d/${package%:*}"
  done
  cp -a /usr/share/common-licenses "$root/usr/share"
}

# add_library PATH: with all that it needs. Prints a pattern for each file, which dpkg knows under /lib
# or under /usr/lib.
add_library() {
  local file=$sysroot$1
  [ -e "$file" ] || file=$sysroot/usr$1
  install -D "$file" "$root$1"
  echo "*$libraries/$(basename "$(realpath "$file")")"
  add_needs_of "$file"
}

# add_needs_of FILE…: unlike ldd, this also reads the programs of another processor.
add_needs_of() {
  local soname
  for soname in $(objdump -p "$@" | awk '$1 == "NEEDED" { print $2 }'); do
    [ -e "$root/usr/lib/fettle/$soname" ] || [ -e "$root$libraries/$soname" ] || add_library "$libraries/$soname"
  done
}

add_libraries() {
  local patterns owners
  patterns=$(
    add_library "$loader"
    add_needs_of "$root"/usr/{bin,sbin,lib/fettle}/*
    # Only a portable build has its own copy of this plug-in.
    [ -d "$root/usr/lib/fettle" ] || add_library "/usr$libraries/libwebsockets-evlib_uv.so"
  )
  owners=$(xargs dpkg-query --root="$sysroot/" --search <<<"$patterns" | sed 's/: .*//' | sort -u)
  mapfile -t owners <<<"$owners"
  add_records "$sysroot" "${owners[@]}"
  add_records "" ca-certificates tzdata
}

add_system_files() {
  mkdir -p "$root"/{etc/fettle,etc/ssl/certs,{run,var/lib}/{fettle,fettle-gateway},tmp}
  chmod 1777 "$root/tmp"
  chmod 700 "$root"/var/lib/{fettle,fettle-gateway}
  echo 'root:x:0:0:root:/:/nonexistent' >"$root/etc/passwd"
  printf '%s\n' root:x:0: fettle:x:999: >"$root/etc/group"
  echo 'hosts: files dns' >"$root/etc/nsswitch.conf"
  cp -L /etc/os-release "$root/etc"
  cp -a /usr/share/zoneinfo "$root/usr/share"
  # Not this machine's bundle, which may hold private CAs.
  awk 1 /usr/share/ca-certificates/mozilla/*.crt >"$root/etc/ssl/certs/ca-certificates.crt"
}

digest_of() { sha256sum | cut -d ' ' -f 1; }

# Stores its input under its digest, and prints the digest.
add_blob() {
  local digest
  digest=$(tee "$layout/blob" | digest_of)
  mv "$layout/blob" "$layout/blobs/sha256/$digest"
  echo "$digest"
}

# descriptor TYPE DIGEST: its members, without the braces.
descriptor() {
  printf '"mediaType": "application/vnd.oci.image.%s", "digest": "sha256:%s", "size": %s' \
    "$1" "$2" "$(stat -c %s "$layout/blobs/sha256/$2")"
}

add_libraries
add_system_files
mkdir -p "$layout/blobs/sha256"
layer=$(tar -C "$root" --owner=0 --group=0 --numeric-owner --sort=name -c . | gzip -n | add_blob)
config=$(add_blob <<JSON
{"created": "$(date -u +%FT%TZ)", "os": "linux", "architecture": "$architecture",
 "config": {"Cmd": ["fettled", "--config", "/etc/fettle/fettled.yaml"],
            "Env": ["PATH=/usr/sbin:/usr/bin"], "Volumes": {"/var/lib/fettle": {}},
            "Labels": {"org.opencontainers.image.title": "Fettle",
                       "org.opencontainers.image.version": "$version"}},
 "rootfs": {"type": "layers",
            "diff_ids": ["sha256:$(gzip -dc "$layout/blobs/sha256/$layer" | digest_of)"]},
 "history": [{"created": "$(date -u +%FT%TZ)", "created_by": "./dev package"}]}
JSON
)
manifest=$(add_blob <<JSON
{"schemaVersion": 2, "mediaType": "application/vnd.oci.image.manifest.v1+json",
 "config": {$(descriptor config.v1+json "$config")},
 "layers": [{$(descriptor layer.v1.tar+gzip "$layer")}]}
JSON
)
echo '{"imageLayoutVersion": "1.0.0"}' >"$layout/oci-layout"
cat >"$layout/index.json" <<JSON
{"schemaVersion": 2, "manifests": [{$(descriptor manifest.v1+json "$manifest"), "annotations": {
  "io.containerd.image.name": "$image", "org.opencontainers.image.ref.name": "$image"}}]}
JSON
# Docker's own index, for an engine that does not read OCI's.
cat >"$layout/manifest.json" <<JSON
[{"Config": "blobs/sha256/$config", "RepoTags": ["$image"], "Layers": ["blobs/sha256/$layer"]}]
JSON
tar -C "$layout" --owner=0 --group=0 -cf "$archive" oci-layout index.json manifest.json blobs
