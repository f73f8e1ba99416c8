/**
 * Adds up the time in which a system could not have survived a failure, for runs and for live
 * clusters. A loss is one such period. Hosts report a silent failure only after a timeout, so a
 * loss starts at the failure that explains it.
 */
import { eventsNamed } from "../../record/events.ts";
import type { Micros, Recovery, RunEvent } from "../../record/types.ts";
import { type FaultInstant, faultsOf, healedAt } from "../shared/events.ts";
import { withoutClientNetwork } from "./client-network.ts";
import { type Gap, lengthOf } from "./gaps.ts";
import { type RedundancyChange, RedundancyReports } from "./redundancy-reports.ts";
import { recoveryEvents } from "./stages.ts";

/** The instant at which a fault stopped a process, a disk or a link. */
export interface Failure {
  readonly at: Micros;
  /** It is the cause of a loss that is reported by then. */
  readonly dueBy: Micros;
  /** Until then it is the cause unless a later failure is. */
  readonly possibleUntil: Micros;
}

/** How a fault can cost redundancy. */
export interface FaultEffect {
  /** Empty if it only slows something. */
  readonly failures: readonly Failure[];
  /** It can cause one loss after another, until it is healed. */
  readonly isRecurring: boolean;
  /** The periods in which it cut links between a host and the clients. */
  readonly clientCuts?: readonly Gap[];
}

/** @param redundantSince the end of the previous loss, which accounts for all earlier failures */
export function startOfLoss(
  reportedAt: Micros,
  redundantSince: Micros,
  failures: readonly Failure[],
): Micros {
  const recent = failures
    .filter(({ at }) => at >= redundantSince && at <= reportedAt)
    .sort((left, right) => left.at - right.at);
  const cause =
    recent.find(({ dueBy }) => reportedAt <= dueBy) ??
    recent.findLast(({ possibleUntil }) => reportedAt <= possibleUntil);
  return cause?.at ?? reportedAt;
}

/** The first is the system's start. A loss that has not ended lasts to infinity. */
function lossesOf(
  changes: readonly RedundancyChange[],
  failures: readonly Failure[],
): readonly Gap[] {
  const losses: Gap[] = [];
  let from: Micros | null = -Infinity;
  for (const { at, state } of changes) {
    if (state !== "redundant") from ??= startOfLoss(at, losses.at(-1)?.to ?? at, failures);
    else if (from !== null) {
      losses.push({ from, to: at });
      from = null;
    }
  }
  return from === null ? losses : [...losses, { from, to: Infinity }];
}

/** Losses that overlap are one. */
function joined(losses: readonly Gap[]): readonly Gap[] {
  const all: Gap[] = [];
  for (const loss of losses.toSorted((left, right) => left.from - right.from)) {
    const last = all.at(-1);
    if (last === undefined || loss.from >= last.to) all.push(loss);
    else all[all.length - 1] = { from: last.from, to: Math.max(last.to, loss.to) };
  }
  return all;
}

export type RedundancyFigures = Pick<Recovery, "redundantMs" | "redundancyLosses" | "isPreElected">;

/**
 * Its result counts each loss that begins before the next fault, or while a recurring fault lasts.
 * @param until the end of the measurement
 */
export function redundancyMeter(
  events: readonly RunEvent[],
  until: Micros,
  effectOf = (fault: FaultInstant): FaultEffect => ({
    failures: [{ at: fault.at, dueBy: fault.at, possibleUntil: healedAt(fault, events) }],
    isRecurring: false,
  }),
): (fault: FaultInstant, next: Micros) => RedundancyFigures {
  const changes = new RedundancyReports().take(recoveryEvents(events));
  const injections = eventsNamed(events, "fault");
  const effects = faultsOf(events).map((fault) => effectOf(fault));
  const failures = effects.flatMap((effect) => effect.failures);
  const cuts = effects.flatMap((effect) => effect.clientCuts ?? []);
  const unreachable = withoutClientNetwork(events, cuts, until);
  const losses = joined([...lossesOf(changes, failures), ...unreachable]).filter(
    ({ from }) => from <= until,
  );
  const preElected = changes.flatMap(({ at, state }, index) =>
    state === "pre-elected" ? { from: at, to: changes[index + 1]?.at ?? Infinity } : [],
  );
  return (fault, next) => {
    const lastsUntil = effectOf(fault).isRecurring ? healedAt(fault, injections) : next;
    const window = { from: fault.at, to: Math.max(next, lastsUntil) };
    const own = losses
      .filter(({ from, to }) => to > window.from && (from <= window.from || from < window.to))
      .map(({ from, to }) => ({ from: Math.max(from, window.from), to }));
    const lostUs = own.reduce((sum, loss) => sum + lengthOf(loss), 0);
    const span = { from: window.from, to: Math.min(until, own.at(-1)?.to ?? window.from) };
    const isPreElected = timeWithin(span, preElected) > timeWithin(span, own) / 2;
    return {
      redundantMs: Number.isFinite(lostUs) ? lostUs / 1_000 : null,
      redundancyLosses: own.length,
      ...(isPreElected && { isPreElected }),
    };
  };
}

function timeWithin(span: Gap, periods: readonly Gap[]): Micros {
  return periods.reduce(
    (sum, { from, to }) => sum + Math.max(0, Math.min(to, span.to) - Math.max(from, span.from)),
    0,
  );
}
