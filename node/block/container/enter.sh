#!/bin/sh
# The entry point of a host whose container runs the user's image. A static BusyBox executes it, so
# it needs no file of that image. It continues with host.sh in Faultline's own files, where the
# container's root appears as /guest.
# Usage: enter.sh <host> <the service's command>...
set -eu
runtime=/.faultline
tool() { "$runtime/busybox" "$@"; }

# The shell has changed its own variables already. These are the ones that Docker set.
tool mkdir -m 700 "$runtime/tmp/boot"
tool cat "/proc/$$/environ" >"$runtime/tmp/boot/container-environment"

tool mount --rbind / "$runtime/guest"
for path in proc sys etc/hosts etc/resolv.conf; do
  tool mount --rbind "/$path" "$runtime/$path"
done
# The host has a /dev of its own, so that the guest does not see the machine's loop devices.
tool mount -t tmpfs -o mode=755 tmpfs "$runtime/dev"
for name in fd fuse loop-control null random stderr stdin stdout urandom zero; do
  tool cp -a "/dev/$name" "$runtime/dev"
done
tool mkdir "$runtime/dev/shm"

exec "$runtime/busybox" env -i PATH=/usr/local/bin:/usr/bin:/bin \
  "$runtime/busybox" chroot "$runtime" /bin/sh /app/dist/node/block/container/host.sh "$PWD" "$@"
