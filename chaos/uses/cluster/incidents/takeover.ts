/** Splits an outage into stages, and holds it against the rules of a recovery, as a run does. */
import {
  hasServicesInFront,
  rebootsIn,
  ruleBrokenByReply,
} from "../../../../harness/check/recovery/boots.ts";
import { lengthOf } from "../../../../harness/check/recovery/gaps.ts";
import { ruleBrokenByStages, stagesOf } from "../../../../harness/check/recovery/stages.ts";
import type { RunEvent, Stages } from "../../../../harness/record/types.ts";
import { type Gap, SILENT_US } from "./gaps.ts";

/** A reply in transit may arrive after the first suspicion. */
export function takeoverIn(outage: Gap, events: readonly RunEvent[]): Stages | undefined {
  const failure = { fault: "", target: "", at: outage.from - SILENT_US };
  const stages = stagesOf(outage, failure, events);
  return Object.values(stages).some((ms) => ms !== null) ? stages : undefined;
}

export function ruleBrokenBy(
  outage: Gap,
  stages: Stages | undefined,
  events: readonly RunEvent[],
  hasApplication: boolean,
): string | null {
  const ofStages = stages && ruleBrokenByStages(stages, lengthOf(outage) / 1_000);
  if (ofStages) return ofStages;
  if (outage.isLowerBound || hasServicesInFront(events, hasApplication)) return null;
  const resolutionUs = 1_000 * (outage.periodMs + outage.lateMs);
  const rules = rebootsIn(events)
    .filter((boot) => lengthOf(outage) + resolutionUs < lengthOf(boot))
    .flatMap((boot) =>
      [outage.from, outage.to].map((at) => ruleBrokenByReply(at, boot, resolutionUs)),
    );
  return rules.find((rule) => rule !== null) ?? null;
}
