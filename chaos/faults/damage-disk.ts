import * as v from "valibot";
import { BLOCK_BYTES, readBytes } from "../../harness/check/disk/disk-image.ts";
import { type DiskSource, has, type Rig, type RigWith } from "../../harness/rig/rig.ts";
import { HarnessError } from "../../harness/support/errors.ts";
import { invariant } from "../../node/core/invariant.ts";
import {
  type ActiveFault,
  defineFault,
  type FaultContext,
  optionalSpan,
  type Proof,
  type SpecOf,
  shareOf,
  span,
} from "./fault.ts";
import { killProcesses, returnOfAll } from "./process-end.ts";
import { cutPower } from "./process-faults.ts";
import { HOSTS, itsTarget, resolveHost, resolveHosts, targetSchema } from "./target.ts";
import {
  hasBadBlock,
  lookAt,
  PLACE_FLAG,
  PLACES,
  placeEntry,
  SUM_BYTES,
  volumesOf,
  writtenIn,
} from "./written-blocks.ts";

/**
 * See docs/internals/protocol/disk-format.md. `headers` are the metadata pages and the applied
 * record, but not the superblock.
 */
export const DISK_PARTS = ["headers", "bitmaps", "checksums", "data"] as const;
export type DiskPart = (typeof DISK_PARTS)[number];

type Range = readonly [from: number, to: number];

/**
 * Selects one of the part's bytes that are not zero, since most of a disk is unused.
 *
 * @param place the byte's position among them, in thousandths
 * @returns null if there is none
 */
function offsetIn(disk: DiskSource, part: DiskPart, place: number): number | null {
  const ranges = rangesOf(disk, part);
  const usedIn = ([from, to]: Range): readonly number[] =>
    [...readBytes(disk, from, to - from)].flatMap((byte, at) => (byte === 0 ? [] : [from + at]));
  const position = (ranges.length * place) / PLACES;
  const first = Math.floor(position);
  for (const range of [...ranges.slice(first), ...ranges.slice(0, first)]) {
    const used = usedIn(range);
    if (used.length > 0) return used[Math.floor(used.length * (position - first))] ?? null;
  }
  return null;
}

function rangesOf(disk: DiskSource, part: DiskPart): readonly Range[] {
  const volumes = volumesOf(disk);
  if (part === "headers") return volumes.slice(0, 1).map(({ intents }) => [BLOCK_BYTES, intents]);
  if (part === "bitmaps") return volumes.map(({ intents, sums }) => [intents, sums]);
  return volumes.flatMap((volume) => {
    const [start, size] = part === "data" ? [volume.data, BLOCK_BYTES] : [volume.sums, SUM_BYTES];
    return writtenIn(disk, volume).map(
      (lba): Range => [start + size * lba, start + size * (lba + 1)],
    );
  });
}

export const DAMAGES = ["flip", "zero", "truncate"] as const;
const SECTOR_BYTES = 512;

const fields = {
  on: targetSchema,
  /** Flips one bit, zeroes one sector, or cuts the file off. */
  how: v.optional(v.picklist(DAMAGES), "flip"),
  part: v.optional(v.picklist(DISK_PARTS), "data"),
  /** Default: 0, and for a server a random one. */
  place: v.optional(placeEntry.wrapped),
  /** Only for a server: a glob for the files to choose from, such as `*.wal`. */
  file: v.optional(v.pipe(v.string(), v.nonEmpty("must not be empty"))),
  first: cutPower.fields.first,
  forMs: span,
  secondAfterMs: optionalSpan,
};

