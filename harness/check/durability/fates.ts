/**
 * Joins each write of a history with its retries and with what the final reads showed of it. The
 * checks `atomicity` and `duplicates` and the list of interrupted writes all rest on this.
 */
import type { ReadDescription } from "../../record/request-details.ts";
import { listValue } from "../linearizability/models.ts";
import {
  type Fate,
  fateOf,
  finalReadsIn,
  idOf,
  isMiss,
  isThere,
  type Reading,
  readsOf,
} from "../requests/readings.ts";
import { readingsBy, type Sighting } from "../requests/released.ts";
import type { Operation } from "../shared/operations.ts";
import { countsOf } from "../shared/stats.ts";

export interface TracedWrite {
  readonly id: string;
  /** Those that may have reached the application, in order. Never empty. */
  readonly attempts: readonly Operation[];
  readonly isAcknowledged: boolean;
  readonly fate: Fate;
  /** It was sent again, even if each retry was refused. */
  readonly isRetried: boolean;
  /** One for each read that was asked. A workload without named reads has the one read `read`. */
  readonly readings: readonly Reading[];
  /** The names of reads. */
  readonly shownBy: readonly string[];
  readonly missedBy: readonly string[];
}

type Attempts = [first: Operation, ...retries: Operation[]];

interface Sent extends Sighting {
  readonly attempts: Attempts;
}

/** Leaves out writes that were refused, unless a listing shows them. */
export function traceWrites(operations: readonly Operation[]): readonly TracedWrite[] {
  const reads = readsOf(operations);
  const finalReads = finalReadsIn(operations);
  const all = sightingsOf(operations, reads.find(({ isLeftOut }) => !isLeftOut)?.name ?? "read");
  const by = all[0]?.attempts[0].f === "append" ? "listing" : "id";
  const describe = (name: string): ReadDescription =>
    reads.find((read) => read.name === name) ?? { name, at: "", by };
  const summarized = readingsBy(all, describe);
  return all.map((sent) => {
    const { attempts, isAcknowledged, isRetried } = sent;
    const id = idOf(attempts[0]);
    const isCut = attempts.every(({ details }) => details?.isCut);
    const readings = isCut ? [] : (finalReads?.readingsOf(id, sent) ?? summarized(sent));
    const namesOf = (some: readonly Reading[]): string[] => some.map(({ read }) => read.name);
    const shownBy = namesOf(readings.filter(isThere));
    const missedBy = namesOf(readings.filter(isMiss));
    const fate = isCut ? "cut" : fateOf(readings, isAcknowledged);
    return { id, attempts, isAcknowledged, isRetried, readings, shownBy, missedBy, fate };
  });
}

function sightingsOf(operations: readonly Operation[], onlyRead: string): readonly Sent[] {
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
  return writes.map((attempts): Sent => {
    const [first] = attempts;
    const isAcknowledged = attempts.some(({ end }) => end.kind === "ok");
    const sent = { attempts, isAcknowledged, isRetried: retried.has(identityOf(first)) };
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
