/** The console's share of a VM's incidents: the divergence curve, and the figures of the last. */

import type { CurvePoint } from "../../../../harness/record/divergence.ts";
import type { Incident } from "../../../../harness/record/incidents.ts";
import type { DivergencePoint } from "../../../../reports/console/view.ts";
import type { Fact } from "../../../../reports/model/fact.ts";
import { counted, seconds } from "../../../../reports/model/format.ts";
import { aftermathFacts, gapFacts } from "../../../../reports/model/incidents.ts";

export function divergencePoints(
  curve: readonly CurvePoint[],
  now: number,
): readonly DivergencePoint[] {
  const points = curve.flatMap(({ at, blocks, peakBlocks, sides }) =>
    [...new Set([peakBlocks, blocks])].map((value) => ({
      at: seconds(at),
      blocks: value,
      ...(sides && { sides }),
    })),
  );
  return [...points, ...points.slice(-1).map((last) => ({ ...last, at: now }))];
}

export function divergenceFacts(
  curve: readonly CurvePoint[],
  last: Incident | undefined,
): readonly Fact[] {
  const blocks = curve.at(-1)?.blocks;
  if (blocks === undefined) return [];
  const figures = last === undefined ? [] : aftermathFacts(last);
  const past = figures.map(({ label, value }) => `${label} ${value}`).join(", ");
  const detail =
    last === undefined ? "that differ between the copies now" : `last incident: ${past}`;
  return [{ label: "divergence", value: counted(blocks, "block"), detail }];
}

/**
 * What `status` gives for the last incident, so that the console shows no second value: the
 * application's downtime if it was measured, or else the guest's silence.
 */
export function lastIncidentFact(last: Incident | undefined): Fact {
  if (last === undefined)
    return { label: "last incident", value: "none", detail: "no fault, failover or silence" };
  const [fact] = gapFacts(last);
  const hasWrites = last.pings !== undefined;
  const detail = [`after ${last.causes.join(", ")}`, fact.detail ?? []].flat().join(", ");
  return { ...fact, ...(hasWrites && { label: "last downtime" }), detail };
}
