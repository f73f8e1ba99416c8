/** Explanations of a failure: the likely cause of lost writes or stale reads, and a healed fault. */
import { describeIncidents } from "../../../harness/check/causes/describe.ts";
import type { FaultPeriod, Incident } from "../../../harness/check/causes/incidents.ts";
import { lossesIn } from "../../../harness/check/causes/losses.ts";
import { staleReadsIn } from "../../../harness/check/causes/stale-reads.ts";
import { healedAt } from "../../../harness/check/shared/events.ts";
import type { Operation } from "../../../harness/check/shared/operations.ts";
import type { CheckResult } from "../../../harness/record/types.ts";
import { damagesData, faultOf } from "../../faults/registry.ts";
import { nameOfStep, type PlanStep } from "../../plan/steps.ts";
import type { Evidence } from "./evidence.ts";

type Seen = Evidence & { readonly operations?: readonly Operation[] };

/** For an external server, the lost writes or stale reads, with their cause if there is one. */
export function likelyCause({ name, verdict }: CheckResult, seen: Seen): string {
  const isExplained = verdict === "fail" && seen.setup.isServer;
  return isExplained ? describeIncidents(incidentsOf(name, seen)) : "";
}

/** Says of a missed recovery that its fault was over, where a reader might doubt that. */
export function healNote({ injected, events, watchedTo }: Evidence): string | undefined {
  const last = injected.at(-1);
  if (last === undefined || watchedTo === null) return undefined;
  const state = faultOf(last.name)?.healed?.(last.step);
  const forUs = watchedTo - healedAt({ ...last, fault: last.name }, events);
  if (state === undefined || forUs <= 0) return undefined;
  return `${last.target} ${state} for the last ${(forUs / 1e6).toFixed(1)} s`;
}

/** A lost write also makes reads stale, so those count only where nothing was lost. */
export function incidentsOf(check: string, seen: Seen): readonly Incident[] {
  if (check !== "durability" && check !== "linearizability") return [];
  const { injected, events, operations = [] } = seen;
  const faults = injected.map(({ step, target, at }): FaultPeriod => {
    const instant = { fault: nameOfStep(step), target, at };
    const isWide = /, | and /.test(target) || hasOneNode(seen);
    return { ...instant, until: healedAt(instant, events), effect: effectOf(step), isWide };
  });
  const losses = lossesIn({ operations, events, faults });
  if (check === "durability") return losses;
  return losses.length > 0 ? [] : staleReadsIn({ operations, events, faults });
}

function hasOneNode({ events }: Seen): boolean {
  return events.some(({ what, isSingle }) => what === "system" && isSingle === true);
}

function effectOf(step: PlanStep): FaultPeriod["effect"] {
  const name = nameOfStep(step);
  return faultOf(name)?.cause?.(step) ?? (damagesData(name) ? "damage" : "other");
}
