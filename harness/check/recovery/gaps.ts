/**
 * Attributes gaps in service to faults, for the downtime measurement in recovery.ts. A gap is the
 * time between two acknowledged client operations.
 */
import type { Micros } from "../../record/types.ts";
import { partitionPoint } from "../shared/stats.ts";

/** A period without an acknowledgement, for all clients or for one. */
export interface Gap {
  readonly from: Micros;
  readonly to: Micros;
}

/** The part of a run that one fault accounts for. */
export interface FaultWindow {
  /** The injection. */
  readonly after: Micros;
  /** The injection of the next fault; infinity for the last. */
  readonly next: Micros;
  /** A gap that starts later than this and outlasts `next` is the next fault's outage. */
  readonly before: Micros;
  /** The end of the measurement. */
  readonly until: Micros;
}

/**
 * Returns the window of the fault injected at `after`. An outage starts at the last
 * acknowledgement, slightly before the fault that causes it. So a gap belongs to the next fault if
 * it starts at most `noise` before that fault, and more than `noise` after this one.
 */
export function windowOf(after: Micros, next: Micros, noise: Micros, until: Micros): FaultWindow {
  return { after, next, before: Math.max(next - noise, Math.min(next, after + noise)), until };
}

/**
 * A gap counts in full for every fault whose window it overlaps, since a later fault may prolong
 * it. Of the next fault's outage, only the part before that fault counts.
 */
export function gapsIn(gaps: readonly Gap[], window: FaultWindow): readonly Gap[] {
  const { after, next, before, until } = window;
  return gaps
    .filter(({ from, to }) => to > after && to <= until && (from <= before || from < next))
    .map((gap) => (gap.from > before && gap.to > next ? { from: gap.from, to: next } : gap));
}

/** How far back, and how many times, a gap must have occurred to be the service's current pace. */
const PACE = { withinUs: 2_500_000, times: 3 } as const;

/**
 * The gap that kept recurring from `after` to just before `at`. A service on slow disks replies in
 * bursts, so a pause of this length is not the start of an outage.
 */
export function paceAt(gaps: readonly Gap[], after: Micros, at: Micros): Micros {
  const recent = gaps.filter(
    ({ from, to }) => from >= after && to <= at && to > at - PACE.withinUs,
  );
  return recent.map(lengthOf).sort((left, right) => right - left)[PACE.times - 1] ?? 0;
}

/** Returns the items that touch a period, ends included, in their original order. */
export type During<Item> = (from: Micros, to: Micros) => readonly Item[];

/** Indexes items by time, so that each fault reads only its own part of a long record. */
export function byTime<Item>(
  items: readonly Item[],
  fromOf: (item: Item) => Micros,
  toOf: (item: Item) => Micros = fromOf,
): During<Item> {
  const entries = items
    .map((item, place) => ({ item, place, from: fromOf(item), to: toOf(item), latestTo: 0 }))
    .sort((left, right) => left.from - right.from);
  let latestTo = Number.NEGATIVE_INFINITY;
  for (const entry of entries) {
    latestTo = Math.max(latestTo, entry.to);
    entry.latestTo = latestTo;
  }
  return (from, to) => {
    const first = partitionPoint(entries, (entry) => entry.latestTo < from);
    const end = partitionPoint(entries, (entry) => entry.from <= to);
    const found = entries.slice(first, end).filter((entry) => entry.to >= from);
    return found.sort((left, right) => left.place - right.place).map(({ item }) => item);
  };
}

export function bySpan<Span extends Gap>(spans: readonly Span[]): During<Span> {
  const fromOf = ({ from }: Gap): Micros => from;
  return byTime(spans, fromOf, ({ to }) => to);
}

/** The first of equally long ones. */
export function longestOf<Own extends Gap>(gaps: readonly Own[]): Own | null {
  return gaps.reduce<Own | null>(
    (best, gap) => (best === null || lengthOf(gap) > lengthOf(best) ? gap : best),
    null,
  );
}

export function lengthOf(gap: Gap): number {
  return gap.to - gap.from;
}

/** Joins those that overlap. Each keeps the other fields of its first part. */
export function joined<Span extends Gap>(gaps: readonly Span[]): readonly Span[] {
  const all: Span[] = [];
  for (const gap of gaps.toSorted((left, right) => left.from - right.from)) {
    const last = all.at(-1);
    if (last === undefined || gap.from > last.to) all.push(gap);
    else all[all.length - 1] = { ...last, to: Math.max(last.to, gap.to) };
  }
  return all;
}
