/**
 * Counts the exposed writes over a run: those that were acknowledged and that only one copy holds.
 *
 * A standalone host's writes stay exposed until the resync ends, because a half-copied disk cannot
 * boot. So do the earlier writes that its peer lost with a disk.
 * With a recovery site, the writes within the replication lag are held by only one site.
 */

import { lagSamples } from "../../record/dr-lag.ts";
import { isEvent } from "../../record/events.ts";
import type { HistoryLine, Micros, RunEvent } from "../../record/types.ts";
import { describeUnreachedGuest } from "../native/unreached-guest.ts";
import { nameOf } from "../shared/events.ts";
import { partitionPoint } from "../shared/stats.ts";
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
  /** Some operations of the load did not say whether they write. */
  readonly hasUncounted: boolean;
}

type Acknowledged = Served & { readonly end: { readonly at: Micros } };

/** Null if no write was acknowledged up to `to`. */
export function exposedWrites(
  history: Iterable<HistoryLine>,
  events: readonly RunEvent[],
  to: Micros,
): ExposedWrites | null {
  const { writes, hasUncounted } = acknowledgedIn(history, to);
  if (writes.length === 0) return null;
  const byHost = new Map<string, WritesPoint[]>();
  // Neither copy holds a write that never reached the guest.
  if (describeUnreachedGuest(events) !== null)
    return { byHost, atOneSite: [], peak: 0, hasUncounted: false };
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
  const atOneSite = lagSamples(events, to).map(({ at, lagMs }) => ({
    at,
    writes: countUntil(writes, at) - countUntil(writes, at - lagMs * 1_000),
  }));
  for (const point of atOneSite) peak = Math.max(peak, point.writes);
  return { byHost, atOneSite, peak, hasUncounted };
}

/** In the order of their replies. */
function acknowledgedIn(
  history: Iterable<HistoryLine>,
  to: Micros,
): { readonly writes: readonly Acknowledged[]; readonly hasUncounted: boolean } {
  let hasUncounted = false;
  const pending = new Map<number, { readonly at: Micros; readonly site?: string }>();
  const writes: Acknowledged[] = [];
  for (const line of history) {
    if (line.type === "invoke" && line.at <= to) {
      hasUncounted ||= line.workload !== undefined && line.isWrite === undefined && !isChange(line);
      if (line.isWrite ?? isChange(line)) pending.set(line.op, line);
    }
    if (line.type !== "ok" || line.at > to) continue;
    const invoke = pending.get(line.op);
    if (invoke === undefined) continue;
    pending.delete(line.op);
    const end = { kind: "ok", at: line.at, value: null } as const;
    writes.push({ site: invoke.site ?? null, invokedAt: invoke.at, end });
  }
  return { writes: writes.sort((left, right) => left.end.at - right.end.at), hasUncounted };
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
  const losses = diskLossesIn(events);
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
    const rises = own.map(({ end }) => ({ at: end.at, host, change: 1 }));
    const syncedAt = Math.max(0, ...periods.map((other) => other.until).filter((at) => at <= from));
    let shared = countUntil(writes, from);
    for (const loss of losses) {
      if (loss.host === host || loss.at <= syncedAt || loss.at > until) continue;
      const kept = Math.min(shared, countUntil(writes, loss.holdsUntil));
      if (kept < shared) rises.push({ at: Math.max(from, loss.at), host, change: shared - kept });
      shared = kept;
    }
    const total = rises.reduce((sum, { change }) => sum + change, 0);
    return total === 0 ? [] : [...rises, { at: until, host, change: -total }];
  });
  return changes.sort((left, right) => left.at - right.at);
}

/** From `at` on, the disk of a host has only the writes up to `holdsUntil`. */
interface DiskLoss {
  readonly at: Micros;
  readonly host: string;
  readonly holdsUntil: Micros;
}

function diskLossesIn(events: readonly RunEvent[]): readonly DiskLoss[] {
  return events.flatMap((event) => {
    const { at, source } = event;
    if (isEvent(event, "disk-replaced"))
      return { at, host: event.host, holdsUntil: event.savedAtUs };
    const isBlank =
      (event.what === "page" && event.copy === "blank") ||
      (event.what === "reattached" && event.isBlank === true);
    const host = isBlank ? nameOf(source, "host") : null;
    // A recovery site's disk is not one of the pair's copies.
    return host === "a" || host === "b" ? { at, host, holdsUntil: 0 } : [];
  });
}

/** How many of the writes were acknowledged by this time. */
function countUntil(writes: readonly Acknowledged[], at: Micros): number {
  return partitionPoint(writes, ({ end }) => end.at <= at);
}
