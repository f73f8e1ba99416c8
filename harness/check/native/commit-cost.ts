/**
 * Computes the flushes and mirrored bytes that each commit of a native guest costs. A native guest
 * is a real program, such as PostgreSQL, or a VM image that runs on the pair's mirrored disk.
 */
import { eventsNamed } from "../../record/events.ts";
import type { RunEvent } from "../../record/types.ts";
import type { AnyOperation } from "../shared/operations.ts";

export interface CommitCost {
  readonly flushesPerCommit: number | null;
  readonly mirroredBytesPerCommit: number | null;
}

export const READS: readonly string[] = ["read", "list"];

/**
 * Divides the flushes and bytes of the `guest-io` periods before the first fault by the writes that
 * were acknowledged in them. Concurrent commits share a flush, so the result can be below 1.
 */
export function commitCost(
  events: readonly RunEvent[],
  operations: readonly Pick<AnyOperation, "f" | "end">[],
): CommitCost {
  const until = events.find(({ what }) => what === "fault")?.at ?? Number.POSITIVE_INFINITY;
  const acknowledged = operations.flatMap(({ f, end }) =>
    end.kind === "ok" && !READS.includes(f) ? end.at : [],
  );
  const since = acknowledged.reduce((first, at) => Math.min(first, at), Number.POSITIVE_INFINITY);
  const writtenBack = eventsNamed(events, "written-back").findLast(({ at }) => at < until);
  const total = { commits: 0, flushes: 0, bytes: 0 };
  for (const event of eventsNamed(events, "guest-io")) {
    const from = event.at - Number(event.spanUs);
    // The period of the first write includes the creation of tables, and a write-back the start.
    if (!(from > since) || event.at <= (writtenBack?.at ?? 0) || event.at > until) continue;
    total.commits += acknowledged.filter((at) => at > from && at <= event.at).length;
    total.flushes += Number(event.flushes);
    total.bytes += Number(event.bytes);
  }
  const { commits, flushes, bytes } = total;
  if (commits === 0) return { flushesPerCommit: null, mirroredBytesPerCommit: null };
  return {
    flushesPerCommit: Math.round((100 * flushes) / commits) / 100,
    mirroredBytesPerCommit: Math.round(bytes / commits),
  };
}
