/**
 * Joins each write of a history with its retries and with what the final reads showed of it. The
 * checks `atomicity` and `duplicates` and the list of interrupted writes all rest on this.
 */
import type { ReadDescription } from "../../record/request-details.ts";
import { listValue } from "../linearizability/models.ts";
import type { Operation } from "../operations.ts";
import { countsOf } from "../stats.ts";
import { readsOf } from "./read-back.ts";

export type Fate =
  /** Acknowledged, perhaps after a retry, and no read misses it. */
  | "acknowledged"
  /** Not acknowledged, and every read that could be asked shows it. */
  | "whole"
  /** Not acknowledged, and no read shows it. */
  | "absent"
  /** One read shows it, and another does not. */
  | "half-done"
  | "doubled"
  /** Acknowledged, and no read shows it. */
  | "lost"
  /** A write of several requests, whose last one may not have arrived. */
  | "cut"
  /** Not acknowledged, and a read gave no answer, or none could be asked. */
  | "unread";

export interface TracedWrite {
  readonly id: string;
  /** Those that may have reached the application, in order. Never empty. */
  readonly attempts: readonly Operation[];
  readonly isAcknowledged: boolean;
  readonly fate: Fate;
  /** The names of reads. A workload without named reads has the one read `read`. */
  readonly shownBy: readonly string[];
  readonly missedBy: readonly string[];
  readonly unanswered: readonly string[];
  /** The reads that can tell whether it is stored twice, each with the copies that it shows. */
  readonly copies: readonly (readonly [read: string, count: number])[];
  /** The error of its read-back. */
  readonly error: string | undefined;
}

type Attempts = [first: Operation, ...retries: Operation[]];
type Shown = Readonly<Record<string, number | null>>;

interface Sighting {
  readonly attempts: Attempts;
  readonly shown: Shown;
  readonly error?: string;
}

/** Leaves out writes that were refused, unless a listing shows them. */
export function traceWrites(operations: readonly Operation[]): readonly TracedWrite[] {
  const described = readsOf(operations);
  const sightings = sightingsOf(
    operations,
    described.find(({ isLeftOut }) => !isLeftOut)?.name ?? "read",
  );
  const reads = new Map(described.map((read) => [read.name, read]));
  const usual = usualMentions(sightings);
  return sightings.map((sighting) => trace(sighting, reads, usual));
}

function sightingsOf(operations: readonly Operation[], onlyRead: string): readonly Sighting[] {
  const readBacks = new Map<string, Operation>();
  const listed = new Map<string, ReadonlyMap<string, number>>();
  for (const read of operations) {
    const { f, key, role, end } = read;
    if (role !== "readback" || (f !== "read" && f !== "list")) continue;
    if (end.kind === "ok" || readBacks.get(key)?.end.kind !== "ok") readBacks.set(key, read);
    if (f === "list" && end.kind === "ok") listed.set(key, countsOf(listValue(read)));
  }
  const copiesOf = ({ key, value }: Operation): number => listed.get(key)?.get(value ?? "") ?? 0;
  const { writes, overwritten } = attemptsOf(operations, (write) => copiesOf(write) > 0);
  return writes.map((attempts): Sighting => {
    const [first] = attempts;
    const read = overwritten.has(first.key) ? undefined : readBacks.get(first.key);
    if (read === undefined) return { attempts, shown: {} };
    const { end, details } = read;
    if (end.kind !== "ok")
      return { attempts, shown: details?.shown ?? { [onlyRead]: null }, error: end.error ?? "" };
    const count = first.f === "append" ? copiesOf(first) : Number(end.value === first.value);
    return { attempts, shown: details?.shown ?? { [onlyRead]: count } };
  });
}

/** Groups the writes with their retries. The final read of an overwritten key says nothing. */
function attemptsOf(
  operations: readonly Operation[],
  isListed: (write: Operation) => boolean,
): { readonly writes: readonly Attempts[]; readonly overwritten: ReadonlySet<string> } {
  const writes: Attempts[] = [];
  const byValue = new Map<string, Attempts>();
  const written = new Set<string>();
  const overwritten = new Set<string>();
  for (const operation of operations) {
    const { f, key, value, end, isRetry } = operation;
    const isRefused = end.kind === "fail" && (isRetry || !isListed(operation));
    if (f === "read" || f === "list" || isRefused) continue;
    if (f !== "append" && !isRetry && written.has(key)) overwritten.add(key);
    written.add(key);
    if (f === "delete") continue;
    const identity = `${key}\n${value}`;
    const earlier = isRetry ? byValue.get(identity) : undefined;
    if (earlier !== undefined) {
      earlier.push(operation);
      continue;
    }
    const attempts: Attempts = [operation];
    writes.push(attempts);
    byValue.set(identity, attempts);
  }
  return { writes, overwritten };
}

/**
 * A reply may repeat an id any number of times, and more often for some writes than for others. The
 * writes that were sent once show how often a single copy can appear in each read.
 */
function usualMentions(sightings: readonly Sighting[]): ReadonlyMap<string, number> {
  const usual = new Map<string, number>();
  for (const { attempts, shown } of sightings) {
    if (attempts.length > 1) continue;
    for (const [name, count] of Object.entries(shown))
      if (count !== null && count > (usual.get(name) ?? 0)) usual.set(name, count);
  }
  return usual;
}

function trace(
  { attempts, shown, error }: Sighting,
  reads: ReadonlyMap<string, ReadDescription>,
  usual: ReadonlyMap<string, number>,
): TracedWrite {
  const [{ f, key, value }] = attempts;
  const isCut = attempts.every(({ details }) => details?.isCut);
  const answers = isCut ? [] : Object.entries(shown);
  const named = (holds: (count: number | null) => boolean): readonly string[] =>
    answers.filter(([, count]) => holds(count)).map(([name]) => name);
  const copies = answers.flatMap(([name, count]): TracedWrite["copies"] => {
    if (!count) return [];
    const by = f === "append" ? "listing" : reads.get(name)?.by;
    if (by === "listing") return [[name, count]];
    const once = usual.get(name);
    const isComparable = by === "id" && attempts.length > 1 && once !== undefined;
    return isComparable ? [[name, Math.ceil(count / once)]] : [];
  });
  const write = {
    id: f === "append" ? (value ?? "") : key,
    attempts,
    isAcknowledged: attempts.some(({ end }) => end.kind === "ok"),
    shownBy: named((count) => count !== null && count > 0),
    missedBy: named((count) => count === 0),
    unanswered: named((count) => count === null),
    copies,
    error,
  };
  return { ...write, fate: isCut ? "cut" : fateOf(write, reads) };
}

function fateOf(
  { isAcknowledged, shownBy, missedBy, unanswered, copies }: Omit<TracedWrite, "fate">,
  reads: ReadonlyMap<string, ReadDescription>,
): Fate {
  const isMissed = missedBy.length > 0;
  // Without a reply, a last request that left no trace may never have arrived.
  const hasArrived = isAcknowledged || shownBy.some((name) => !reads.get(name)?.isEarly);
  if (isMissed && hasArrived) return shownBy.length > 0 ? "half-done" : "lost";
  if (copies.some(([, count]) => count > 1)) return "doubled";
  if (isAcknowledged) return "acknowledged";
  if (unanswered.length > 0) return "unread";
  if (shownBy.length > 0) return hasArrived ? "whole" : "cut";
  return isMissed ? "absent" : "unread";
}
