/**
 * Adds erased and garbled sectors to a random plan, in every part of the disk format. The choices
 * come from random streams of their own, so the plan's other steps do not depend on them. plan.ts
 * calls it last. The scrub is a host's background check of its disk.
 */
import { type PlanDraws, planDraws } from "../../../workload/random/plan-draws.ts";
import type { DrawnStep } from "./episode.ts";

/** A host cannot start without its superblock, so only the scrub's steps damage that. */
const PARTS = ["checksums", "checksums", "intents", "dirty-map", "headers", "data"] as const;
const DAMAGES = ["zero", "garble"] as const;
/** Per mille of `rot-disk` and `damage-disk` steps that hit a whole sector of any part. */
const WHOLE_SECTOR = 400;
/** Per mille of plans with such steps that end with damage which only the scrub can find. */
const SCRUBBED = 400;
/** Per mille of those in which the peer then loses its disk, leaving only the repaired copy. */
const PEER_REPLACED = 600;

/** With this rate, a pass over the 5,000 blocks that a plan may write ends within `SCRUB_MS`. */
export const FAST_SCRUB = { policy: { scrubKBps: 8_000 } } as const;
export const SCRUB_MS = 4_000;

function damagesSectors({ fault }: DrawnStep): boolean {
  return fault === "rot-disk" || fault === "damage-disk";
}

/** Makes some of the plan's steps that damage a disk, running or stopped, hit a whole sector. */
export function withSectorDamage(steps: readonly DrawnStep[], seed: number): readonly DrawnStep[] {
  return steps.map((step, index) => {
    const draws = planDraws(seed, `sector damage ${index}`);
    if (!damagesSectors(step) || !draws.chance(WHOLE_SECTOR)) return step;
    const damage = { how: draws.pick(DAMAGES), part: draws.pick(PARTS) };
    return { ...step, ...damage, ...("blocks" in step && { blocks: 1 }) };
  });
}

/** The steps to append to `steps`, if any. They need the settings in `FAST_SCRUB`. */
export function scrubSteps(steps: readonly DrawnStep[], seed: number): readonly DrawnStep[] {
  const draws = planDraws(seed, "scrub");
  if (!steps.some(damagesSectors) || !draws.chance(SCRUBBED)) return [];
  const damage = {
    ...afterPrevious(draws),
    fault: "rot-disk",
    on: draws.pick(["active", "standby"]),
    how: draws.pick(DAMAGES),
    part: draws.pick([...PARTS, "superblock"]),
    place: draws.between(0, 999),
    restart: false,
    forMs: SCRUB_MS,
  };
  if (!draws.chance(PEER_REPLACED)) return [damage];
  const forMs = draws.between(10, 400);
  return [damage, { ...afterPrevious(draws), fault: "blank-disk", on: "other", forMs }];
}

function afterPrevious(draws: PlanDraws): DrawnStep {
  return { atMs: null, intoWriteUs: null, when: { after: "calm", plusMs: draws.between(0, 300) } };
}
