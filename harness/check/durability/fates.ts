/**
 * Joins each write of a history with its retries and with what the final reads showed of it. The
 * checks `atomicity` and `duplicates` and the list of interrupted writes all rest on this.
 */
import type { ReadDescription } from "../../record/request-details.ts";
import { listValue } from "../linearizability/models.ts";
import type { Operation } from "../shared/operations.ts";
import { countsOf } from "../shared/stats.ts";
import { readsOf } from "./read-back.ts";

export type Fate =
  /** Acknowledged, perhaps after a retry, and no read misses it. */
  | "acknowledged"
  /** Not acknowledged, and every read that could be asked shows it. */
  | "whole"
  /** Not acknowledged, and no read shows it. */
  | "absent"
  /** One read shows it and another does not, or one shows only a part. */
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
  /** Those of `missedBy` that have a part of it. */
  readonly partlyShownBy: readonly string[];
  readonly unanswered: readonly string[];
  /** It was sent again, even if each retry was refused. */
  readonly isRetried: boolean;
  /** A read that has its id twice as often as usual, as it has that of a write that was sent once. */
  readonly doubtedIn: string | undefined;
  /** The reads that can tell whether it is stored twice, each with the copies that it shows. */
  readonly copies: readonly (readonly [read: string, count: number])[];
  /** The error of its read-back. */
  readonly error: string | undefined;
}

type Attempts = [first: Operation, ...retries: Operation[]];
type Shown = Readonly<Record<string, number | null>>;

interface Sighting {
  readonly attempts: Attempts;
  readonly isRetried: boolean;
  readonly shown: Shown;
  readonly partlyShown?: readonly string[] | undefined;
  readonly error?: string;
}

/** How often one reply has the id of a write that was sent once. */
interface Mentions {
  readonly least: number;
  readonly most: number;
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
  const retried = new Set(operations.filter(({ isRetry }) => isRetry).map(identityOf));
  return writes.map((attempts): Sighting => {
    const [first] = attempts;
    const sent = { attempts, isRetried: retried.has(identityOf(first)) };
    const read = overwritten.has(first.key) ? undefined : readBacks.get(first.key);
    if (read === undefined) return { ...sent, shown: {} };
    const { end, details } = read;
    const seen = { ...sent, partlyShown: details?.partlyShown };
    if (end.kind !== "ok")
      return { ...seen, shown: details?.shown ?? { [onlyRead]: null }, error: end.error ?? "" };
    const count = first.f === "append" ? copiesOf(first) : Number(end.value === first.value);
    return { ...seen, shown: details?.shown ?? { [onlyRead]: count } };
  });
}

function identityOf({ key, value }: Operation): string {
  return `${key}\n${value}`;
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
    const { f, key, end, isRetry } = operation;
    const isRefused = end.kind === "fail" && (isRetry || !isListed(operation));
    if (f === "read" || f === "list" || isRefused) continue;
    if (f !== "append" && !isRetry && written.has(key)) overwritten.add(key);
    written.add(key);
    if (f === "delete") continue;
    const identity = identityOf(operation);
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
function usualMentions(sightings: readonly Sighting[]): ReadonlyMap<string, Mentions> {
  const usual = new Map<string, Mentions>();
  for (const { attempts, isRetried, shown } of sightings) {
    if (isRetried || attempts[0].end.kind !== "ok") continue;
    for (const [name, count] of Object.entries(shown)) {
      if (!count) continue;
      const { least, most } = usual.get(name) ?? { least: count, most: count };
      usual.set(name, { least: Math.min(least, count), most: Math.max(most, count) });
    }
  }
  return usual;
}

function trace(
  { attempts, isRetried, shown, partlyShown = [], error }: Sighting,
  reads: ReadonlyMap<string, ReadDescription>,
  usual: ReadonlyMap<string, Mentions>,
): TracedWrite {
  const [{ f, key, value }] = attempts;
  const isCut = attempts.every(({ details }) => details?.isCut);
  const answers = isCut ? [] : Object.entries(shown);
  const named = (holds: (count: number | null) => boolean): readonly string[] =>
    answers.filter(([, count]) => holds(count)).map(([name]) => name);
  const wayOf = (name: string) => (f === "append" ? "listing" : reads.get(name)?.by);
  const mentionsIn = (name: string): Mentions | undefined =>
    isRetried && (wayOf(name) === "id" || wayOf(name) === "step") ? usual.get(name) : undefined;
  const copies = answers.flatMap(([name, count]): TracedWrite["copies"] => {
    const once = wayOf(name) === "listing" ? 1 : mentionsIn(name)?.most;
    return count && once !== undefined ? [[name, Math.ceil(count / once)]] : [];
  });
  const doubted = answers.find(
    ([name, count]) => (count ?? 0) >= 2 * (mentionsIn(name)?.least ?? Number.POSITIVE_INFINITY),
  );
  const write = {
    id: f === "append" ? (value ?? "") : key,
    attempts,
    isAcknowledged: attempts.some(({ end }) => end.kind === "ok"),
    shownBy: named((count) => count !== null && count > 0),
    missedBy: named((count) => count === 0),
    partlyShownBy: isCut ? [] : partlyShown,
    isRetried,
    doubtedIn: doubted?.[0],
    unanswered: named((count) => count === null),
    copies,
    error,
  };
  return { ...write, fate: isCut ? "cut" : fateOf(write, reads) };
}

function fateOf(
  write: Omit<TracedWrite, "fate">,
  reads: ReadonlyMap<string, ReadDescription>,
): Fate {
  const { isAcknowledged, shownBy, missedBy, partlyShownBy, unanswered, copies } = write;
  if (partlyShownBy.some((name) => !reads.get(name)?.isEarly)) return "half-done";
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
