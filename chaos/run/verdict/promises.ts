/**
 * Limits what a random plan (`swarm`) may require of an external server. A step with `budget:
 * "outside"` is a fault that the server does not promise to survive, so a missing recovery is then
 * not a failure. A round is the steps since the server last recovered.
 */
import { systemOf } from "../../../harness/systems/registry.ts";
import type { Plan } from "../../plan/plan.ts";
import type { Evidence } from "./evidence.ts";

/** Random faults on an adapter's system or a compose file. */
export function isRandomOnServer({ swarm, topology }: Plan): boolean {
  return swarm && systemOf(topology).servers !== undefined;
}

/** The run ended without recovery from a round that the system does not promise to survive. */
export function isBeyondPromises({ injected, missed, convergedAt }: Evidence): boolean {
  const start = injected.findLastIndex(({ step }) => step.when?.after === "recovered");
  return (
    (missed !== null || convergedAt === null) &&
    injected
      .slice(Math.max(0, start))
      .some(({ step }) => "budget" in step && step.budget === "outside")
  );
}
