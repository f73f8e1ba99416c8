/** What random plans may require of a server. */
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
