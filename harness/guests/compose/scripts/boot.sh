#!/bin/sh
# One native boot, as root in the host's sandbox, which has mounted the mirrored volume.
# Usage: boot.sh <folder on that volume> <the guest's name in the volume's label>
set -eu
plan=/tmp/plan
run=/dev/shm/guest
mkdir "$run"
mkfifo "$run/end"

exec 3>"$plan/lock"
flock 3
{
  read -r _ <"$plan/stop"
  : >"$run/host-ends"
  echo stop >"$run/end"
  # Docker may kill the host before every member has stopped.
  while sleep 1; do sync -f "$1"; done
} 3>&- &
# Before a VM boots, the host ends its set-up with a line.
if [ "${FAULTLINE_BOOT:-}" = set-up ]; then
  (
    exec 3>&-
    read -r _ <&4
    echo stop >"$run/end"
  ) &
fi

status=0
unshare --pid --fork --mount-proc busybox sh "${0%/*}/supervisor.sh" "$@" 3>&- || status=$?
# The kernel outlives a container's exit, so its unsynced writes are kept.
sync -f "$1"
[ -e "$run/host-ends" ] || exit "$status"
# The host is about to end, and must not take this for a crash.
exec sleep 3600 3>&-
