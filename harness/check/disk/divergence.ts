/**
 * Compares the copies on two disks, block by block. A difference is *known* if it awaits resync: it
 * is in a standalone host's dirty map or in an intent log, or one host has no valid copy. Any other
 * difference is *silent*: both hosts consider the block in sync.
 */
import type { CheckResult, Divergence } from "../../record/types.ts";
import { counted } from "../shared/wording.ts";
import {
  type BadBlock,
  type BlockAddress,
  type CopySide,
  compareVolume,
  LISTED_MAX,
  type VolumeFigures,
} from "./block-compare.ts";
import { metadataDamage } from "./damage.ts";
import {
  badDisk,
  type DiskBytes,
  type DiskImage,
  NO_BYTES,
  readDisk,
  type VmImage,
} from "./disk-image.ts";

export interface AuditOptions {
  /** Also fail on known differences, as required once the pair is in sync. Default false. */
  readonly mustBeEqual?: boolean;
  /** Allow both hosts to be standalone. Default false. */
  readonly isSplitExpected?: boolean;
  /** Name of the check. Default `divergence`. */
  readonly name?: string;
}

export interface DivergenceFigures {
  readonly check: CheckResult;
  readonly divergence: Divergence;
  readonly left: DiskImage;
  readonly right: DiskImage;
  /** In the order of the disks' superblocks. */
  readonly volumes: readonly VolumeFigures[];
  /** Blocks that were compared: written on either side. */
  readonly compared: number;
  /** Split brain: for some VM, both disks' metadata says that the host is standalone (`sole`). */
  readonly isSplit: boolean;
  /** Sums over the volumes. */
  readonly changed: VolumeFigures["changed"];
  /** The first ones, at most `LISTED_MAX`. */
  readonly silent: readonly BlockAddress[];
  readonly bad: readonly BadBlock[];
  readonly badBlocks: VolumeFigures["badBlocks"];
  /** Damaged metadata, one sentence per structure. */
  readonly damage: readonly string[];
}

/** @throws HarnessError BAD_DISK when a disk is unreadable or the two do not belong together */
export function auditDisks(
  left: DiskBytes,
  right: DiskBytes,
  options: AuditOptions = {},
): DivergenceFigures {
  return auditImages(
    { disk: left, image: readDisk(left) },
    { disk: right, image: readDisk(right) },
    options,
  );
}

/** A disk, and what was read of it. */
export interface ReadDisk {
  readonly disk: DiskBytes;
  readonly image: DiskImage;
}

/** @throws HarnessError BAD_DISK when the two do not belong together */
export function auditImages(
  left: ReadDisk,
  right: ReadDisk,
  options: AuditOptions = {},
): DivergenceFigures {
  const volumes = compareDisks(left, right);
  const sum = (of: (volume: VolumeFigures) => number): number =>
    volumes.reduce((total, volume) => total + of(volume), 0);
  const found = {
    volumes,
    damage: [...metadataDamage("left", left.image), ...metadataDamage("right", right.image)],
    compared: sum(({ compared }) => compared),
    isSplit: soleVms(left.image).some((vm) => soleVms(right.image).includes(vm)),
    changed: {
      left: sum(({ changed }) => changed.left),
      right: sum(({ changed }) => changed.right),
      both: sum(({ changed }) => changed.both),
    },
    silent: volumes.flatMap(({ silentBlocks }) => silentBlocks).slice(0, LISTED_MAX),
    bad: volumes.flatMap(({ bad }) => bad).slice(0, LISTED_MAX),
    badBlocks: {
      torn: sum(({ badBlocks }) => badBlocks.torn),
      other: sum(({ badBlocks }) => badBlocks.other),
    },
    divergence: {
      knownBlocks: sum(({ known }) => known.dirty + known.intents + known.void),
      silentBlocks: sum(({ silent }) => silent),
      way: worstWay(volumes),
    },
  };
  return { check: summarize(found, options), left: left.image, right: right.image, ...found };
}

function compareDisks(left: ReadDisk, right: ReadDisk): readonly VolumeFigures[] {
  const [first, second] = [left.image, right.image].filter((image) => image.kind === "formatted");
  if (first === undefined) return [];
  if (second !== undefined) checkSameShape(first, second);
  return first.vms.flatMap((vm) => {
    const one = copyOn(left, vm);
    const other = copyOn(right, vm);
    return one.vm.volumes.flatMap((volume) => {
      const twin = other.vm.volumes.findLast((it) => it.volume === volume.volume);
      if (twin === undefined) return [];
      return compareVolume({ ...one, volume }, { ...other, volume: twin }, first.blocksPerExtent);
    });
  });
}

