/** Finds the fault that hit a write, and how long before it the write was acknowledged. */
import { FAULT_TAKEOUTS } from "../../record/fault-index.ts";
import type { Micros, RunEvent } from "../../record/types.ts";
import { isAnnouncement } from "../shared/events.ts";
import type { Operation } from "../shared/operations.ts";
import { partitionPoint } from "../shared/stats.ts";
import { type FaultSpan, faultSpansOf } from "./interrupted.ts";

export interface Hit {
  readonly span: FaultSpan;
  /** From 1. */
  readonly number: number;
  readonly isLast: boolean;
  /** When a client first noticed the fault, if one did before the next. */
  readonly noticedAt: Micros | undefined;
}

/**
 * Its result gives the first fault after a write was sent that can have lost it. A fault that ends
 * a server can, even if no client notices, as with a worker. Any other, such as a cut or a user's
 * own, loses writes by a failover, so clients must have noticed its kind. The rest count only if
 * none of those follows.
 */
export function hitFinder(
  events: readonly RunEvent[],
  failures: readonly Micros[],
): (sentAt: Micros) => Hit | undefined {
  const spans = faultSpansOf(events);
  const hits = spans.map((span, index): Hit => {
    const next = spans.slice(index + 1).find(({ from }) => from > span.from);
    const failedAt = failures[partitionPoint(failures, (at) => at < span.from)];
    const isOwn = failedAt !== undefined && failedAt < (next?.from ?? Number.POSITIVE_INFINITY);
    return {
      span,
      number: index + 1,
      isLast: next === undefined,
      noticedAt: isOwn ? failedAt : undefined,
    };
  });
  const kinds = new Set(
    hits.flatMap((it) => (it.noticedAt === undefined ? [] : it.span.fault.fault)),
  );
  // A host of a VM may be its standby. If the VM itself ends, its clients notice.
  const hasVm = events.some(isAnnouncement);
  const endsServer = (kind: string): boolean => !hasVm && FAULT_TAKEOUTS.get(kind) === "ends";
  const losing = hits.filter(
    ({ span: { fault } }) => endsServer(fault.fault) || kinds.has(fault.fault),
  );
  const firstAfter = (some: readonly Hit[], sentAt: Micros): Hit | undefined =>
    some[partitionPoint(some, ({ span }) => span.to < sentAt)];
  return (sentAt) => firstAfter(losing, sentAt) ?? firstAfter(hits, sentAt);
}

/** Undefined without a hit. 0 for a write that ended after its fault began. */
function ageMsAt(hit: Hit | undefined, endedAt: Micros): number | undefined {
  return hit && Math.max(0, hit.span.from - endedAt) / 1_000;
}

/**
 * The fault that may have damaged a write, and the write's age then. The age runs from its
 * acknowledgement. A write that a fault interrupted has age 0 at that fault, whenever its retry was
 * acknowledged.
 */
export function exposureOf(
  attempts: readonly Operation[],
  hitAfter: ReturnType<typeof hitFinder>,
): { readonly hit: Hit | undefined; readonly ageMs: number | undefined } {
  const interrupted = attempts.find(
    (it) => it.end.kind !== "ok" && ageMsAt(hitAfter(it.invokedAt), endedAtOf(it)) === 0,
  );
  const attempt = interrupted ?? attempts.find(({ end }) => end.kind === "ok") ?? attempts[0];
  const hit = attempt && hitAfter(attempt.invokedAt);
  return { hit, ageMs: attempt && ageMsAt(hit, endedAtOf(attempt)) };
}

/** When its client saw an attempt end, or gave it up. */
export function endedAtOf({ end, abandonedAt, invokedAt }: Operation): Micros {
  return end.kind === "info" ? (abandonedAt ?? invokedAt) : end.at;
}
