/**
 * Faults of a host's disk that hit while the host runs. They act through the rig, the harness's
 * handle on the running cluster. `bitten` counts the disk calls that a fault has affected, and
 * `hasBitten` means that the fault took effect.
 */
import * as v from "valibot";
import { DISK_FAILED_STATUS } from "../../harness/check/invariants.ts";
import { type DiskFault, has, type RigWith } from "../../harness/rig/rig.ts";
import { HarnessError, unreachable } from "../../harness/support/errors.ts";
import { duration, wholeNumber } from "../../harness/support/input/quantities.ts";
import { fillVolumes } from "./container-faults.ts";
import {
  type DamageProof,
  DISK_PARTS,
  damagePart,
  PART_FLAG,
  SECTOR_DAMAGES,
} from "./disk-parts.ts";
import { type DriveFault, setDriveFault } from "./drive-faults.ts";
import { defineFault, type Proof } from "./fault.ts";
import { powerCycle, powerOff, RESTART_FLAG, restartEntry, returnOf } from "./process-end.ts";
import { repairWait } from "./repair-wait.ts";
import { A_HOST, HOSTS, itsTarget, resolveHost, resolveHosts, targetSchema } from "./target.ts";
import { lookAt, PLACE_FLAG, placeEntry, writtenBlocks } from "./written-blocks.ts";

/** The ways in which the device can fail. */
const HOW = ["offline", "read-error", "write-error", "full", "stall", "slow"] as const;

const SLOW_MS = 50;

const WHOLE: DiskFault = { kind: "none" };

/** The disk fails under a running host. */
export const breakDisk = defineFault({
  name: "break-disk",
  needs: ["drives"],
  usesDevice: true,
  summary: "makes disks fail, fill up, stall or slow down; healing repairs or replaces them",
  effect: {
    local:
      "calls to the disk file fail, hang or take longer inside the host process. After errors, healing power-cycles a server. A compose file's services take only `full`: their volumes have no free space until healed",
    sim: "disk calls return errors, hang or take longer",
  },
  proves: "at least one disk call was affected. A volume refused a test write",
  fields: {
    on: targetSchema,
    how: v.optional(v.picklist(HOW), "offline"),
    /** For `slow` only: the delay added to each flush. */
    slowMs: v.optional(duration({ min: 1, max: 10_000 }), SLOW_MS),
    /** Healing puts in a blank disk instead of repairing this one. */
    replace: v.optional(v.boolean()),
    restart: restartEntry,
  },
  flags: {
    how: { flag: "--how <kind>", help: HOW.join(", ") },
    slowMs: {
      flag: "--slow <time>",
      help: "added to each flush",
      parse: "duration",
      implies: { how: "slow" },
    },
    replace: { flag: "--replace", help: "heal with a blank disk" },
    restart: RESTART_FLAG,
  },
  idleField({ how, slowMs }) {
    // A scenario that `shrink` writes spells out every default.
    const isGiven: boolean = slowMs !== undefined && (how === undefined || slowMs !== SLOW_MS);
    return isGiven && how !== "slow" ? "`slowMs` needs `how: slow`" : null;
  },
  words: { phrase: "gets a faulty disk", noun: "full disk" },
  healed: ({ how }) => (how === "full" ? "had free space again" : "had a working disk again"),
  cause: ({ how }) => (["offline", "write-error", "full"].includes(how) ? "write-error" : "other"),
  columns: [
    {
      name: "full",
      place: 9,
      title: "runs out of space, if it has a volume",
      // A database that allocates whole pages takes seconds of writes to ask for space.
      fields: { how: "full", forMs: 8_000 },
      usesDisks: true,
      intendedOutage: "the service has no space",
    },
  ],
  targets: HOSTS,
  impairs: itsTarget,
  exitStatus: DISK_FAILED_STATUS,
  inContainers: {
    accepts: ({ how, replace, restart }) => how === "full" && replace !== true && restart !== true,
    inject: ({ on }, rig) => fillVolumes(on, rig),
  },
  async inject({ on, how, slowMs, replace = false, restart = false }, rig) {
    const returns = new Map(resolveHosts(on, rig).map((host) => [host, returnOf(host, rig)]));
    const targets = [...returns.keys()];
    const fault = faultOf(how, slowMs);
    const broken: DriveFault[] = [];
    for (const host of targets) broken.push(await setDriveFault(host, fault, rig));
    const affected = (): number => broken.reduce((sum, disk) => sum + disk.affected(), 0);
    // A server's file system survives neither I/O errors nor the loss of its disk.
    const mustCycle = !has(rig, "hardware") && (replace || fault.kind === "error");
    const repair = async (host: string): Promise<void> => {
      if (replace && rig.alive(host) && has(rig, "hardware")) await rig.hardware.swapDisk(host);
      else if (replace) await rig.replaceDisk(host, null);
      await setDriveFault(host, WHOLE, rig);
    };
    let isHealed = false;
    return {
      target: targets.join(", "),
      at: Math.min(...broken.map(({ at }) => at)),
      isReplaced: () => broken.some((disk) => disk.isReplaced()),
      async heal() {
        if (isHealed) return;
        isHealed = true;
        if (mustCycle || (replace && restart)) await powerOff(targets, rig);
        for (const host of targets) await repair(host);
        if (restart && !mustCycle) await powerOff(targets, rig);
        for (const [host, comeBack] of returns) {
          // A host that started on the broken disk has exited by itself.
          const end = rig.exits().findLast(({ process }) => process === host);
          if (mustCycle || restart || end?.expected === false) await comeBack();
        }
      },
      proof: () => proofOf(affected(), how),
    };
  },
});

