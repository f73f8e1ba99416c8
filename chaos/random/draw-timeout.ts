import { planDraws } from "./draws.ts";

/** Per mille of plans with a failure timeout as it is chosen for distant sites. */
const LONG = 150;

/** Milliseconds; absent for the default. Most faults are then too short to cause a failover. */
export function drawFailureTimeout(seed: number): { readonly failureTimeout?: number } {
  const draws = planDraws(seed, "failure-timeout");
  return draws.chance(LONG) ? { failureTimeout: draws.pick([500, 500, 1_000, 1_000, 2_000]) } : {};
}
