/**
 * Declares what the failure of each check and gate concerns. That alone decides what may excuse it
 * (chaos/run/verdict/excuses.ts), whether a table repeats it, and whether `limits` calls it a
 * violation.
 */
import type { Concern } from "../record/excuse.ts";
import type { CheckResult, GateName } from "../record/types.ts";

/** The checks that fail because the service stayed away. */
const OF_OUTAGES: ReadonlyMap<string, Concern> = new Map([
  ["recovery", "time"],
  ["liveness", "time"],
  ["restart-bound", "time"],
]);

/**
 * The checks of whether a system recovered. Any other concerns data unless its result says
 * otherwise, so nothing excuses a new check by oversight.
 */
const OF_RECOVERY: ReadonlyMap<string, Concern> = new Map([
  ...OF_OUTAGES,
  ["reads", "time"],
  ["capacity", "time"],
  ["convergence", "outcome"],
  ["processes", "exits"],
  ["stability", "exits"],
]);

export const GATE_CONCERNS: Readonly<Record<GateName, Concern>> = {
  maxDowntimeMs: "time",
  maxRedundancyMs: "time",
  minAvailability: "time",
  maxWriteLatencyMs: "time",
  // The copies drift apart for as long as a host is away, and nothing is lost by that.
  maxDivergenceBlocks: "time",
  maxLostWrites: "data",
  maxRpoMs: "data",
};

export function concernOf({ name, concern }: Pick<CheckResult, "name" | "concern">): Concern {
  return concern ?? OF_RECOVERY.get(name) ?? "data";
}

export function isAboutRecovery({ name }: Pick<CheckResult, "name">): boolean {
  return OF_RECOVERY.has(name);
}

export function isAboutOutage({ name }: Pick<CheckResult, "name">): boolean {
  return OF_OUTAGES.has(name);
}

/** A user's checker concerns data, even if it has the name of a built-in check. */
export function ofUser(check: CheckResult): CheckResult {
  return isAboutRecovery(check) ? { ...check, concern: "data" } : check;
}
