/**
 * Diagnoses a group of lost writes (`causeOfLoss`). A history can support four causes: the writes
 * were not replicated, not stored, not synced to disk, or only in memory. Each function checks
 * every claim of the explanation that it returns, and returns null if another cause fits as well.
 */
import { eventsNamed } from "../../record/events.ts";
import type { Micros } from "../../record/types.ts";
import type { AcknowledgedWrite } from "../durability/read-back.ts";
import { grouped } from "../shared/wording.ts";
import { type Cause, type FaultPeriod, type Observed, secondsOf } from "./incidents.ts";

/** One incident: lost writes that are close in time. All times are those of acknowledgements. */
export interface Loss extends Observed {
  /** In order. */
  readonly lost: readonly AcknowledgedWrite[];
  /** Every write of the run that survived, in order. */
  readonly kept: readonly AcknowledgedWrite[];
  readonly from: Micros;
  readonly to: Micros;
  /** The nearest surviving write on either side. Infinite if there is none. */
  readonly keptBefore: Micros;
  readonly keptAfter: Micros;
}

interface Found {
  readonly cause: Cause;
  readonly fault?: FaultPeriod;
}

export function causeOfLoss(loss: Loss): Found | null {
  return unreplicated(loss) ?? unstored(loss) ?? notYetDurable(loss);
}

/** Whether the fault can destroy what a node had already stored or buffered. */
export function isDestructive({ effect }: FaultPeriod): boolean {
  return effect !== "clock" && effect !== "other";
}

/**
 * The last destructive fault before the loss, if no write survived between the two. The recovery
 * from it may be to blame, for example if it left a torn record in the log.
 */
export function recoveryBefore({ faults, from, keptBefore }: Loss): FaultPeriod | undefined {
  return faults.findLast(
    (fault) => isDestructive(fault) && keptBefore < fault.at && fault.until < from,
  );
}

/** The lost writes are a primary's last, and its successor stores new writes but lacks these. */
function unreplicated(loss: Loss): Found | null {
  const { lost, kept, from, to, events } = loss;
  const node = lost[0]?.operation.node;
  if (node === undefined || lost.some(({ operation }) => operation.node !== node)) return null;
  const promotions = eventsNamed(events, "promoted");
  const term = promotions.findLastIndex(({ host, at }) => host === node && at <= from);
  const takeover = term < 0 ? undefined : promotions[term + 1];
  if (takeover === undefined || takeover.host === node) return null;
  const ofNode = kept.filter(({ operation }) => operation.node === node);
  if (hasSurvivor(ofNode, from, Math.max(to, takeover.at))) return null;
  const resumed = kept.find(
    ({ operation, ackedAt }) => ackedAt > takeover.at && operation.node === takeover.host,
  );
  if (resumed === undefined) return null;
  // A fault that reached the successor could have taken replicated writes too.
  const mayHaveHitSuccessor = (fault: FaultPeriod): boolean =>
    isDestructive(fault) && (fault.isWide || !hits(fault, node));
  if (activeIn(loss, from, Math.max(to, resumed.ackedAt)).some(mayHaveHitSuccessor)) return null;
  const text = `${node} acknowledged writes before they were replicated, as an asynchronous system does by design. ${takeover.host} took over at ${secondsOf(takeover.at)} without them`;
  return { cause: { kind: "unreplicated", text } };
}

/** Some lost writes were sent and acknowledged during a fault, and no other fault explains them. */
function unstored(loss: Loss): Found | null {
  const { from, keptAfter } = loss;
  const active = activeIn(loss, from, keptAfter);
  const fault = active.find((candidate) => lostDuring(candidate, loss) > 0);
  if (fault === undefined || keptAfter === Infinity || fault.effect === "damage") return null;
  if (active.some((other) => other !== fault && isDestructive(other))) return null;
  if (hasEvent(loss, "promoted", fault.at, keptAfter)) return null;
  const text = `writes are acknowledged before they are stored, and dropped if storing fails. Of these, ${grouped(lostDuring(fault, loss))} were sent and acknowledged during the fault`;
  return { cause: { kind: "unstored", text }, fault };
}

/** The loss begins with an unbroken run of the last writes before a crash or a power loss. */
function notYetDurable(loss: Loss): Found | null {
  const { lost, kept, from, keptBefore, keptAfter, faults } = loss;
  const fault = faults.find((candidate) => isDestructive(candidate) && candidate.until >= from);
  if (fault === undefined || (fault.effect !== "crash" && fault.effect !== "power")) return null;
  const endedAt = endOfTarget(fault, loss);
  const last = lost.filter(({ ackedAt }) => ackedAt <= endedAt);
  if (last.length === 0 || hasSurvivor(kept, from, fault.at)) return null;
  if (last.some(({ operation }) => !hits(fault, operation.node))) return null;
  if (recoveryBefore(loss) !== undefined || lostDuring(fault, loss) > 0) return null;
  // After a failover, the writes may be safe on the disk of the former primary.
  if (hasEvent(loss, "promoted", from, keptAfter) && !fault.isWide) return null;
  const which = last.length === lost.length ? "They" : `The first ${grouped(last.length)}`;
  if (fault.effect === "power") {
    const hasTorn = hasEvent(loss, "torn", fault.at, keptAfter);
    const doubt = hasTorn ? ", unless recovery discards intact records along with a torn one" : "";
    const text = `writes are acknowledged before they are synced to disk${doubt}. ${which} were the last before the power loss`;
    return { cause: { kind: "unsynced", text }, fault };
  }
  const doubt = keptBefore === -Infinity ? ", unless a start discards all data" : "";
  const text = `the writes were only in memory when ${fault.target} ended${doubt}. ${which} were the last before its exit, and the disk kept its power`;
  return { cause: { kind: "in-memory", text }, fault };
}

function hasEvent({ events }: Loss, what: "promoted" | "torn", from: Micros, to: Micros): boolean {
  return eventsNamed(events, what).some(({ at }) => at >= from && at <= to);
}

export function activeIn({ faults }: Loss, from: Micros, to: Micros): readonly FaultPeriod[] {
  return faults.filter(({ at, until }) => at <= to && until >= from);
}

/** A write that was sent after `from` survived. Concurrent ones prove nothing about the order. */
function hasSurvivor(kept: readonly AcknowledgedWrite[], from: Micros, to: Micros): boolean {
  return kept.some(({ operation, ackedAt }) => operation.invokedAt > from && ackedAt < to);
}

/** A write without a node went through an application, and may have depended on any service. */
function hits({ target, isWide }: FaultPeriod, node: string | undefined): boolean {
  return isWide || node === undefined || target === node;
}

/**
 * When the fault's target exited. A process keeps serving between the kill command and its exit.
 */
function endOfTarget(fault: FaultPeriod, { events }: Loss): Micros {
  if (fault.effect !== "crash" && fault.effect !== "power") return fault.at;
  const targets = fault.target.split(/[ ,]+/);
  const exits = eventsNamed(events, "exit").filter(
    ({ at, process = "" }) => at >= fault.at && at <= fault.until && targets.includes(process),
  );
  const firstExits = targets.flatMap(
    (name) => exits.find(({ process }) => process === name)?.at ?? [],
  );
  return Math.max(fault.at, ...firstExits);
}

function lostDuring(fault: FaultPeriod, loss: Loss): number {
  const from = endOfTarget(fault, loss);
  return loss.lost.filter(
    ({ operation, ackedAt }) => operation.invokedAt > from && ackedAt <= fault.until,
  ).length;
}
