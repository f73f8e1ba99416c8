/**
 * Cuts and restores network links for the faults, through the rig: the harness's handle on the
 * running cluster. Cuts may overlap on a link. The directions of cuts of one kind add up. A link has
 * one kind of cut at a time: the newest applies, and healing it brings back the one before.
 */
import { counted } from "../../harness/check/shared/wording.ts";
import { isSimulated } from "../../harness/record/beds.ts";
import type { Micros } from "../../harness/record/types.ts";
import type { CutKind, Direction, Rig } from "../../harness/rig/rig.ts";
import { type ActiveFault, orHeal, type Proof } from "./fault.ts";
import type { LinkTarget } from "./link-target.ts";
import { addedUp, createOverlaps, isRandomRun, letGo } from "./overlaps.ts";

interface Cut {
  readonly kind: CutKind;
  readonly direction: Direction;
  /** It stands for the silence of a machine that is gone. */
  readonly isAbsence?: boolean;
}

const cutsOf = createOverlaps<Cut>();

export function isCut(link: string, rig: Rig): boolean {
  return cutsOf(link, rig).length > 0;
}

/** Cuts these links until healed. If it throws, it first removes its own cuts. */
export function cutLinks(target: LinkTarget, kind: CutKind, rig: Rig): Promise<ActiveFault> {
  return addCuts(target, { kind }, rig);
}

/**
 * Blackholes the links of a machine or site that is gone. That replaces no earlier cut, just as the
 * end of a process does not: the link stays down, and nothing is left to notice how.
 */
export function silenceLinks(target: LinkTarget, rig: Rig): Promise<ActiveFault> {
  return addCuts(target, { kind: "blackhole", isAbsence: true }, rig);
}

async function addCuts(
  { name, links }: LinkTarget,
  { kind, isAbsence = false }: Omit<Cut, "direction">,
  rig: Rig,
): Promise<ActiveFault> {
  const proven = links.filter(({ mayBeIdle }) => mayBeIdle !== true);
  const before = new Map(proven.map(({ id }) => [id, rig.stopped(id)]));
  const own = links.map(({ id, direction }) => ({ id, cut: { kind, direction, isAbsence } }));
  const ids = own.map(({ id }) => id);
  const heal = async (): Promise<void> => {
    const former = new Map(ids.map((id) => [id, sumOf(id, rig)]));
    for (const { id, cut } of own) letGo(cutsOf(id, rig), cut);
    await rig.mend(ids.filter((id) => mustMend(former.get(id) ?? null, sumOf(id, rig), rig)));
    for (const id of ids) {
      const left = sumOf(id, rig);
      if (left !== null) await rig.cut([id], left.kind, left.direction);
    }
  };
  for (const { id, cut } of own) cutsOf(id, rig).push(cut);
  return {
    target: name,
    at: await orHeal(heal, () => cutEach(ids, kind, rig)),
    heal,
    isReplaced: () =>
      own.some(({ id, cut }) => cutsOf(id, rig).includes(cut) && !isInForce(cut, cutsOf(id, rig))),
    resetProof() {
      for (const { id, cut } of own)
        if (before.has(id) && !isInForce(cut, cutsOf(id, rig))) before.set(id, rig.stopped(id));
    },
    proof: () => proofOf(before, rig),
  };
}

/** @param cuts those of its link, oldest first */
function isInForce(cut: Cut, cuts: readonly Cut[]): boolean {
  const newest = cuts.findLast((other) => other.isAbsence !== true || other.kind === cut.kind);
  return cuts.includes(cut) && newest?.kind === cut.kind;
}

/** What all cuts of a link amount to; null if there is none. */
function sumOf(link: string, rig: Rig): Cut | null {
  const cuts = addedUp(cutsOf(link, rig), rig);
  const newest = cuts.at(-1);
  if (newest === undefined) return null;
  const { kind, direction } = newest;
  const isWider = cuts.some((cut) => cut.kind === kind && cut.direction !== direction);
  return { kind, direction: isWider ? "both" : direction };
}

/**
 * A connection that has lost bytes cannot continue. A proxy closes it when that direction opens
 * again, but the simulator only when the link is healed.
 */
function mustMend(former: Cut | null, left: Cut | null, rig: Rig): boolean {
  if (left === null) return true;
  const isNarrowed = former?.kind === "blackhole" && former.direction !== left.direction;
  return isNarrowed && isSimulated(rig.bed) && !isRandomRun(rig);
}

/** Returns the run clock immediately before the first cut. */
async function cutEach(links: readonly string[], kind: CutKind, rig: Rig): Promise<Micros> {
  let first: Micros | null = null;
  for (const direction of ["both", "forward", "backward"] as const) {
    const ids = links.filter((id) => sumOf(id, rig)?.direction === direction);
    if (ids.length === 0) continue;
    const at = await rig.cut(ids, kind, direction);
    first ??= at;
  }
  return first ?? rig.now();
}

/** Every link must have stopped traffic: one working link would defeat a partition. */
function proofOf(before: ReadonlyMap<string, number>, rig: Rig): Proof {
  const silent = [...before].filter(([link, count]) => rig.stopped(link) <= count);
  const looked = `${counted(before.size, "link")} cut`;
  if (silent.length > 0) {
    const names = silent.map(([link]) => link).join(", ");
    return { hasBitten: false, why: `${looked}, but nothing was stopped on ${names}` };
  }
  return { hasBitten: true, why: `${looked}, each stopped traffic` };
}

/** Marks the links of which an end is silent. */
export function withIdleLinks(
  links: LinkTarget["links"],
  { topology }: Rig,
  isSilent: (node: string) => boolean,
): LinkTarget["links"] {
  const idle = topology.links.filter((link) => isSilent(link.dialler) || isSilent(link.listener));
  return links.map((link) => ({ ...link, mayBeIdle: idle.some(({ id }) => id === link.id) }));
}
