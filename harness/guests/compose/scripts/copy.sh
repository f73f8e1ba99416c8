#!/bin/sh
# Prints an archive of the members' files, which boot.sh can unpack on a new volume. The members are
# stopped meanwhile, so it holds one instant. Run it as root, in the active host's container.
set -eu
supervisor=$(busybox ps -o pid,args | busybox awk '$2 == "busybox" && $4 ~ /supervisor\.sh$/ { print $1; exit }')
# Inside the supervisor's PID namespace, -1 names only the guest's processes.
exec busybox nsenter -t "$supervisor" -m -p /bin/sh -ec '
  trap "kill -s CONT -- -1" EXIT
  kill -s STOP -- -1
  cd /dev/shm/guest/data
  sync -f .
  tar --create --sparse --numeric-owner --xattrs --anchored --exclude=./work .'
