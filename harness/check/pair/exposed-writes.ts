/**
 * Counts the exposed writes over a run: those that were acknowledged and that only one copy holds.
 *
 * A standalone host's writes stay exposed until the resync ends, because a half-copied disk cannot
 * boot. With a recovery site, the writes within the replication lag are held by only one site.
 */

import { eventsNamed } from "../../record/events.ts";
import type { HistoryLine, Micros, RunEvent } from "../../record/types.ts";
import { areSplit, solePeriods, unbroken } from "./sole-periods.ts";
import { isChange, type Served, servingHost } from "./split-sides.ts";

export interface WritesPoint {
  readonly at: Micros;
  readonly writes: number;
}

export interface ExposedWrites {
  /** Only the hosts that ever held a write alone. */
  readonly byHost: ReadonlyMap<string, readonly WritesPoint[]>;
  /** Empty without a recovery site. */
  readonly atOneSite: readonly WritesPoint[];
  readonly peak: number;
}

type Acknowledged = Served & { readonly end: { readonly at: Micros } };

/** Null if no write was acknowledged up to `to`. */
export function exposedWrites(
  history: Iterable<HistoryLine>,
  events: readonly RunEvent[],
  to: Micros,
): ExposedWrites | null {
  const writes = acknowledgedIn(history, to);
  if (writes.length === 0) return null;
  const byHost = new Map<string, WritesPoint[]>();
  let total = 0;
  let peak = 0;
  for (const { at, host, change } of changesOf(writes, events)) {
    if (at > to) break;
    const points = byHost.get(host) ?? [];
    points.push({ at, writes: (points.at(-1)?.writes ?? 0) + change });
    byHost.set(host, points);
    total += change;
    peak = Math.max(peak, total);
  }
  const atOneSite = eventsNamed(events, "dr-lag")
    .filter(({ at }) => at <= to)
    .map(({ at, lagMs = 0 }) => ({
      at,
      writes: countUntil(writes, at) - countUntil(writes, at - lagMs * 1_000),
    }));
  for (const point of atOneSite) peak = Math.max(peak, point.writes);
  return { byHost, atOneSite, peak };
}

/** In the order of their replies. A workload's own operations do not say whether they write. */
function acknowledgedIn(history: Iterable<HistoryLine>, to: Micros): readonly Acknowledged[] {
  const pending = new Map<number, { readonly at: Micros; readonly site?: string }>();
  const writes: Acknowledged[] = [];
  for (const line of history) {
    if (line.type === "invoke" && isChange(line)) pending.set(line.op, line);
    if (line.type !== "ok" || line.at > to) continue;
    const invoke = pending.get(line.op);
    if (invoke === undefined) continue;
    pending.delete(line.op);
    const end = { kind: "ok", at: line.at, value: null } as const;
    writes.push({ site: invoke.site ?? null, invokedAt: invoke.at, end });
  }
  return writes.sort((left, right) => left.end.at - right.end.at);
}

interface Change {
  readonly at: Micros;
  readonly host: string;
  readonly change: number;
}

function changesOf(
  writes: readonly Acknowledged[],
  events: readonly RunEvent[],
): readonly Change[] {
  const periods = unbroken(solePeriods(events));
  const changes = periods.flatMap((period): readonly Change[] => {
    const { host, from, until } = period;
    let own = writes.slice(countUntil(writes, from), countUntil(writes, until));
    const rival = periods.find((other) => areSplit(period, other));
    if (rival !== undefined) {
      // As in the figures of a split brain, a write in flight at its start may be on both disks.
      const splitAt = Math.min(from, rival.from);
      const hostOf = servingHost(writes, events);
      own = own.filter((write) => write.invokedAt > splitAt && hostOf(write) === host);
    }
    if (own.length === 0) return [];
    const rises = own.map(({ end }) => ({ at: end.at, host, change: 1 }));
    return [...rises, { at: until, host, change: -own.length }];
  });
  return changes.sort((left, right) => left.at - right.at);
}

/** How many of the writes were acknowledged by this time. */
function countUntil(writes: readonly Acknowledged[], at: Micros): number {
  let low = 0;
  let high = writes.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((writes[middle]?.end.at ?? 0) <= at) low = middle + 1;
    else high = middle;
  }
  return low;
}
