#!/bin/sh
# Builds a small bootable VM image from Debian's packages, without root: GRUB, the cloud kernel,
# BusyBox and one program of this machine with its libraries.
#
#   sh build-image.sh server.qcow2                          Redis without persistence
#   FILES=./app sh build-image.sh app.qcow2 node server.mjs your program; ./app becomes /data
#
# FAULTLINE_VM_PARTS may name a folder in which the packages are already unpacked.
set -eu
PATH=$PATH:/usr/sbin:/sbin
fail() { echo "build-image.sh: $1" >&2; exit 1; }

[ $# -gt 0 ] || fail "usage: [FILES=folder] sh build-image.sh IMAGE.qcow2 [PROGRAM [ARGUMENT...]]"
image=$1
shift
[ ! -e "$image" ] || fail "$image exists"
[ $# -gt 0 ] || set -- redis-server --protected-mode no --save ''
program=$(command -v "$1") || fail "$1 is not installed"
shift
command -v qemu-img >/dev/null || fail "qemu-img is missing: apt install qemu-utils"
command -v mke2fs >/dev/null || fail "mke2fs is missing: apt install e2fsprogs"
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
trap 'exit 130' INT TERM

parts=${FAULTLINE_VM_PARTS:-$work/parts}
[ -d "$parts/boot" ] || (
  mkdir -p "$parts"
  cd "$parts"
  kernel=$(apt-cache depends linux-image-cloud-amd64 | awk '/Depends: linux-image/ { print $2 }')
  [ -n "$kernel" ] || fail "apt knows no linux-image-cloud-amd64: use Debian, and run apt update"
  apt-get download -qq "$kernel" busybox-static grub-common grub-pc-bin
  for package in ./*.deb; do dpkg-deb -x "$package" .; done
)
parts=$(realpath "$parts")
busybox=$(find "$parts" -type f -path '*/bin/busybox')

# The root file system: the program, its libraries and its files.
root=$work/root
mkdir -p "$root/dev" "$root/proc" "$root/tmp" "$root/data" "$root/program"
cp -L "$program" "$root/program"
cp "$busybox" "$root"
mkdir "$root/libraries"
ldd "$program" 2>/dev/null | while read -r name arrow path _; do
  case $name$arrow in
  /*) cp -L --parents "$name" "$root" ;;
  *'=>') cp -L "$path" "$root/libraries/$name" ;;
  esac
done
[ -z "${FILES:-}" ] || cp -R "$FILES/." "$root/data"
{
  printf 'cd /data; LD_LIBRARY_PATH=/libraries exec'
  for word in "/program/${program##*/}" "$@"; do
    printf " '%s'" "$(printf %s "$word" | sed "s/'/'\\\\''/g")"
  done
} >"$root/start"

# The initial RAM disk loads the virtio drivers, gets an address by DHCP and starts the program.
initrd=$work/initrd
modules="virtio_ring virtio virtio_pci_modern_dev virtio_pci_legacy_dev virtio_pci virtio_blk"
modules="$modules failover net_failover virtio_net virtio-rng"
mkdir -p "$initrd/bin" "$initrd/dev" "$initrd/proc" "$initrd/root"
cp "$busybox" "$initrd/bin"
for name in $modules; do find "$parts" -name "$name.ko*" -exec cp {} "$initrd" \;; done
cat >"$initrd/init" <<END
#!/bin/busybox sh
/bin/busybox --install -s /bin
mount -t devtmpfs dev /dev; mount -t proc proc /proc
for name in $modules; do insmod /\$name.ko*; done
mount -t ext4 /dev/vda1 /root || exit
mount --bind /dev /root/dev; mount --bind /proc /root/proc
ip link set lo up; ip link set eth0 up; udhcpc -q -i eth0 -s /lease
exec chroot /root /busybox sh /start
END
printf '#!/bin/sh\n[ $1 != bound ] || ip addr add $ip/24 dev eth0\n' >"$initrd/lease"
chmod +x "$initrd/init" "$initrd/lease"
(cd "$initrd" && find . | "$busybox" cpio -o -H newc 2>/dev/null) >"$root/initrd"
cp "$parts"/boot/vmlinuz-* "$root/vmlinuz"

# The disk: GRUB in the first MiB, then one bootable Linux partition of 1 GiB.
disk=$work/disk.raw
grub=$parts/usr/lib/grub/i386-pc
truncate -s 1025M "$disk"
mke2fs -q -t ext4 -b 4096 -d "$root" -E offset=1048576 "$disk" 1024M
printf '%s\n' 'linux /vmlinuz console=ttyS0 quiet panic=-1 mitigations=off no_timer_check' \
  'initrd /initrd' boot >"$work/grub.cfg"
"$parts/usr/bin/grub-mkimage" -d "$grub" -O i386-pc -p '(hd0,msdos1)' -c "$work/grub.cfg" \
  -o "$work/core.img" biosdisk part_msdos ext2 linux boot
cat "$grub/boot.img" "$work/core.img" | dd of="$disk" conv=notrunc status=none
{ printf '\200\0\0\0\203\0\0\0\0\10\0\0\0\0\40\0'; head -c 48 /dev/zero; } |
  dd of="$disk" bs=1 seek=446 conv=notrunc status=none
qemu-img convert -f raw -O qcow2 "$disk" "$image"
echo "wrote $image"