function faultOf(how: (typeof HOW)[number], slowMs: number): DiskFault {
  switch (how) {
    case "offline":
      return { kind: "error", on: ["read", "write", "flush"], code: "ENODEV" };
    case "read-error":
      return { kind: "error", on: ["read"], code: "EIO" };
    case "write-error":
      return { kind: "error", on: ["write", "flush"], code: "EIO" };
    case "full":
      return { kind: "error", on: ["write"], code: "ENOSPC" };
    case "stall":
      return { kind: "stall" };
    case "slow":
      return { kind: "slow", ms: slowMs };
    default:
      return unreachable(how);
  }
}

function proofOf(calls: number, how: (typeof HOW)[number]): Proof {
  const what = how === "slow" ? "took longer" : how === "stall" ? "were held back" : "failed";
  return { hasBitten: calls > 0, why: `${calls} disk calls ${what}` };
}

/**
 * The disk acknowledges flushes but keeps the data in its cache. Healing power-cycles the host, so
 * parts of its copy revert to older data.
 */
export const loseFlushes = defineFault({
  name: "lose-flushes",
  needs: ["drives"],
  usesDevice: true,
  summary:
    "makes a disk acknowledge flushes without performing them; healing power-cycles the host",
  effect: {
    local:
      "writes stay in the host's write cache, of which SIGKILL leaves a random subset. A server loses them all",
    sim: "only a random subset of the affected writes survives the power cycle",
  },
  proves: "at least one flush was skipped",
  fields: { on: targetSchema },
  targets: A_HOST,
  impairs: itsTarget,
  damage: "silent",
  async inject({ on }, rig) {
    const target = resolveHost(on, rig);
    const comeBack = returnOf(target, rig);
    const disk = await setDriveFault(target, { kind: "lost-flushes" }, rig);
    return {
      target,
      at: disk.at,
      isReplaced: () => disk.isReplaced(),
      async heal() {
        await powerOff([target], rig);
        await setDriveFault(target, WHOLE, rig);
        await comeBack();
      },
      proof() {
        const flushes = disk.affected();
        const why = `${flushes} flushes were acknowledged but skipped`;
        return { hasBitten: flushes > 0, why };
      },
    };
  },
});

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
  editsFiles: true,
  targets: A_HOST,
  impairs: itsTarget,
  vm: "first",
  damage: "silent",
  async inject({ on, place, restart = true }, rig) {
    const target = resolveHost(on, rig);
    const comeBack = returnOf(target, rig);
    const written = lookAt(target, rig, (disk) => writtenBlocks(disk, place));
    const [onto = 0] = written;
    // With no block written there is none to overwrite, and no offset qualifies.
    const from = written.reduce((least, at) => Math.min(least, at), Number.MAX_SAFE_INTEGER);
    const drive = await setDriveFault(target, { kind: "misdirected", from, onto }, rig);
    return {
      target,
      at: drive.at,
      // It is over after one write.
      isReplaced: () => drive.isReplaced() && drive.affected() === 0,
      async heal() {
        await setDriveFault(target, WHOLE, rig);
        if (restart) await powerCycle(target, rig, comeBack);
      },
      proof() {
        const writes = drive.affected();
        return { hasBitten: writes > 0, why: `${writes} writes were misdirected` };
      },
    };
  },
});

