#!/bin/sh
# Copies Faultline's image into the volume at /runtime. The hosts' containers run the user's image,
# and start Faultline from that volume (enter.sh).
set -eu
cd /runtime
if [ -e image-id ] && [ "$(cat image-id)" = "$(cat /app/image-id)" ]; then exit 0; fi
rm -f image-id
mkdir -p data/a data/b dev etc guest proc state sys tmp
chmod 1777 tmp
# Hosts may be running. They keep the files that they have open, and their mount points stay.
for path in /app /bin /lib* /sbin /usr /bin/busybox; do
  [ ! -e "$path" ] || cp -a --remove-destination "$path" .
done
for name in group ld.so.cache mke2fs.conf nsswitch.conf passwd; do
  [ ! -e "/etc/$name" ] || cp --remove-destination "/etc/$name" etc
done
: >>etc/hosts
: >>etc/resolv.conf
cp /app/image-id .
