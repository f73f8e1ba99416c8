/** The console's share of a VM's incidents: the divergence curve, and the figures of the last. */

import type { CurvePoint } from "../../../../harness/record/divergence.ts";
import type { Incident } from "../../../../harness/record/incidents.ts";
import type { Sites } from "../../../../reports/console/latency-series.ts";
import type { DivergencePoint } from "../../../../reports/console/view.ts";
import type { Fact } from "../../../../reports/model/fact.ts";
import { counted, seconds } from "../../../../reports/model/format.ts";
import { aftermathFacts, causesText, gapFacts } from "../../../../reports/model/incidents.ts";
import type { ClusterStatus } from "../control/control.ts";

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
  const after = `${hasWrites ? "" : "without a reply "}after ${causesText(last)}`;
  const detail = [after, fact.detail ?? []].flat().join(", ");
  return { ...fact, label: hasWrites ? "last downtime" : "last incident", detail };
}

/** Another site counts as served only once the pings have shown that the target's is not. */
export function sitesFor(
  target: { readonly vm: string; readonly site: string },
  { vms = [], application }: Pick<ClusterStatus, "vms" | "application">,
  silentSites: readonly string[],
): Sites {
  const vm = vms.find((other) => other.vm === target.vm);
  const isSilent = silentSites.includes(target.site);
  const all = isSilent && vm?.serving === true ? ["a", "b"].slice(0, vm.clients.length) : [];
  return {
    own: target.site,
    isDown: application?.writes === "not-serving",
    served: all.filter((site) => !silentSites.includes(site)),
  };
}
