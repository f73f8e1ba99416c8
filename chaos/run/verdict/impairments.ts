/** Which processes and links each injected fault impaired, and for how long. */

import { healedAt } from "../../../harness/check/events.ts";
import type { Micros } from "../../../harness/record/types.ts";
import { systemOf } from "../../../harness/systems/registry.ts";
import { isSilentOnDisk } from "../../faults/fault.ts";
import { type LinkTarget, resolveLinks } from "../../faults/link-target.ts";
import { resolveSite } from "../../faults/site-faults.ts";
import type { Places } from "../../faults/target.ts";
import { FOR_ONE_VM } from "../../faults/vm-target.ts";
import { isFaultStep, nameOfStep, type PlanStep } from "../../plan/steps.ts";
import type { Evidence } from "./evidence.ts";

export interface Impairment {
  readonly fault: string;
  /** Process names and link ids. Empty for an operator command or a harmless fault. */
  readonly parts: readonly string[];
  readonly from: Micros;
  readonly to: Micros;
}

/** Every set of timeouts allows for this much added delay. */
const HARMLESS_DELAY_MS = 20;

export function impairmentsOf({ plan, injected, events, vm }: Evidence): readonly Impairment[] {
  const topology = systemOf(plan.topology).topology(plan.topology);
  const places: Places = {
    topology: { ...topology, quorumSite: plan.topology.quorumSite },
    resolve: (name) => name,
  };
  // A fault inside another VM excuses no outage of this one.
  const own = injected.filter(
    ({ step }) => vm === undefined || step.vm === vm || !FOR_ONE_VM.has(nameOfStep(step)),
  );
  return own.map(({ step, target, at }) => {
    const fault = nameOfStep(step);
    // A target reads like "a" or "a (alink, mgmt)".
    const [on = target] = target.split(" (");
    const healed = healedAt({ fault, target, at }, events);
    const damagesData = isSilentOnDisk(fault) || fault === "old-disk" || fault === "restore-quorum";
    const to = damagesData ? redundantAfter(healed, events) : healed;
    return { fault, parts: partsOf(step, on, places), from: at, to };
  });
}

function redundantAfter(from: Micros, events: Evidence["events"]): Micros {
  const duplex = events.find((event) => event.at > from && event["derived"] === "duplex");
  return duplex?.at ?? Number.POSITIVE_INFINITY;
}

function partsOf(step: PlanStep, on: string, places: Places): readonly string[] {
  // No timeout depends on the wall clock.
  if (!isFaultStep(step) || step.fault === "jump-clock") return [];
  const ids = ({ links }: LinkTarget): readonly string[] => links.map(({ id }) => id);
  const linksOf = (channels: readonly string[] | undefined): readonly string[] =>
    ids(resolveLinks({ on, channels, way: "both" }, places));
  if (step.fault === "delay-link") {
    const { latencyMs, jitterMs, rateKBps, lossPercent = 0 } = step;
    if (latencyMs + jitterMs <= HARMLESS_DELAY_MS && rateKBps + lossPercent === 0) return [];
  }
  if (step.fault === "isolate-host") return linksOf(["alink", "mgmt", "quorum", "wan"]);
  if (step.fault === "isolate-site") return ids(resolveSite(on, places));
  if (step.fault === "cut-site-power") return [on, ...ids(resolveSite(on, places))];
  if (step.fault.endsWith("-link")) return linksOf("channels" in step ? step.channels : undefined);
  return [on];
}