/** A blank disk has an empty copy of every VM. */
function copyOn({ disk, image }: ReadDisk, wanted: VmImage): Omit<CopySide, "volume"> {
  const vm = image.kind === "blank" ? undefined : image.vms.find((vm) => vm.vm === wanted.vm);
  return vm === undefined ? { disk: NO_BYTES, vm: blankOf(wanted) } : { disk, vm };
}

function blankOf(vm: VmImage): VmImage {
  const none = { has: () => false, hasIntact: () => false, corruptSectors: 0 };
  const volumes = vm.volumes.map((volume) => ({ ...volume, intentBits: none, dirtyBits: none }));
  return { vm: vm.vm, page: null, hasCorruptPage: false, volumes };
}

type Formatted = Extract<DiskImage, { kind: "formatted" }>;

function checkSameShape(left: Formatted, right: Formatted): void {
  if (left.cluster !== right.cluster) {
    throw badDisk(
      `the disks belong to clusters ${left.cluster} and ${right.cluster}`,
      "Name the disks of two hosts of one cluster.",
    );
  }
  if (shapeOf(left) !== shapeOf(right)) {
    throw badDisk(
      "the disks hold different VMs or volumes",
      "Name the disks of two hosts that protect the same VMs.",
    );
  }
}

function shapeOf({ vms, blocksPerExtent }: Formatted): string {
  const shapes = vms.map(({ vm, volumes }) => {
    const sizes = volumes.map(({ volume, blocks }) => `${volume}: ${blocks}`);
    return `${vm}: ${sizes.sort().join(", ")}`;
  });
  return `${blocksPerExtent}; ${shapes.sort().join("; ")}`;
}

function soleVms(image: DiskImage): readonly string[] {
  if (image.kind === "blank") return [];
  return image.vms.filter(({ page }) => page?.right === "sole").map(({ vm }) => vm);
}

function worstWay(volumes: readonly VolumeFigures[]): Divergence["way"] {
  const ways = volumes.map(({ way }) => way);
  return ways.find((way) => way === "two") ?? ways.find((way) => way === "one") ?? "none";
}

type Findings = Omit<DivergenceFigures, "check" | "left" | "right">;

function summarize(found: Findings, options: AuditOptions): CheckResult {
  const name = options.name ?? "divergence";
  const { compared, damage, divergence, badBlocks } = found;
  const scope = `${counted(compared, "written block")} compared`;
  const failure = describeFailure(found, options);
  if (failure !== null) {
    return { name, verdict: "fail", why: [`${scope}: ${failure}`, ...damage].join("; ") };
  }
  if (damage.length > 0) return { name, verdict: "unknown", why: damage.join("; ") };
  if (compared === 0)
    return { name, verdict: "unknown", why: "neither disk holds a written block" };
  const torn = badBlocks.torn > 0 ? `, ${badBlocks.torn} torn` : "";
  const waiting = `${counted(divergence.knownBlocks, "block")} awaiting resync${torn}`;
  return { name, verdict: "pass", why: `${scope}: 0 undetected mismatches; ${waiting}` };
}

function describeFailure(found: Findings, options: AuditOptions): string | null {
  const { knownBlocks, silentBlocks } = found.divergence;
  const [silent] = found.silent;
  if (silent !== undefined) {
    const count = counted(silentBlocks, "undetected mismatch", "undetected mismatches");
    return `${count}, starting at ${silent.vm} volume ${silent.volume} block ${silent.lba}`;
  }
  if (found.badBlocks.other > 0) {
    const bad = found.bad.find((block) => !block.isTorn);
    const example = bad === undefined ? "" : ` (${bad.side} disk, block ${bad.lba}: ${bad.why})`;
    return counted(found.badBlocks.other, "corrupt block") + example;
  }
  const differences = `the copies differ in ${counted(knownBlocks, "block")}`;
  if (found.isSplit && options.isSplitExpected !== true) {
    return `split brain: both hosts ran standalone, and ${differences}`;
  }
  if (knownBlocks > 0 && options.mustBeEqual === true) {
    return `${differences} although the pair should be in sync`;
  }
  return null;
}
