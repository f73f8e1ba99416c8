#!/bin/sh
# One native boot, as root in the host's sandbox, which has mounted the mirrored volume.
# Usage: boot.sh <folder on that volume> <the guest's name in the volume's label>
set -eu
plan=/tmp/plan
run=/dev/shm/guest
# The host takes a boot's first code, so a more exact one of the supervisor stands.
trap '[ $? = 0 ] || echo "failed supervisor" >&4' EXIT
mkdir "$run"
mkfifo "$run/end"

# A run may start from the files of an earlier first boot (copy.sh).
copy=/state/first-boot.tar
if [ -e "$copy" ]; then
  tar --extract --numeric-owner --xattrs --xattrs-include='*' --directory="$1" --file="$copy"
  rm "$copy"
  # A database would otherwise flush the files one at a time.
  sync -f "$1"
  echo "The volume starts from a copy of this command's first boot."
fi

# A signal may interrupt the open of a pipe (conditions.sh).
ask_to_stop() { until echo stop >"$run/end"; do sleep 0.01; done; }

exec 3>"$plan/lock"
flock 3
{
  until read -r _ <"$plan/stop"; do sleep 0.01; done
  : >"$run/host-ends"
  ask_to_stop
  # Docker may kill the host before every member has stopped.
  while sleep 1; do sync -f "$1"; done
} 3>&- &
# Before a VM boots, the host ends its set-up with a line.
if [ "${FAULTLINE_BOOT:-}" = set-up ]; then
  (
    exec 3>&-
    until read -r _ <&4; do sleep 0.01; done
    ask_to_stop
  ) &
fi
[ -n "${FAULTLINE_BOOT:-}" ] || sh "${0%/*}/files.sh" "$1" 2>/dev/null 3>&- 4>&- &

status=0
# The overlays are mounted in a new namespace, which ../files/overlays.ts sees through this link.
# shellcheck disable=SC2016
sh -c 'busybox ln -s "/proc/$$/root" "$0" && exec "$@"' "$run/root" \
  unshare --pid --fork --mount-proc busybox sh "${0%/*}/supervisor.sh" "$@" 3>&- || status=$?
# The kernel outlives a container's exit, so its unsynced writes are kept.
sync -f "$1"
# vm/qemu.sh is about to fail without these disks, and cannot report a code.
if [ "${FAULTLINE_BOOT:-}:$status" = set-up:0 ]; then
  until [ -e /tmp/disks-built ]; do sleep 0.05; done
  [ -e /state/vm/system ] || echo "failed vm-disks" >&4
fi
[ -e "$run/host-ends" ] || exit "$status"
# The host is about to end, and must not take this for a crash.
exec sleep 3600 3>&-
