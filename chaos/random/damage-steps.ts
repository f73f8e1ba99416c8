/** Damage to one disk while both hosts are stopped. */
import { DAMAGES } from "../faults/damage-disk.ts";
import type { Blow } from "./blow.ts";
import type { PlanDraws } from "./draws.ts";

export function damageWhileStopped(draws: PlanDraws): Blow {
  const step = {
    fault: "damage-disk",
    on: draws.pick(["active", "standby"]),
    how: draws.pick(DAMAGES),
    part: draws.pick(["data", "data", "data", "checksums", "checksums", "headers", "bitmaps"]),
    // The newest blocks are those with an intent bit.
    place: draws.between(draws.chance(400) ? 900 : 0, 999),
    first: draws.pick(["active", "standby"]),
    forMs: draws.between(20, 400),
    secondAfterMs: draws.chance(500) ? 0 : draws.between(1, 1_500),
  };
  return { steps: [{ afterMs: 0, step }] };
}
