#!/usr/bin/env bash
# A real systemd as PID 1 of its own namespaces, on a tmpfs overlay of /: the machine's own programs
# are there, what is written is lost at the end, and the machine's own / is never written. Needs
# root, systemd and a cgroup v2 mount; no image, no container engine.
#
#   systemd_host.sh run FOLDER TREE        boots with TREE copied over /, and is the host: it dies
#                                          with this process, and keeps its files at a reboot
#   systemd_host.sh wait FOLDER            returns when it is up
#   systemd_host.sh exec FOLDER COMMAND…   runs a command in it
#   systemd_host.sh clear FOLDER           after its end: its last process, its cgroups, its files
#
# `run FOLDER TREE SHARED` also mounts the folder SHARED read-only at /opt/shared.
# FOLDER belongs to the host. Where the machine gives its cgroup
# controllers to v1, the host's tree has none: limits of memory and processor are accepted there and
# do nothing; tracking, killing, watchdog, sandbox and journal are real.
set -euo pipefail

readonly up_seconds=90
readonly gone_seconds=20
readonly off_seconds=3600 # a host stays without power while its folder has the file `off`
readonly rebooted=129 # the exit status after SIGHUP

usage() {
  sed -n 6,10p "$0" >&2
  exit 2
}

# The cgroup of a host lies outside of it, beside those of the machine.
cgroup_of() {
  local root
  root=$(awk '$3 == "cgroup2" { print $2; exit }' /proc/self/mounts)
  [ -n "$root" ] || {
    echo "systemd_host: this machine has no cgroup v2 mount" >&2
    exit 1
  }
  echo "$root/fettle-$(basename "$1")"
}

alive() { [ -n "$1" ] && grep -qs '^State:.[^ZX]' "/proc/$1/status"; }

# until_so SECONDS COMMAND…: looks again ten times a second; false if it never becomes true.
until_so() {
  local end=$((SECONDS + $1))
  shift
  until "$@"; do
    [ "$SECONDS" -lt "$end" ] || return 1
    sleep 0.1
  done
}

mount_root() {
  local root=$1 name
  mount -t proc proc "$root/proc"
  mount -t sysfs sysfs "$root/sys"
  mount -t cgroup2 -o nsdelegate cgroup2 "$root/sys/fs/cgroup"
  for name in run tmp dev; do mount -t tmpfs -o mode=755 tmpfs "$root/$name"; done
  chmod 1777 "$root/tmp"
  mkdir -p "$root/dev/pts" "$root/dev/shm" "$root/run/lock"
  mount -t tmpfs tmpfs "$root/dev/shm"
  for name in null zero full random urandom tty; do
    touch "$root/dev/$name"
    mount --bind "/dev/$name" "$root/dev/$name"
  done
  mount -t devpts -o newinstance,ptmxmode=0666,mode=620,gid=5 devpts "$root/dev/pts"
  ln -s pts/ptmx "$root/dev/ptmx"
  ln -s /proc/self/fd "$root/dev/fd"
}

