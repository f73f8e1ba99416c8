/**
 * Finds the periods in which each host was standalone ("sole") according to its persisted metadata.
 * An overlap of two hosts' periods is a split brain.
 *
 * A `page` event means that a host persisted its metadata page. Its `right` says what the host may
 * do without its peer. Its `gen` and `n` are the id and number of the generation, a period in which
 * the rights do not change.
 */
import { eventsNamed } from "../../record/events.ts";
import type { Micros, RunEvent } from "../../record/types.ts";
import { nameOf, numberField, textField } from "../shared/events.ts";

/** A standalone generation of one host. */
export interface SolePeriod {
  readonly host: string;
  readonly gen: string;
  readonly n: number;
  /** When the page became durable. */
  readonly from: Micros;
  /** When another right became durable, or infinity. A dead host keeps its persisted right. */
  readonly until: Micros;
  /** The period ended because the host discarded its copy for the peer's. */
  readonly isGivenUp: boolean;
}

/** Two hosts that were standalone at the same time. */
export interface Split {
  /** Both hosts' periods, in the order of the hosts' names. */
  readonly sides: readonly [SolePeriod, SolePeriod];
  /** When the first host went standalone. The history is shared until then. */
  readonly from: Micros;
}

/** Returns the periods of both hosts, sorted by start time. */
export function solePeriods(events: readonly RunEvent[]): readonly SolePeriod[] {
  const open = new Map<string, SolePeriod>();
  const closed: SolePeriod[] = [];
  for (const event of eventsNamed(events, "page")) {
    const host = nameOf(event.source, "host");
    if (host === null) continue;
    const known = open.get(host);
    const isSole = event.right === "sole";
    if (known !== undefined && !(isSole && event.gen === known.gen)) {
      const isGivenUp = event.right === "ceded" || event.right === "none";
      closed.push({ ...known, until: event.at, isGivenUp });
      open.delete(host);
    }
    if (!isSole || open.has(host)) continue;
    const gen = textField(event, "gen");
    const n = numberField(event, "n");
    const unended = { until: Number.POSITIVE_INFINITY, isGivenUp: false };
    open.set(host, { host, gen, n, from: event.at, ...unended });
  }
  return [...closed, ...open.values()].sort((left, right) => left.from - right.from);
}

/** Returns the first split brain, or null if there was none. */
export function findSplit(periods: readonly SolePeriod[]): Split | null {
  for (const [index, later] of periods.entries()) {
    const earlier = periods.slice(0, index).find((one) => areSplit(one, later));
    if (earlier === undefined) continue;
    const sides: Split["sides"] = earlier.host < later.host ? [earlier, later] : [later, earlier];
    return { sides, from: earlier.from };
  }
  return null;
}

/** When both hosts were standalone. `to` is infinite if neither gave way. */
export function overlapOf({ sides: [left, right] }: Split): { from: Micros; to: Micros } {
  return { from: Math.max(left.from, right.from), to: Math.min(left.until, right.until) };
}

export function areSplit(one: SolePeriod, other: SolePeriod): boolean {
  if (one.host === other.host || one.gen === other.gen) return false;
  return one.from < other.until && other.from < one.until;
}

/** Joins the periods of a host that began a new generation and stayed standalone. */
export function unbroken(periods: readonly SolePeriod[]): readonly SolePeriod[] {
  const joined: SolePeriod[] = [];
  for (const period of periods) {
    const index = joined.findLastIndex(({ host }) => host === period.host);
    const earlier = joined[index];
    if (earlier?.until === period.from) joined[index] = { ...earlier, until: period.until };
    else joined.push(period);
  }
  return joined;
}
