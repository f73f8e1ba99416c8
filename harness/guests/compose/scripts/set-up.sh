#!/bin/sh
# Runs once in Faultline's image, before the hosts. It provides the programs of hand-over.sh, and
# deletes the roots that are no longer needed.
set -eu
# No host runs yet, which could add the remedy.
trap '[ $? = 0 ] || echo "The volumes of Faultline were not prepared. Free space on the Docker engine (docker system df), and start again." >&2' EXIT
cd /.faultline
# Releases up to 0.9.0 kept a copy of Faultline here.
rm -rf app bin image-id lib* sbin usr
# A running container keeps the file that it has open.
cp --remove-destination /bin/busybox "${0%/*}/hand-over.sh" .
install -d -m 700 members
mkdir -p roots/disks roots/names roots/partial roots/whole

# Other runs share the roots. A host locks those that it uses.
cd roots
find partial -mindepth 1 -maxdepth 1 -mtime +0 -exec rm -rf {} +
for root in whole/*; do
  if [ ! -d "$root" ] || busybox grep -rqx "${root#*/}" names; then continue; fi
  unused=$(busybox mktemp -dp partial)
  flock -n "$root" mv "$root" "$unused" || :
  rm -rf "$unused"
done
for list in disks/*/roots; do
  [ -f "$list" ] || continue
  while read -r root; do [ -d "$root" ] || rm -rf "${list%/*}"; done <"$list"
done