# Nothing of the machine's own services starts: only what the test puts in.
quiet_services() {
  local units=$1/etc/systemd/system name
  mkdir -p "$units"
  rm -rf "$units"/*.wants
  for name in systemd-networkd systemd-timesyncd systemd-resolved systemd-logind systemd-udevd \
    systemd-modules-load systemd-sysctl systemd-firstboot systemd-sysusers console-getty getty@ \
    apt-daily e2scrub_reap; do
    ln -sf /dev/null "$units/$name.service"
  done
  for name in systemd-networkd systemd-udevd-control systemd-udevd-kernel; do
    ln -sf /dev/null "$units/$name.socket"
  done
  ln -sf /lib/systemd/system/multi-user.target "$units/default.target"
}

# A ready machine-id: with none it would be a first boot, which enables every installed service.
settings() {
  local root=$1 name=$2
  tr -d - </proc/sys/kernel/random/uuid >"$root/etc/machine-id"
  echo "$name" >"$root/etc/hostname"
  : >"$root/etc/fstab"
  rm -rf "$root/var/log/journal"
  mkdir -p "$root/etc/systemd/journald.conf.d"
  printf '[Journal]\nStorage=volatile\nRateLimitBurst=0\n' \
    >"$root/etc/systemd/journald.conf.d/test.conf"
  rm -f "$root/var/lib/man-db/auto-update" # or each package would index all man pages
  rm -f "$root/usr/sbin/policy-rc.d" # by which images of containers forbid packages to start services
}

# An installation on the machine replaces dpkg's files, which an overlay must not see while it is mounted.
# So the host gets copies, without that installation's journal and pending triggers.
own_package_database() {
  local folder=$1/var/lib/dpkg name
  [ -d /var/lib/dpkg ] || return 0
  for name in updates triggers; do mount -t tmpfs -o mode=755 tmpfs "$folder/$name"; done
  : >"$folder/triggers/Unincorp" # without it, dpkg would run the triggers of every package
  for name in status status-new status-old lock lock-frontend; do
    : >"$folder/$name.own"
    mv "$folder/$name.own" "$folder/$name"
  done
  sed -E '/^(Triggers-(Pending|Awaited)|Config-Version):/d; s/^Status: install ok (triggers-.*|half-configured|unpacked)/Status: install ok installed/' \
    /var/lib/dpkg/status >"$folder/status"
}

# The files that outlast a reboot.
make_disk() {
  local place=$1 tree=$2 name=$3 shared=$4 root
  mount -t tmpfs -o mode=755 tmpfs "$place"
  mkdir "$place/upper" "$place/work" "$place/root"
  mount -t overlay overlay \
    -o "lowerdir=/,upperdir=$place/upper,workdir=$place/work" "$place/root"
  root=$place/root
  cp -a "$tree/." "$root/"
  if [ -n "$shared" ]; then
    mkdir -p "$root/opt/shared"
    mount --bind -o ro "$shared" "$root/opt/shared"
  fi
  quiet_services "$root"
  settings "$root" "$name"
  own_package_database "$root"
}

# Inside the namespaces, as the process that becomes systemd.
boot() {
  local root=$1 shared=$2
  mount_root "$root"
  if [ -n "$shared" ] && [ ! -e "$root$shared" ] && [ ! -L "$root$shared" ]; then
    # It is on another file system, and its programs may name their own path.
    mkdir -p "$root$(dirname "$shared")"
    ln -s /opt/shared "$root$shared"
  fi
  hostname -F "$root/etc/hostname"
  mkdir "$root/.old"
  cd "$root"
  pivot_root . .old
  exec env -i container=fettle-test PATH=/usr/sbin:/usr/bin:/sbin:/bin \
    /bin/sh -c 'umount -l /.old; rmdir /.old; exec /lib/systemd/systemd --system'
}

find_init() {
  local parent child
  parent=$(cat "$1/unshare.pid" 2>/dev/null) || return 1
  child=$(cat "/proc/$parent/task/$parent/children" 2>/dev/null) || true
  child=${child%% *}
  [ -n "$child" ] && [ "$(cat "/proc/$child/comm" 2>/dev/null)" = systemd ] &&
    echo "$child" >"$1/init.pid"
}

is_up() {
  case $(inside "$1" systemctl is-system-running 2>/dev/null) in
    running | degraded) ;;
    *) return 1 ;;
  esac
}

inside() {
  local init
  init=$(cat "$1/init.pid")
  shift
  nsenter -t "$init" -m -p -u -i -n -C -r -w "$@"
}

# --kill-child: the kernel ends PID 1, and with it everything inside, when unshare is gone.
start_init() {
  local folder=$1 shared=$2
  echo "$BASHPID" >"$folder/unshare.pid"
  echo "$BASHPID" >"$(cgroup_of "$folder")/cgroup.procs"
  exec setpriv --pdeathsig KILL unshare --mount --pid --fork --kill-child --uts --ipc --cgroup --net \
    "$0" boot "$folder/place/root" "$shared"
}

# In a mount namespace of its own. At a reboot, the kernel ends a namespace's PID 1 with SIGHUP.
power() {
  local folder=$1 tree=$2 shared=${3:-} code=$rebooted
  mkdir -p "$folder/place"
  make_disk "$folder/place" "$tree" "$(basename "$folder")" "$shared"
  while [ "$code" = "$rebooted" ]; do
    until_so "$gone_seconds" no_cgroup "$(cgroup_of "$folder")"
    mkdir "$(cgroup_of "$folder")"
    code=0
    (start_init "$folder" "$shared") || code=$?
    if [ -e "$folder/off" ] && until_so "$off_seconds" test ! -e "$folder/off"; then code=$rebooted; fi
  done
  exit "$code"
}

wait_up() {
  local folder=$1
  until_so "$up_seconds" find_init "$folder" && until_so "$up_seconds" is_up "$folder" && return
  echo "systemd_host: not up in $up_seconds s" >&2
  exit 1
}

gone() { ! alive "$(cat "$1/init.pid" 2>/dev/null)" && ! alive "$(cat "$1/unshare.pid")"; }
no_cgroup() {
  [ ! -d "$1" ] || { find "$1" -depth -type d -exec rmdir {} + 2>/dev/null && [ ! -d "$1" ]; }
}

clear_up() {
  local folder=$1 left=0
  [ ! -e "$folder/unshare.pid" ] || until_so "$gone_seconds" gone "$folder" || left=1
  until_so "$gone_seconds" no_cgroup "$(cgroup_of "$folder")" || left=1
  [ "$left" = 0 ] || {
    echo "systemd_host: something of $folder is left" >&2
    exit 1
  }
  rm -rf "$folder"
}

[ $# -ge 2 ] || usage
verb=$1
shift
case "$verb" in
  boot) boot "$@" ;;
  power) power "$@" ;;
  run) exec unshare --mount "$0" power "$@" ;;
  wait) wait_up "$@" ;;
  exec) inside "$@" ;;
  clear) clear_up "$@" ;;
  *) usage ;;
esac
