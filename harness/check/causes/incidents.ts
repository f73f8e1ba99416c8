/**
 * An incident is a group of lost writes or stale reads that are close together in time. `losses.ts`
 * and `stale-reads.ts` find them in a history, and `describe.ts` puts one into words. An incident
 * gets a cause only if the history supports every claim of that cause. A cause only explains a
 * failure, and never changes a verdict.
 */
import type { Micros, RunEvent } from "../../record/types.ts";
import type { FaultInstant } from "../shared/events.ts";
import type { Operation } from "../shared/operations.ts";

export interface FaultPeriod extends FaultInstant {
  /** When it was healed. */
  readonly until: Micros;
  readonly effect: "power" | "crash" | "write-error" | "damage" | "clock" | "other";
  /** It hit more than one node, or the only one. */
  readonly isWide: boolean;
}

export interface Cause {
  readonly kind:
    | "unreplicated"
    | "unsynced"
    | "in-memory"
    | "unstored"
    | "stale-copy"
    | "applied-twice";
  /** The cause, and then the evidence for it. */
  readonly text: string;
}

export interface Incident {
  /** The lost writes or the stale reads, in order. */
  readonly operations: readonly Operation[];
  readonly from: Micros;
  readonly to: Micros;
  /** The nearest fault. Absent if none was active, and none came before the next intact write. */
  readonly fault?: FaultPeriod | undefined;
  /** What else the history shows, as sentences. */
  readonly facts: readonly string[];
  /** Null if several causes fit. */
  readonly cause: Cause | null;
}

export interface Observed {
  readonly operations: readonly Operation[];
  readonly events: readonly RunEvent[];
  /** In the order of their injection. */
  readonly faults: readonly FaultPeriod[];
}

/** Anomalies that are closer together than this belong to one incident. It only groups them. */
export const SAME_INCIDENT_US = 300_000;

/** The incident to report: of those with a cause if there are any, the largest. */
export function leadingIncident(incidents: readonly Incident[]): Incident | undefined {
  const explained = incidents.filter(({ cause }) => cause !== null);
  const candidates = explained.length > 0 ? explained : incidents;
  return candidates.toSorted((left, right) => right.operations.length - left.operations.length)[0];
}

/** Such as `5.20 s`. */
export function secondsOf(at: Micros): string {
  return `${(at / 1e6).toFixed(2)} s`;
}

/** Such as `crash-host of db at 5.20 s`. */
export function nameOfFault({ fault, target, at }: FaultPeriod): string {
  return `${fault} of ${target} at ${secondsOf(at)}`;
}
