/**
 * Waits until a host has repaired or overwritten damaged sectors. A scrub's pass takes as long as
 * the guest has data, so no fixed time suits every guest. The disk audit checks the new contents.
 */
import type { RigWith } from "../../harness/rig/rig.ts";
import { SECTOR_BYTES } from "./disk-parts.ts";
import { lookAt } from "./written-blocks.ts";

const POLL_US = 100_000;

/** Call it right after the damage. The function that it returns does the waiting. */
export function repairWait(
  host: string,
  { offsets, withinMs }: { readonly offsets: readonly number[]; readonly withinMs: number },
  rig: RigWith<"disks">,
): () => Promise<void> {
  if (withinMs === 0) return () => Promise.resolve();
  const read = (): readonly Buffer[] =>
    lookAt(host, rig, (disk) =>
      offsets.map((offset) =>
        Buffer.from(disk.read(offset - (offset % SECTOR_BYTES), SECTOR_BYTES)),
      ),
    );
  const damaged = read();
  const isDamaged = (): boolean => read().some((sector, index) => damaged[index]?.equals(sector));
  return async () => {
    for (let leftUs = 1_000 * withinMs; leftUs > 0 && isDamaged(); leftUs -= POLL_US)
      await rig.until(rig.now() + POLL_US);
  };
}
