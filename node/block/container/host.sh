#!/bin/sh
# Runs a host's agent in a container of the user's image, after enter.sh.
# Usage: host.sh <the service's working directory> <host> <the service's command>...
set -eu
folder=$1
host=$2
shift 2

# A container gets no nodes for loop devices, and the kernel may hand out any number.
for number in $(busybox seq 0 255); do
  busybox mknod -m 600 "/dev/loop$number" b 7 "$number"
done
node /app/dist/harness/systems/vm/guests/service/prepare/main.js "$folder" "$@"

# `docker compose down` is no power loss: the guest stops first, while its disk still works.
# boot.sh reads the pipe, and holds the lock until the guest's writes are on the mirror.
mkfifo /tmp/boot/stop
exec 3<>/tmp/boot/stop
trap 'echo >&3; flock /tmp/boot/lock sleep 0; exit 0' TERM

# The host is the same user as the controller, which reads its disk. Only its sandbox becomes root.
busybox chown node "/proc/$$/fd/1"
setpriv --reuid=node --regid=node --clear-groups \
  --inh-caps=+setuid,+setgid --ambient-caps=+setuid,+setgid faultline-agent "$host" 3>&- &
wait $!
