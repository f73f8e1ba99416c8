/**
 * Counts false failovers: those that no step of the run accounts for. A failover is a host of the
 * pair that continues without its peer, a VM that a pool restarts, or a server that is promoted.
 */
import { concerns } from "../../record/by-vm.ts";
import { eventsNamed } from "../../record/events.ts";
import type { Micros, RunEvent } from "../../record/types.ts";
import { faultsOf, healedAt } from "../shared/events.ts";
import { firstReturnIn, RedundancyReports } from "./redundancy-reports.ts";

/** It leaves every host running and every link up, so a failover during it mistakes slow for dead. */
const SLOWING_FAULT = "delay-link";

interface Watched {
  /** The start of the load. The cluster forms before it. */
  readonly from: Micros;
  readonly to: Micros;
  /** The longest time from a failure to the failover that it causes. */
  readonly failoverUs: Micros;
  /** Undefined for a cluster with one VM. Of several, the one with the most failovers counts. */
  readonly vms: readonly string[] | undefined;
}

export function countFalseFailovers(events: readonly RunEvent[], watched: Watched): number {
  const parts = watched.vms?.map((vm) => events.filter((event) => concerns(event, vm))) ?? [events];
  return Math.max(0, ...parts.map((own) => countInOneVm(own, watched)));
}

/** A step accounts for the failovers until it has healed and the system is redundant again. */
function countInOneVm(events: readonly RunEvent[], { from, to, failoverUs }: Watched): number {
  const steps = faultsOf(events).filter(({ fault }) => fault !== SLOWING_FAULT);
  const injections = eventsNamed(events, "fault");
  const changes = new RedundancyReports().take(events);
  const spans = steps.map((step) => {
    const noticedBy = healedAt(step, injections) + failoverUs;
    // A later loss of redundancy is not this step's.
    const early = changes.filter(({ at }) => at <= noticedBy);
    const isOver = Number.isFinite(firstReturnIn(step.at, early));
    const returnAt = isOver ? noticedBy : firstReturnIn(step.at, changes);
    return { from: step.at, to: Math.max(noticedBy, returnAt) };
  });
  const isCaused = (at: Micros): boolean => spans.some((span) => span.from <= at && at <= span.to);
  return failoversIn(events).filter((at) => at >= from && at <= to && !isCaused(at)).length;
}

function failoversIn(events: readonly RunEvent[]): readonly Micros[] {
  const isPool = events.some(({ what }) => what === "token");
  if (isPool)
    return eventsNamed(events, "claim").flatMap(({ state, at }) => (state === "granted" ? at : []));
  const instants = eventsNamed(events, "promoted").map(({ at }) => at);
  const standalone = new Set<string>();
  for (const { source, right, at } of eventsNamed(events, "page")) {
    if (right !== "sole") standalone.delete(source);
    else if (!standalone.has(source)) {
      standalone.add(source);
      instants.push(at);
    }
  }
  return instants;
}
