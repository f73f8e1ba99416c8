import { defineFault } from "./fault.ts";
import { powerCycle, RESTART_FLAG, restartEntry } from "./power-cycle.ts";
import { returnOf } from "./process-end.ts";
import { A_HOST, itsTarget, resolveHost, targetSchema } from "./target.ts";
import { lookAt, PLACE_FLAG, placeEntry, writtenBlocks } from "./written-blocks.ts";

/**
 * The disk writes a block to the wrong address. One block misses its update and another is
 * overwritten. Neither is detected until it is read.
 */
export const misdirectWrite = defineFault({
  name: "misdirect-write",
  needs: ["disks"],
  summary: "makes a disk write one block to the wrong address; healing power-cycles the host",
  effect: {
    local: "the next write of another block overwrites the chosen one",
    sim: "the same with a simulated disk",
  },
  proves: "a write was misdirected",
  fields: {
    on: targetSchema,
    /** The block to overwrite, as a position among the written blocks in thousandths. */
    place: placeEntry,
    restart: restartEntry,
  },
  flags: { place: PLACE_FLAG, restart: RESTART_FLAG },
  targets: A_HOST,
  impairs: itsTarget,
  vm: "first",
  damage: "silent",
  async inject({ on, place, restart = true }, rig) {
    const target = resolveHost(on, rig);
    const comeBack = returnOf(target, rig);
    const disks = rig.brokenDisks;
    const before = disks.bitten(target);
    const written = lookAt(target, rig, (disk) => writtenBlocks(disk, place));
    const [onto = 0] = written;
    // With no block written there is none to overwrite, and no offset qualifies.
    const from = written.reduce((least, at) => Math.min(least, at), Number.MAX_SAFE_INTEGER);
    const at = await disks.set(target, { kind: "misdirected", from, onto });
    return {
      target,
      at,
      async heal() {
        await disks.set(target, { kind: "none" });
        if (restart) await powerCycle(target, rig, comeBack);
      },
      proof() {
        const writes = disks.bitten(target) - before;
        return { hasBitten: writes > 0, why: `${writes} writes were misdirected` };
      },
    };
  },
});
