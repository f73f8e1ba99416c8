/**
 * A violated invariant stops a simulation and its clock, so no service recovers and nothing is read
 * back. That is no finding of the other checks, and leaves most figures unmeasured.
 */
import type { RunEvent } from "../../../harness/record/types.ts";
import type { Evidence } from "./evidence.ts";
import { type Judged, NOTHING_JUDGED } from "./facts.ts";

export const STOPPED = "the simulation stopped at the violation";

export function violationIn({
  events,
  eventsOfAllVms = events,
}: Pick<Evidence, "events" | "eventsOfAllVms">): RunEvent | undefined {
  return eventsOfAllVms.find(({ source, what }) => source === "invariant" && what === "violation");
}

/** Drops the figures that need the rest of the run. */
export function figuresUntil(violation: RunEvent, judged: Judged): Judged {
  const { verdict, checks, operations, divergence, system, gates, vms } = judged;
  const lost = { ...NOTHING_JUDGED.lost, isUnchecked: true } as const;
  const unchecked = { lost, availability: null };
  return {
    ...NOTHING_JUDGED,
    ...unchecked,
    verdict,
    checks,
    operations,
    divergence,
    ...(system && { system }),
    ...(gates && {
      gates: gates.map((gate) => {
        const why = `${gate.gate} was not judged: ${STOPPED}`;
        return { ...gate, value: null, verdict: "unknown", why };
      }),
    }),
    ...(vms && {
      vms: vms.map((one) => {
        const isViolator = (violation.vm ?? one.vm) === one.vm;
        return { ...one, ...unchecked, verdict: isViolator ? verdict : "unknown" };
      }),
    }),
  };
}
