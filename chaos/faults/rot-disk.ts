import * as v from "valibot";
import { wholeNumber } from "../../harness/support/input/quantities.ts";
import { defineFault } from "./fault.ts";
import { powerCycle, RESTART_FLAG, restartEntry, returnOf } from "./process-end.ts";
import { A_HOST, itsTarget, resolveHost, targetSchema } from "./target.ts";
import { lookAt, PLACE_FLAG, placeEntry, writtenBlocks } from "./written-blocks.ts";

const BLOCKS_MAX = 64;

/**
 * Flips bits on a disk, undetected until the blocks are read. Healing restarts the host, which then
 * reads them.
 */
export const rotDisk = defineFault({
  name: "rot-disk",
  needs: ["disks"],
  summary: "corrupts written blocks on a disk; healing power-cycles the host",
  effect: {
    local: "flips one bit per block in the disk file while the host runs",
    sim: "the same with a simulated disk",
  },
  proves: "the disk's blocks changed",
  fields: {
    on: targetSchema,
    /** Number of consecutive written blocks to corrupt. */
    blocks: v.optional(wholeNumber(1, BLOCKS_MAX), 1),
    /** The first block to corrupt, as a position among the written blocks in thousandths. */
    place: placeEntry,
    restart: restartEntry,
  },
  flags: {
    blocks: { flag: "--blocks <n>", help: "number of blocks" },
    place: PLACE_FLAG,
    restart: RESTART_FLAG,
  },
  targets: A_HOST,
  impairs: itsTarget,
  vm: "one",
  damage: "silent",
  async inject({ on, blocks, place, restart = true }, rig) {
    const target = resolveHost(on, rig);
    const written = lookAt(target, rig, (disk) => writtenBlocks(disk, place));
    const offsets = written.slice(0, blocks);
    const read = (): readonly string[] =>
      lookAt(target, rig, (disk) => offsets.map((at) => String(disk.read(at, 1)[0])));
    const before = read();
    const comeBack = returnOf(target, rig);
    const at = await rig.rotDisk(target, offsets);
    const rotten = read().filter((byte, index) => byte !== before[index]).length;
    const why = `${rotten} of ${written.length} written blocks were corrupted`;
    return {
      target,
      at,
      heal: () => (restart ? powerCycle(target, rig, comeBack) : Promise.resolve()),
      proof: () => ({ hasBitten: rotten > 0, why }),
    };
  },
});
