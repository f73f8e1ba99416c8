/** Builds an ordinary Debian system with systemd and PostgreSQL as a VM image. It needs root. */
import { join } from "node:path";
import { execa } from "execa";
import { openDiskFile, readDisk } from "../../harness/check/disk/disk-image.ts";
import { packageRoot } from "../../harness/support/package-paths.ts";

/** Writes the raw file `image` into `cwd`, with the manual's script. */
export async function buildDebianImage(cwd: string, image: string): Promise<void> {
  await execa("sh", [join(packageRoot(), "docs/examples/build-postgres-image.sh"), image], { cwd });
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
