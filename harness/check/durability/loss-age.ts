/** Finds the fault that hit a write, and how long before it the write was acknowledged. */
import type { Micros, RunEvent } from "../../record/types.ts";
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

/** When the writes that did not succeed ended, in order. */
export function failureTimesOf(operations: readonly Operation[]): readonly Micros[] {
  return operations
    .flatMap(({ role, end, abandonedAt = [] }) => {
      if (role === "readback" || end.kind === "ok") return [];
      return end.kind === "fail" ? end.at : abandonedAt;
    })
    .sort((left, right) => left - right);
}

/**
 * Its result gives the first fault after a write was sent. A kind of fault that no client ever
 * noticed, such as a slow link, has restarted nothing. It counts only if no other kind follows.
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
  const noticed = hits.filter(({ span }) => kinds.has(span.fault.fault));
  const firstAfter = (some: readonly Hit[], sentAt: Micros): Hit | undefined =>
    some[partitionPoint(some, ({ span }) => span.to < sentAt)];
  return (sentAt) => firstAfter(noticed, sentAt) ?? firstAfter(hits, sentAt);
}

/** Undefined without a hit. 0 for a write that ended after its fault began. */
export function ageMsAt(hit: Hit | undefined, endedAt: Micros): number | undefined {
  return hit && Math.max(0, hit.span.from - endedAt) / 1_000;
}

/** When its client saw an attempt end, or gave it up. */
export function endedAtOf({ end, abandonedAt, invokedAt }: Operation): Micros {
  return end.kind === "info" ? (abandonedAt ?? invokedAt) : end.at;
}