/** Damages one copy while no host runs, so that neither host has seen the other's copy intact. */
export const damageDisk = defineFault({
  name: "damage-disk",
  needs: ["files"],
  summary: "damages a stopped host's data, then restarts it; a pair first loses power",
  effect: {
    local:
      "SIGKILL of both processes, then the disk file is changed or truncated. Of servers, only the targets are killed, and one file of each is damaged",
    sim: "the same with a simulated disk",
  },
  proves: "the hosts ended by SIGKILL, and the disk's bytes changed",
  fields,
  flags: {
    ...cutPower.flags,
    how: { flag: "--how <kind>", help: DAMAGES.join(", ") },
    part: { flag: "--part <name>", help: DISK_PARTS.join(", ") },
    place: PLACE_FLAG,
    file: { flag: "--file <glob>", help: "only these files of a server" },
  },
  targets: { ...HOSTS, first: ({ first }, places) => resolveHost(first, places) },
  impairs: itsTarget,
  vm: "one",
  damage: "stale",
  async inject(spec, rig, context) {
    if (!has(rig, "disks")) return damageFiles(spec, rig, context);
    if (spec.file !== undefined) refuse("`file` is for servers", "Use `part` for a pair.");
    const host = resolveHost(spec.on, rig);
    const outage = await cutPower.inject({ ...spec, on: "all" }, rig, context);
    let damage: Proof;
    try {
      damage = await damageUnlessLast(host, spec, rig);
    } catch (error: unknown) {
      await outage.heal();
      throw error;
    }
    return {
      ...outage,
      target: `${host} (${spec.how} in its ${spec.part})`,
      proof() {
        const { hasBitten, why } = outage.proof();
        return { hasBitten: hasBitten && damage.hasBitten, why: `${why}, ${damage.why}` };
      },
    };
  },
});

/** A replicated system can outvote only a minority of damaged copies. */
async function damageFiles(
  { on, how, part, place, file, first, secondAfterMs }: SpecOf<typeof fields>,
  rig: Rig,
  context: FaultContext,
): Promise<ActiveFault> {
  const { dataFiles, topology } = rig;
  invariant(dataFiles !== undefined, "a system without mirrored disks has data files");
  if (part !== "data" || first !== "random" || secondAfterMs > 0)
    refuse("`part`, `first` and `secondAfterMs` are for a pair", "Use `file` to choose a file.");
  const targets = resolveHosts(on, rig);
  const all = [...new Set([...dataFiles.damaged, ...targets])];
  if (2 * all.length >= topology.hosts.length) {
    const why = `${all.join(", ")} would not be a minority of ${topology.hosts.length} data nodes`;
    refuse(why, "Name the same nodes in every step of a run, or add nodes.");
  }
  const heal = returnOfAll(targets, rig);
  const { at } = await killProcesses(targets, rig);
  const done: (string | null)[] = [];
  try {
    for (const host of targets) {
      const share = place === undefined ? shareOf(context) : place / PLACES;
      done.push(await dataFiles.damage(host, { how, file, share }));
    }
  } catch (error: unknown) {
    await heal();
    throw error;
  }
  const none = `no file ${file === undefined ? "" : `that matches ${file} `}holds data`;
  const why = targets.map((host, index) => `${host}: ${done[index] ?? none}`).join(", ");
  const proof = { hasBitten: !done.includes(null), why };
  return { target: targets.join(", "), at, heal, proof: () => proof };
}

function refuse(why: string, hint: string): never {
  throw new HarnessError("BAD_SCENARIO", `damage-disk: ${why}`, { hint });
}

/** No guarantee holds for two damaged copies, so the disk is spared if its peer's is torn. */
async function damageUnlessLast(
  host: string,
  { how, part, place = 0 }: SpecOf<typeof fields>,
  rig: RigWith<"disks">,
): Promise<Proof> {
  if (hasDamagedPeer(host, rig))
    return { hasBitten: false, why: `the disk of ${host} was spared: its peer's has a torn block` };
  const offset = lookAt(host, rig, (disk) => offsetIn(disk, part, place));
  if (offset === null) return { hasBitten: false, why: `${host} has not written any ${part}` };
  const sector = offset - (offset % SECTOR_BYTES);
  const read = (): Buffer =>
    lookAt(host, rig, (disk) =>
      Buffer.from(
        disk.read(sector, how === "truncate" ? Math.max(0, disk.size - sector) : SECTOR_BYTES),
      ),
    );
  const before = read();
  if (how === "flip") await rig.rotDisk(host, [offset]);
  else if (how === "zero") await rig.eraseDisk(host, { offset: sector, length: SECTOR_BYTES });
  else await rig.eraseDisk(host, { offset, length: null });
  const hasBitten = !before.equals(read());
  const outcome = hasBitten ? "changed" : "did not change";
  return { hasBitten, why: `${how} at byte ${offset} ${outcome} the ${part} of ${host}` };
}

function hasDamagedPeer(host: string, rig: RigWith<"disks">): boolean {
  return rig.topology.hosts.some((peer) => peer !== host && lookAt(peer, rig, hasBadBlock));
}