const BLOCKS_MAX = 64;

/**
 * Damages the disk of a running host, undetected until the scrub or a read reaches that place.
 * Healing restarts the host, which then reads the whole disk.
 */
export const rotDisk = defineFault({
  name: "rot-disk",
  needs: ["disks"],
  summary: "corrupts written blocks or metadata on a disk; healing power-cycles the host",
  effect: {
    local: "flips one bit per block, or changes one sector, in the disk file while the host runs",
    sim: "the same with a simulated disk",
  },
  proves: "the disk's bytes changed",
  fields: {
    on: targetSchema,
    /** Default: `flip`. */
    how: v.optional(v.picklist(SECTOR_DAMAGES)),
    /** Default: `data`. */
    part: v.optional(v.picklist(DISK_PARTS)),
    /** Number of consecutive written blocks in which a bit flips. */
    blocks: v.optional(wholeNumber(1, BLOCKS_MAX), 1),
    /** The first block to corrupt, as a position among the written blocks in thousandths. */
    place: placeEntry,
    restart: restartEntry,
    /** With `restart: false`, the heal waits at most this long until the damage is repaired. */
    repairWithinMs: v.optional(duration()),
  },
  flags: {
    how: { flag: "--how <kind>", help: SECTOR_DAMAGES.join(", ") },
    part: PART_FLAG,
    blocks: { flag: "--blocks <n>", help: "number of blocks" },
    place: PLACE_FLAG,
    restart: RESTART_FLAG,
    repairWithinMs: {
      flag: "--repair-within <time>",
      help: "without a restart, the heal waits for the repair",
      parse: "duration",
    },
  },
  editsFiles: true,
  targets: A_HOST,
  impairs: itsTarget,
  vm: "one",
  damage: "silent",
  async inject(
    { on, how = "flip", part = "data", blocks, place, restart = true, repairWithinMs },
    rig,
  ) {
    const target = resolveHost(on, rig);
    const isBlockFlip = how === "flip" && part === "data";
    if (!isBlockFlip && blocks > 1) {
      const message = "rot-disk: `blocks` needs `how: flip` and `part: data`";
      throw new HarnessError("BAD_SCENARIO", message, { hint: "Other damage hits one sector." });
    }
    if (restart && repairWithinMs !== undefined) {
      const message = "rot-disk: `repairWithinMs` needs `restart: false`";
      throw new HarnessError("BAD_SCENARIO", message, {
        hint: "A restart verifies the whole disk.",
      });
    }
    const comeBack = returnOf(target, rig);
    const at = rig.now();
    const { offsets, ...proof } = isBlockFlip
      ? await flipBlocks(target, { blocks, place }, rig)
      : await damagePart(target, { how, part, place }, rig);
    const untilRepaired = repairWait(target, { offsets, withinMs: repairWithinMs ?? 0 }, rig);
    return {
      target,
      at,
      heal: () => (restart ? powerCycle(target, rig, comeBack) : untilRepaired()),
      proof: () => proof,
    };
  },
});

async function flipBlocks(
  host: string,
  { blocks, place }: { readonly blocks: number; readonly place: number },
  rig: RigWith<"disks">,
): Promise<DamageProof> {
  const written = lookAt(host, rig, (disk) => writtenBlocks(disk, place));
  const offsets = written.slice(0, blocks);
  const read = (): readonly string[] =>
    lookAt(host, rig, (disk) => offsets.map((offset) => String(disk.read(offset, 1)[0])));
  const before = read();
  await rig.rotDisk(host, offsets);
  const changed = read().filter((byte, index) => byte !== before[index]).length;
  const why = `${changed} of ${written.length} written blocks were corrupted`;
  return { hasBitten: changed > 0, why, offsets };
}
