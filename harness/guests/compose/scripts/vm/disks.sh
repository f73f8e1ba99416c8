# shellcheck shell=dash
# Builds the VM's read-only disks: `system` has the plan and the user's files, and `roots` the images.
# The VM's memory caches their blocks, so both hosts must read the same bytes for as long as either
# runs. Each holds a shared lock on fd 8, and only a host that starts alone builds them anew.
# It runs in a mount namespace of its own.
set -eu
plan=/tmp/plan
shared=/state/vm

# Usage: build <folder> <disk>. The file is sparse, so spare room costs nothing.
build() {
  rm -f "$2.new"
  mkfs.ext4 -q -b 4096 -m 0 -O ^has_journal,^metadata_csum,^resize_inode -d "$1" \
    -N $(($(find "$1" | wc -l) + 1000)) "$2.new" \
    $(($(/usr/bin/du -sm --apparent-size "$1" | cut -f1) + $(du -sm "$1" | cut -f1) + 64))M >/dev/null
  sync "$2.new"
  mv "$2.new" "$2"
}

exec 9>$shared/building
flock 9
if flock -n 8; then rm -f $shared/system; fi
flock -s 8
[ ! -e $shared/system ] || exit 0

# Later runs reuse this one. set-up.sh deletes it with any of its roots.
cache=/.faultline/roots/disks/$(sort -u $plan/roots | sha256sum | cut -c1-24)
mkdir -p "$cache"
exec 7<"$cache"
flock 7
if [ ! -e "$cache/disk" ]; then
  sort -u $plan/roots >"$cache/roots"
  while read -r root; do
    mkdir -p "/tmp/roots/${root##*/}"
    mount --bind "$root" "/tmp/roots/${root##*/}"
  done <"$cache/roots"
  build /tmp/roots "$cache/disk"
fi
ln -sf "$cache/disk" $shared/roots

system=/opt/faultline-vm/system
mount --bind $plan $system/plan
mount --bind "${0%/*}/.." $system/scripts
[ ! -d /inputs ] || mount --rbind /inputs $system/inputs
# For clock.sh. The host has Perl anyway, for its checkpoints.
mkdir -p $system/perl
mount -t tmpfs tmpfs $system/perl
# shellcheck disable=SC2046
cp /usr/bin/perl $(LD_TRACE_LOADED_OBJECTS=1 /usr/bin/perl | busybox grep -o '/[^ ]*') $system/perl
cp /usr/lib/*/perl-base/strict.pm $system/perl
build $system $shared/system
