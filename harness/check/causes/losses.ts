/**
 * Groups a history's lost writes into incidents: runs of losses that are close in time. For each,
 * `lossesIn` notes the nearest fault, what survived around it, and any likely cause.
 */
import type { Micros } from "../../record/types.ts";
import { isChecked } from "../durability/durability.ts";
import { type AcknowledgedWrite, checkWrites } from "../durability/read-back.ts";
import { counted } from "../shared/wording.ts";
import {
  type FaultPeriod,
  type Incident,
  nameOfFault,
  type Observed,
  SAME_INCIDENT_US,
} from "./incidents.ts";
import { activeIn, causeOfLoss, isDestructive, type Loss, recoveryBefore } from "./loss-causes.ts";

export function lossesIn(seen: Observed): readonly Incident[] {
  const writes = checkWrites(seen.operations)
    .filter(isChecked)
    .sort((left, right) => left.ackedAt - right.ackedAt);
  const kept = writes.filter(({ outcome }) => outcome.kind === "kept");
  return groupsOf(writes).map((lost): Incident => {
    const from = lost[0]?.ackedAt ?? 0;
    const to = lost.at(-1)?.ackedAt ?? 0;
    const keptBefore = kept.findLast(({ ackedAt }) => ackedAt < from)?.ackedAt ?? -Infinity;
    const keptAfter = kept.find(({ ackedAt }) => ackedAt > to)?.ackedAt ?? Infinity;
    const loss: Loss = { ...seen, lost, kept, from, to, keptBefore, keptAfter };
    const found = hasStoppedStoring(loss) ? null : causeOfLoss(loss);
    return {
      operations: lost.map(({ operation }) => operation),
      from,
      to,
      fault: found?.fault ?? nearestFault(loss),
      facts: factsOf(loss),
      cause: found?.cause ?? null,
    };
  });
}

/** A group ends where a write survived and the next loss is not close. */
function groupsOf(writes: readonly AcknowledgedWrite[]): readonly AcknowledgedWrite[][] {
  const groups: AcknowledgedWrite[][] = [];
  let lastLostAt: Micros = -Infinity;
  let isAfterSurvivor = true;
  for (const write of writes) {
    if (write.outcome.kind === "kept") {
      isAfterSurvivor = true;
      continue;
    }
    if (isAfterSurvivor && write.ackedAt - lastLostAt >= SAME_INCIDENT_US) groups.push([]);
    groups.at(-1)?.push(write);
    lastLostAt = write.ackedAt;
    isAfterSurvivor = false;
  }
  return groups;
}

/** The loss outlasts every fault and has no end, as when a worker never resumes. */
function hasStoppedStoring({ faults, lost, to, keptAfter }: Loss): boolean {
  if (lost.some(({ outcome }) => outcome.kind === "lost" && outcome.isStalled)) return true;
  return keptAfter === Infinity && faults.every(({ until }) => until < to);
}

function nearestFault(loss: Loss): FaultPeriod | undefined {
  const { from, to, keptBefore, keptAfter } = loss;
  return (
    activeIn(loss, from, keptAfter).find(isDestructive) ??
    activeIn(loss, from, to)[0] ??
    activeIn(loss, keptBefore, keptAfter)[0]
  );
}

function factsOf(loss: Loss): readonly string[] {
  const { kept, from, to, keptAfter } = loss;
  const facts: string[] = [];
  const recovery = recoveryBefore(loss);
  if (recovery !== undefined)
    facts.push(`The loss begins with the first write after ${nameOfFault(recovery)}.`);
  const between = kept.filter(({ ackedAt }) => ackedAt >= from && ackedAt <= to).length;
  if (between > 0) facts.push(`${counted(between, "other write")} of that period survived.`);
  if (keptAfter !== Infinity) facts.push("Later writes survived.");
  else facts.push("No later write was found.");
  return facts;
}
