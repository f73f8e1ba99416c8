/** Builds an ordinary Debian system with systemd and PostgreSQL as a VM image. It needs root. */
import { execa } from "execa";
import { openDiskFile, readDisk } from "../../harness/check/disk/disk-image.ts";

const BUILD = String.raw`
mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Label: Debian' | head -1)
debootstrap --variant=minbase --include=systemd-sysv,udev,e2fsprogs bookworm root $mirror
printf '#!/bin/sh\nexit 101\n' >root/usr/sbin/policy-rc.d
chmod +x root/usr/sbin/policy-rc.d
echo '/dev/vda1 / ext4 defaults 0 1' >root/etc/fstab
mount -t proc proc root/proc
DEBIAN_FRONTEND=noninteractive LC_ALL=C.UTF-8 chroot root apt-get install -y -qq \
  --no-install-recommends -o Dpkg::Options::=--force-unsafe-io linux-image-cloud-amd64 postgresql
chroot root apt-get clean
chroot root systemctl enable systemd-networkd
umount root/proc
printf '[Match]\nName=e*\n[Network]\nDHCP=ipv4\n' >root/etc/systemd/network/lan.network
echo "listen_addresses = '*'" >root/etc/postgresql/15/main/conf.d/listen.conf
echo 'host all all 10.0.2.0/24 trust' >>root/etc/postgresql/15/main/pg_hba.conf
truncate -s 2049M disk.raw
mke2fs -q -t ext4 -b 4096 -d root -E offset=1048576 disk.raw 2048M
printf '%s\n' 'linux /vmlinuz root=/dev/vda1 ro console=ttyS0 quiet no_timer_check' \
  'initrd /initrd.img' boot >grub.cfg
grub=$FAULTLINE_VM_PARTS/usr/lib/grub/i386-pc
"$FAULTLINE_VM_PARTS"/usr/bin/grub-mkimage -d "$grub" -O i386-pc -p '(hd0,msdos1)' -c grub.cfg \
  -o core.img biosdisk part_msdos ext2 linux boot
cat "$grub"/boot.img core.img | dd of=disk.raw conv=notrunc status=none
# One bootable Linux partition of 2 GiB, from sector 2048.
{ printf '\200\0\0\0\203\0\0\0\0\10\0\0\0\0\100\0'; head -c 48 /dev/zero; } |
  dd of=disk.raw bs=1 seek=446 conv=notrunc status=none
mv disk.raw "$IMAGE"
rm -r --one-file-system root core.img grub.cfg`;

/** Writes the raw file `image` into `cwd`. Its mounts and processes end with their namespaces. */
export async function buildDebianImage(cwd: string, image: string): Promise<void> {
  const env = { PATH: `${process.env["PATH"]}:/usr/sbin:/sbin`, IMAGE: image };
  const spaces = ["--mount", "--pid", "--mount-proc", "--fork", "--kill-child"];
  await execa("unshare", [...spaces, "sh", "-ec", BUILD], { cwd, env });
}

const CHECK = `dd if="$1" of=copy bs=1M iflag=skip_bytes skip=$2 count=2048 conv=sparse status=none
/usr/sbin/e2fsck -p -E journal_only copy || [ $? = 1 ]
/usr/sbin/e2fsck -fn copy`;

/** Rejects unless the root file system on a host's disk is clean once its journal is replayed. */
export async function checkDebianDisk(cwd: string, diskFile: string): Promise<void> {
  const disk = openDiskFile(diskFile);
  const contents = readDisk(disk);
  disk.close();
  const volume = contents.kind === "formatted" ? contents.vms[0]?.volumes[0] : undefined;
  if (volume === undefined) throw new Error(`${diskFile} has no volume`);
  await execa("sh", ["-ec", CHECK, "sh", diskFile, String(volume.data + 2 ** 20)], { cwd });
}
