#!/bin/bash
# Runs in the Dockerfile's stage `emulator`, on Debian. It collects what Level 3 needs, with its own
# libraries: QEMU in `emulator`, the VM's programs in `system`, and `kernel` and `initrd`.
# Usage: collect.sh <folder>
set -euo pipefail
out=$1
packages=/opt/packages
modules=(virtio_pci virtio_blk virtio_net virtio_console virtio-rng overlay bridge veth
  nft_compat nft_chain_nat xt_tcpudp xt_addrtype xt_nat xt_MASQUERADE)

if [ ! -d $packages ]; then
  if [ "$(dpkg --print-architecture)" != amd64 ]; then
    echo "Level 3 needs a Docker engine on x86-64" >&2
    exit 1
  fi
  apt-get update
  apt-get install -y --no-install-recommends crun dnsmasq-base iptables qemu-system-x86
  # An installed kernel would bring the tools for an initrd of its own.
  kernel=$(apt-cache depends linux-image-cloud-amd64 | sed -n 's/.*Depends: //p')
  mkdir $packages
  cd $packages
  apt-get download busybox-static "$kernel"
  for package in ./*.deb; do dpkg-deb -x "$package" .; done
fi
busybox=$packages/bin/busybox

# Usage: with_libraries <folder> <program>...
with_libraries() {
  local libraries
  mapfile -t libraries < <(ldd "${@:2}" | $busybox grep -o '/[^ ]* (' | $busybox tr -d ' (' | $busybox sort -u)
  mkdir -p "$1"
  cp --parents "${@:2}" "${libraries[@]}" "$1"
}

# Appends a module to the initrd's list, after those that it needs.
add_module() {
  local file needed
  [ ! -e "modules/$1" ] || return 0
  file=$($busybox find $packages -name "$1.ko")
  cp "$file" "modules/$1"
  for needed in $($busybox strings "$file" | $busybox sed -n '/^depends=/ { s///; s/,/ /g; p; }'); do
    add_module "$needed"
  done
  echo "$1" >>modules/order
}

with_libraries "$out/emulator" /usr/bin/qemu-system-x86_64
cp /usr/lib/*/qemu/accel-tcg-x86_64.so /usr/share/qemu/{kvmvapic,linuxboot_dma}.bin \
  /usr/share/seabios/bios-256k.bin "$out/emulator"
cp $packages/boot/vmlinuz-* "$out/kernel"

with_libraries "$out/system" /usr/bin/crun /usr/sbin/{dnsmasq,iptables-nft-restore}
cd "$out/system"
cp -r --parents /usr/lib/*/xtables .
mkdir -p .faultline/roots/whole bin dev etc inputs plan proc scripts sys tmp volume
cp $busybox bin
echo root:x:0:0::/:/bin/sh >etc/passwd
echo root:x:0: >etc/group
# The host answers that no name exists, and notes it.
echo nameserver 10.0.2.2 >etc/resolv.conf

mkdir -p /tmp/initrd/{bin,dev,modules,proc,system}
cd /tmp/initrd
cp $busybox bin
for name in "${modules[@]}"; do add_module "$name"; done
$busybox cat >init <<'END'
#!/bin/busybox sh
set -e
/bin/busybox mount -t proc proc /proc
mount -t devtmpfs dev /dev
while read -r name; do insmod "/modules/$name"; done </modules/order
mount -t ext4 -o ro /dev/vdb /system
mount --move /dev /system/dev
mount -t proc proc /system/proc
exec switch_root /system /bin/busybox sh /scripts/vm/init.sh
END
$busybox chmod +x init
$busybox find . | $busybox cpio -o -H newc >"$out/initrd"
