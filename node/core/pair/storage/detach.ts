/**
 * Detaches a running VM from this host's disk, if its machine reads that disk as it runs. From then
 * until the end of a resync, the VM reads and writes only the peer's copy. It keeps the checksum of
 * its last write to each block, so that it recognises stale data from any source (rule P38).
 */
import type { VolumeId } from "../../identity.ts";
import type { GuestWrite } from "../../machine/entry.ts";
import type { Lba } from "../../units.ts";
import type { HostState } from "../state/host-state.ts";
import type { RunningVm } from "../state/vm.ts";

export function detachVm(host: HostState): void {
  const { vm, checksums, corrupt, writer } = host;
  if (vm.kind !== "running" || vm.detachedSums !== null || !host.traits.readsDisk) return;
  vm.detachedSums = new Map(
    host.config.volumes.map(({ id }) => [id, new Uint32Array(checksums.ofVolume(id))]),
  );
  for (const { volume, lba } of corrupt.list())
    recordSums(vm, [{ volume, lba, sum: corrupt.expectedSum(volume, lba) }]);
  recordSums(vm, writer.notBegun());
  writer.dropQueued();
  // A stalled disk may never reply.
  for (const read of vm.reads.values()) read.isOnDisk = false;
}

export function recordSums(
  { detachedSums }: RunningVm,
  writes: readonly Pick<GuestWrite, "volume" | "lba" | "sum">[],
): void {
  if (detachedSums === null) return;
  for (const { volume, lba, sum } of writes) {
    const sums = detachedSums.get(volume);
    if (sums !== undefined) sums[lba] = sum;
  }
}

/** The checksum of the guest's last write to a block, unless that is queued for this disk. */
export function expectedSum(host: HostState, vm: RunningVm, volume: VolumeId, lba: Lba): number {
  return vm.detachedSums?.get(volume)?.[lba] ?? host.corrupt.expectedSum(volume, lba);
}

/** Whether this host's copy holds the guest's last write to every block. */
export function holdsEveryWrite({ checksums }: HostState, { detachedSums }: RunningVm): boolean {
  for (const [volume, expected] of detachedSums ?? []) {
    const stored = checksums.ofVolume(volume);
    for (let lba = 0; lba < expected.length; lba += 1) {
      if (stored[lba] !== expected[lba]) return false;
    }
  }
  return true;
}
