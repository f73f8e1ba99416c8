/**
 * Builds a small bootable disk without root: GRUB, Debian's cloud kernel, BusyBox and this machine's
 * Redis, on ext4. `.ci/run` unpacks the packages into the folder that FAULTLINE_VM_PARTS names.
 */
import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { execa } from "execa";

const PARTS = process.env["FAULTLINE_VM_PARTS"] ?? "";

export function needsImage(): { readonly skip: string | false } {
  const isThere = existsSync(`${PARTS}/boot`) && PARTS !== "";
  const why = "needs QEMU, Redis and the packages that .ci/run unpacks into FAULTLINE_VM_PARTS";
  if (!isThere && process.env["FAULTLINE_REQUIRE_TOOLS"] === "1") throw new Error(why);
  return { skip: isThere ? false : why };
}

const MODULES =
  "virtio_ring virtio virtio_pci_modern_dev virtio_pci_legacy_dev virtio_pci virtio_blk failover net_failover virtio_net virtio-rng";

const INIT = `#!/bin/busybox sh
/bin/busybox --install -s /bin
mount -t devtmpfs dev /dev; mount -t proc proc /proc
for name in ${MODULES}; do insmod /$name.ko; done
mount -t ext4 /dev/vda1 /root || exit
mount --bind /dev /root/dev
ip link set eth0 up; udhcpc -q -i eth0 -s /lease
exec chroot /root $COMMAND`;

const BUILD = `
mkdir -p initrd/bin initrd/dev initrd/proc initrd/root root/dev root/data
cp "$PARTS"/bin/busybox initrd/bin
for name in ${MODULES}; do cp "$(find "$PARTS"/lib/modules -name $name.ko)" initrd; done
printf '%s\\n' "$INIT" >initrd/init
printf '#!/bin/sh\\n[ $1 != bound ] || ip addr add $ip/24 dev eth0\\n' >initrd/lease
chmod +x initrd/init initrd/lease
(cd initrd; find . | "$PARTS"/bin/busybox cpio -o -H newc) >root/initrd
cp "$PARTS"/boot/vmlinuz-* root/vmlinuz
redis=$(command -v redis-server)
cp -L "$redis" root/redis-server
cp -L --parents $(ldd "$redis" | grep -o '/[^ ]*') root
truncate -s 129M disk.raw
mke2fs -q -t ext4 -b 4096 -d root -E offset=1048576 disk.raw 128M
printf '%s\\n' 'linux /vmlinuz console=ttyS0 quiet panic=-1 mitigations=off no_timer_check' 'initrd /initrd' boot >grub.cfg
grub=$PARTS/usr/lib/grub/i386-pc
"$PARTS"/usr/bin/grub-mkimage -d "$grub" -O i386-pc -p '(hd0,msdos1)' -c grub.cfg -o core.img biosdisk part_msdos ext2 linux boot
cat "$grub"/boot.img core.img | dd of=disk.raw conv=notrunc status=none
# One bootable Linux partition of 128 MiB, from sector 2048.
{ printf '\\200\\0\\0\\0\\203\\0\\0\\0\\0\\10\\0\\0\\0\\0\\4\\0'; head -c 48 /dev/zero; } | dd of=disk.raw bs=1 seek=446 conv=notrunc status=none
qemu-img convert -O qcow2 disk.raw "$IMAGE"
rm -r initrd root disk.raw core.img grub.cfg`;

/** Writes the qcow2 file `image` into `cwd`. */
export async function buildRedisImage(
  cwd: string,
  image: string,
  appendfsync: string,
): Promise<void> {
  const command = `/redis-server --dir /data --protected-mode no --appendonly yes --appendfsync ${appendfsync}`;
  const PATH = `${process.env["PATH"]}:/usr/sbin:/sbin`;
  const env = { PARTS, PATH, IMAGE: image, INIT: INIT.replace("$COMMAND", command) };
  await execa("sh", ["-ec", BUILD], { cwd, env });
}

export const IMAGE_OPTIONS = "--option client=redis://vm:6379 --option memoryMB=256";

/** Returns `name`. No time is asserted, so the timeouts allow for a busy machine. */
export function writeScenario(cwd: string, name: string, ...steps: readonly string[]): string {
  const head = "topology: { failureTimeout: 2s }\nworkload: probe\nconverge: duplex";
  const expect = "expect: { intendedOutage: the VM reboots }";
  writeFileSync(join(cwd, name), `${head}\n${expect}\nsteps: [${steps.join(", ")}]`);
  return name;
}

export const KILL = "{ atMs: 0, fault: restart-host, on: active, forMs: 1s }";
