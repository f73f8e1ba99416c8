/**
 * The fault `damage-disk`: corrupts stored data while its owner is down. On Faultline's pair of
 * hosts it damages one part of a disk, and on an external server one data file. It acts through the
 * rig, the harness's handle on the running cluster.
 */

import * as v from "valibot";
import { has, type Rig, type RigWith } from "../../harness/rig/rig.ts";
import { HarnessError } from "../../harness/support/errors.ts";
import { invariant } from "../../node/core/invariant.ts";
import { DISK_PARTS, damagePart, PART_FLAG, SECTOR_DAMAGES } from "./disk-parts.ts";
import {
  type ActiveFault,
  defineFault,
  type FaultContext,
  optionalSpan,
  orHeal,
  type Proof,
  type SpecOf,
  shareOf,
  span,
} from "./fault.ts";
import { keepDown, killProcesses } from "./process-end.ts";
import { cutPower, idleSecondStart } from "./process-faults.ts";
import { HOSTS, itsTarget, resolveHost, resolveHosts, targetSchema } from "./target.ts";
import { hasBadBlock, lookAt, PLACE_FLAG, PLACES, placeEntry } from "./written-blocks.ts";

export const DAMAGES = [...SECTOR_DAMAGES, "truncate"] as const;

const fields = {
  on: targetSchema,
  /** Flips one bit, zeroes or garbles one sector, or cuts the file off. */
  how: v.optional(v.picklist(DAMAGES), "flip"),
  part: v.optional(v.picklist(DISK_PARTS), "data"),
  /** Where to damage, in thousandths of the data. Default: 0, and random for a server. */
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
    part: PART_FLAG,
    place: PLACE_FLAG,
    file: { flag: "--file <glob>", help: "only these files of a server" },
  },
  idleField: idleSecondStart,
  spoilsCopy: true,
  editsFiles: true,
  targets: { ...HOSTS, first: ({ first }, places) => resolveHost(first, places) },
  impairs: itsTarget,
  vm: "one",
  damage: "stale",
  async inject(spec, rig, context) {
    if (!has(rig, "disks")) return damageFiles(spec, rig, context);
    if (spec.file !== undefined) refuse("`file` is for servers", "Use `part` for a pair.");
    const host = resolveHost(spec.on, rig);
    const outage = await cutPower.inject({ ...spec, on: "all" }, rig, context);
    const heal = (): Promise<void> => outage.heal();
    const damage = await orHeal(heal, () => damageUnlessLast(host, spec, rig));
    return {
      ...outage,
      target: `${host} (${spec.how} in its ${spec.part})`,
      host,
      proof() {
        const { hasBitten, why } = outage.proof();
        return { hasBitten: hasBitten && damage.hasBitten, why: `${why}, ${damage.why}` };
      },
    };
  },
});

/**
 * Damages one file of each target server. The targets must be a minority of the nodes, because a
 * replicated system can outvote only a minority of damaged copies.
 */
async function damageFiles(
  { on, how, part, place, file, first, secondAfterMs }: SpecOf<typeof fields>,
  rig: Rig,
  context: FaultContext,
): Promise<ActiveFault> {
  const { dataFiles, topology } = rig;
  invariant(dataFiles !== undefined, "a system without mirrored disks has data files");
  if (part !== "data" || first !== "random" || secondAfterMs > 0)
    refuse("`part`, `first` and `secondAfterMs` are for a pair", "Use `file` to choose a file.");
  if (how === "garble") refuse("`how: garble` is for a pair", "Use flip, zero or truncate.");
  const targets = resolveHosts(on, rig);
  const all = [...new Set([...dataFiles.damaged, ...targets])];
  if (2 * all.length >= topology.hosts.length) {
    const why = `${all.join(", ")} would not be a minority of ${topology.hosts.length} data nodes`;
    refuse(why, "Name the same nodes in every step of a run, or add nodes.");
  }
  const { at } = await killProcesses(targets, rig);
  const heal = keepDown(targets, rig);
  const done: (string | null)[] = [];
  await orHeal(heal, async () => {
    for (const host of targets) {
      const share = place === undefined ? shareOf(context) : place / PLACES;
      done.push(await dataFiles.damage(host, { how, file, share }));
    }
  });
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
  return damagePart(host, { how, part, place }, rig);
}

function hasDamagedPeer(host: string, rig: RigWith<"disks">): boolean {
  return rig.topology.hosts.some((peer) => peer !== host && lookAt(peer, rig, hasBadBlock));
}
