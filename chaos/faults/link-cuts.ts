/**
 * Cuts and restores network links for the faults, through the rig: the harness's handle on the
 * running cluster. Cuts may overlap on a link. The newest applies, and healing it brings back the
 * one before.
 */
import type { Micros } from "../../harness/record/types.ts";
import type { CutKind, Direction, Rig } from "../../harness/rig/rig.ts";
import type { ActiveFault, Proof } from "./fault.ts";
import type { LinkTarget } from "./link-target.ts";
import { createOverlaps, letGo } from "./overlaps.ts";

interface Cut {
  readonly kind: CutKind;
  readonly direction: Direction;
}

const cutsOf = createOverlaps<Cut>();

export function isCut(link: string, rig: Rig): boolean {
  return cutsOf(link, rig).length > 0;
}

/** Cuts these links until healed. If it throws, it first removes its own cuts. */
export async function cutLinks(
  { name, links }: LinkTarget,
  kind: CutKind,
  rig: Rig,
): Promise<ActiveFault> {
  const before = new Map(
    links.filter(({ mayBeIdle }) => mayBeIdle !== true).map(({ id }) => [id, rig.stopped(id)]),
  );
  const own = links.map(({ id, direction }) => ({ id, cut: { kind, direction } }));
  const heal = async (): Promise<void> => {
    for (const { id, cut } of own) letGo(cutsOf(id, rig), cut);
    const ids = own.map(({ id }) => id);
    await rig.mend(ids.filter((id) => cutsOf(id, rig).at(-1) === undefined));
    for (const id of ids) {
      const top = cutsOf(id, rig).at(-1);
      if (top !== undefined) await rig.cut([id], top.kind, top.direction);
    }
  };
  for (const { id, cut } of own) cutsOf(id, rig).push(cut);
  try {
    const at = await cutEach(links, kind, rig);
    return { target: name, at, heal, proof: () => proofOf(before, rig) };
  } catch (error: unknown) {
    await heal();
    throw error;
  }
}

/** Returns the run clock immediately before the first cut. */
async function cutEach(links: LinkTarget["links"], kind: CutKind, rig: Rig): Promise<Micros> {
  let first: Micros | null = null;
  for (const direction of ["both", "forward", "backward"] as const) {
    const ids = links.filter((link) => link.direction === direction).map(({ id }) => id);
    if (ids.length === 0) continue;
    const at = await rig.cut(ids, kind, direction);
    first ??= at;
  }
  return first ?? rig.now();
}

/** Every link must have stopped traffic: one working link would defeat a partition. */
function proofOf(before: ReadonlyMap<string, number>, rig: Rig): Proof {
  const silent = [...before].filter(([link, count]) => rig.stopped(link) <= count);
  const looked = `${before.size} links cut`;
  if (silent.length > 0) {
    const names = silent.map(([link]) => link).join(", ");
    return { hasBitten: false, why: `${looked}, but nothing was stopped on ${names}` };
  }
  return { hasBitten: true, why: `${looked}, each stopped traffic` };
}
