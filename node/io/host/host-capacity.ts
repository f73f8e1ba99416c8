/**
 * Measures the memory and disk space that a real host can offer its VMs. The host calls
 * `measureCapacity` when its peer asks it to reserve room for a VM.
 */
import { statfsSync, statSync } from "node:fs";
import { totalmem } from "node:os";
import { dirname } from "node:path";
import { MIB, type Reservations } from "../../core/admission/reservations.ts";
import type { HostFile } from "../../ports/process-file.ts";

/** The unit of `Stats.blocks`, in bytes. */
const STAT_BLOCK = 512;

/**
 * Sets what this host can offer its VMs: the configured hardware, but no more than the machine has.
 * Call it before admitting `vm`.
 */
export function measureCapacity(file: HostFile, reservations: Reservations, vm: string): void {
  const { memoryMiB = Infinity, diskMiB = Infinity } = file.hardware ?? {};
  const memory = Math.min(totalmem(), process.constrainedMemory() || Infinity);
  const files = file.vms
    .filter((hosted) => hosted.vm === vm || reservations.holds(hosted.vm))
    .map(({ diskFile = file.diskFile }) => diskFile);
  reservations.capacity = {
    memoryMiB: Math.min(memoryMiB, Math.floor(memory / MIB)),
    diskMiB: Math.min(diskMiB, Math.floor(spaceFor(files, dirname(file.diskFile)) / MIB)),
  };
}

/** Disk files are sparse, so their room is what they occupy plus the free space. In bytes. */
function spaceFor(files: readonly string[], folder: string): number {
  try {
    const { bavail, bsize } = statfsSync(folder);
    return files.reduce((sum, path) => sum + statSync(path).blocks * STAT_BLOCK, bavail * bsize);
  } catch {
    // A file system that cannot be examined offers no space.
    return 0;
  }
}
