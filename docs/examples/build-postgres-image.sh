#!/bin/sh
# Builds a VM image of an ordinary Debian 12 system, with systemd and PostgreSQL. It needs root and
# debootstrap. The user postgres has no password, so use the image only for tests.
#
#   sudo sh build-postgres-image.sh postgres.raw
#
# The packages come from apt's Debian mirror, or from the URL in MIRROR.
set -eu
PATH=$PATH:/usr/sbin:/sbin
fail() { echo "build-postgres-image.sh: $1" >&2; exit 1; }

[ $# = 1 ] || fail "usage: sudo sh build-postgres-image.sh IMAGE.raw"
[ ! -e "$1" ] || fail "$1 exists"
[ "$(id -u)" = 0 ] || fail "it needs root"
command -v debootstrap >/dev/null || fail "debootstrap is missing: apt install debootstrap"
[ "$(uname -m)" = x86_64 ] || fail "it needs an x86-64 machine"

# Without a Debian source, as on Ubuntu, this is empty and debootstrap uses its default.
# shellcheck disable=SC2016 # apt expands the field.
mirror=${MIRROR:-$(apt-get indextargets --format '$(REPO_URI)' 'Label: Debian' | head -1)}
work=$(mktemp -d -p /var/tmp)
trap 'rm -rf --one-file-system "$work"' EXIT
trap 'exit 130' INT TERM

# Debian's cloud images name a list of mirrors, which debootstrap cannot read.
case $mirror in
mirror:* | mirror+*)
  list=$(echo "${mirror%/}" | sed 's/^mirror:/http:/; s/^mirror+//; s/^file:/copy:/')
  /usr/lib/apt/apt-helper -qq -o APT::Sandbox::User=root download-file "$list" "$work/list"
  mirror=$(awk '$1 ~ /^(https?|ftp|file):/ { print $1; exit }' "$work/list")
  [ -n "$mirror" ] || fail "apt's mirror list is empty: set MIRROR to a Debian mirror's URL"
  ;;
esac

cat >"$work/steps" <<'END'
debootstrap --variant=minbase --include=systemd-sysv,udev,e2fsprogs bookworm root ${1:+"$1"}
printf '#!/bin/sh\nexit 101\n' >root/usr/sbin/policy-rc.d
chmod +x root/usr/sbin/policy-rc.d
echo '/dev/vda1 / ext4 defaults 0 1' >root/etc/fstab
mount -t proc proc root/proc
DEBIAN_FRONTEND=noninteractive LC_ALL=C.UTF-8 chroot root apt-get install -y -qq \
  --no-install-recommends -o Dpkg::Options::=--force-unsafe-io \
  linux-image-cloud-amd64 grub-pc-bin postgresql
chroot root apt-get clean
chroot root systemctl enable systemd-networkd
umount root/proc
printf '[Match]\nName=e*\n[Network]\nDHCP=ipv4\n' >root/etc/systemd/network/lan.network
echo "listen_addresses = '*'" >root/etc/postgresql/15/main/conf.d/listen.conf
echo 'host all all 10.0.2.0/24 trust' >>root/etc/postgresql/15/main/pg_hba.conf
truncate -s 2049M disk.raw
mke2fs -q -t ext4 -b 4096 -d root -E offset=1048576 disk.raw 2048M
printf '%s\n' 'linux /vmlinuz root=/dev/vda1 ro console=ttyS0 loglevel=6 no_timer_check' \
  'initrd /initrd.img' boot >root/grub.cfg
chroot root grub-mkimage -O i386-pc -p '(hd0,msdos1)' -c grub.cfg \
  -o core.img biosdisk part_msdos ext2 linux boot
cat root/usr/lib/grub/i386-pc/boot.img root/core.img | dd of=disk.raw conv=notrunc status=none
# One bootable Linux partition of 2 GiB, from sector 2048.
{ printf '\200\0\0\0\203\0\0\0\0\10\0\0\0\0\100\0'; head -c 48 /dev/zero; } |
  dd of=disk.raw bs=1 seek=446 conv=notrunc status=none
END
# The mounts and processes of these steps end with their namespaces.
(cd "$work" && unshare --mount --pid --mount-proc --fork --kill-child sh -e steps "$mirror")
mv "$work/disk.raw" "$1"
echo "wrote $1"
