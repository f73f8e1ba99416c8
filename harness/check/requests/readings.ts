/**
 * Turns the answers that a request file's reads gave at the end of a run into readings: what each
 * read shows of each write. Every check of those writes starts here.
 */
import type { ReadAnswer, ReadDescription } from "../../record/request-details.ts";
import type { Operation } from "../shared/operations.ts";
import { counted } from "../shared/wording.ts";
import { blindnessOf, credulityOf, showsNewWrite } from "./read-state.ts";
import { isEarly, isFailure, meets, type Showing, showingOf, wholeRangeOf } from "./showing.ts";

export interface Reading {
  readonly read: ReadDescription;
  /**
   * `destroyed`: the read keeps failing for this write, although it shows a newer one.
   * `unreadable`: its reply may be wrong, for the reason in `error`.
   */
  readonly showing: Showing | "destroyed" | "unreadable";
  /** How many whole writes its count amounts to. Absent if the read cannot count this write. */
  readonly copies?: number | undefined;
  /** Why a count that is whole may still be that of two copies. */
  readonly doubt?: string | undefined;
  readonly error?: string | undefined;
  /** Absent in a record before 0.12.0. */
  readonly answer?: ReadAnswer;
}

export type Fate =
  /** Acknowledged, perhaps after a retry, and no read misses it. */
  | "acknowledged"
  /** Not acknowledged, and every read that could be asked shows it. */
  | "whole"
  /** Not acknowledged, and no read shows it. */
  | "absent"
  /** One read shows it and another does not, or one shows neither all of it nor nothing. */
  | "half-done"
  | "doubled"
  /** Acknowledged, and no read shows it. */
  | "lost"
  /** A write of several requests, whose last one may not have arrived. */
  | "cut"
  /** Not acknowledged, and a read gave no answer, or none could be asked. */
  | "unread";

export type Answers = Readonly<Record<string, ReadAnswer>>;

/** How the write was sent. */
export interface Sending {
  readonly isAcknowledged: boolean;
  readonly isRetried: boolean;
}

const REUSED =
  "a later write got the same address, and the reply has no id that tells them apart. Put {{id}} into the address or the reply";

export class FinalReads {
  readonly reads: readonly ReadDescription[];
  readonly #answers: ReadonlyMap<string, Answers>;
  readonly #blindness = new Map<ReadDescription, string | undefined>();

  /** @param answers by the write's id */
  constructor(reads: readonly ReadDescription[], answers: ReadonlyMap<string, Answers>) {
    this.reads = reads;
    this.#answers = answers;
    for (const read of reads) {
      const own = [...answers.values()].flatMap((all) => all[read.name] ?? []);
      this.#blindness.set(read, blindnessOf(read, own));
    }
  }

  /** One for each read that was asked. */
  readingsOf(id: string, sending: Sending): readonly Reading[] {
    return this.reads.flatMap((read) => {
      const answer = this.#answers.get(id)?.[read.name];
      return answer === undefined ? [] : { read, answer, ...this.#judge(answer, read, sending) };
    });
  }

  #judge(answer: ReadAnswer, read: ReadDescription, sending: Sending): Omit<Reading, "read"> {
    const showing = showingOf(answer, read, sending.isAcknowledged);
    if (showing === "error") {
      const isDestroyed = hasDestroyed(answer, read, sending);
      return { showing: isDestroyed ? "destroyed" : "error", error: answer.error };
    }
    // Its address has gone to another write, so the reply is about that one.
    const isShown = isThere({ showing });
    if (answer.isReused && !(isShown && sending.isAcknowledged)) return { showing: "absent" };
    const error =
      (isShown ? credulityOf(read) : (this.#blindness.get(read) ?? answer.doubt)) ??
      (isShown && answer.isReused ? REUSED : undefined) ??
      ((showing === "more" && !read.allows?.duplicates) || showing === "part"
        ? variationOf(answer, read)
        : undefined);
    if (error !== undefined) return { showing: "unreadable", error };
    return isShown ? { showing, ...copiesOf(answer, showing, read, sending) } : { showing };
  }
}

/** Undefined for any other workload, and for a record before 0.12.0. */
export function finalReadsIn(operations: readonly Operation[]): FinalReads | undefined {
  const reads = readsOf(operations);
  if (!reads.some(({ proof }) => proof !== undefined)) return undefined;
  const answers = operations.flatMap(({ details }) => Object.entries(details?.answers ?? {}));
  return new FinalReads(reads, new Map(answers));
}

/** The `{{id}}` of a write. */
export function idOf({ f, key, value }: Operation): string {
  return f === "append" ? (value ?? "") : key;
}

/** The reads of a request file. Empty for any other workload, and for a record before 0.11.0. */
export function readsOf(operations: readonly Operation[]): readonly ReadDescription[] {
  return operations.find(({ details }) => details?.reads !== undefined)?.details?.reads ?? [];
}

/** A read without any reply may only be slow, and a 4xx may be the fault of the request. */
function hasDestroyed(answer: ReadAnswer, read: ReadDescription, sending: Sending): boolean {
  if (read.by === "listing" || answer.status === null || !isFailure(answer)) return false;
  // An interrupted write may be absent, for which some applications fail in changing words.
  const absent = [read.proof?.unwritten ?? [], read.proof?.cut ?? []].flat();
  return showsNewWrite(read) && (sending.isAcknowledged || !absent.some(isFailure));
}

/** A count is no fault's doing if some new writes get it too. It may not be if all writes have it now. */
function variationOf(answer: ReadAnswer, read: ReadDescription): string | undefined {
  const { undisturbed = [], proven = [] } = read.controls ?? {};
  const isAlike = (other: ReadAnswer): boolean =>
    meets(other) && other.count === answer.count && other.isEmpty === answer.isEmpty;
  if (!meets(answer) || !undisturbed.some(isAlike)) return undefined;
  const isMixed = undisturbed.some((other) => showingOf(other, read, true) === "whole");
  const hasChangedAll = proven.length > 0 && proven.every(isAlike);
  if (!isMixed && !hasChangedAll) return undefined;
  return `its reply has the id ${counted(answer.count, "time")}, unlike those of the proof, but so do some that no fault has hit. Let the read show the same for every write`;
}

function copiesOf(
  { count, status }: ReadAnswer,
  showing: Showing,
  read: ReadDescription,
  { isRetried }: Sending,
): Pick<Reading, "copies" | "doubt"> {
  const { least, most } = wholeRangeOf(read);
  if (showing === "more") return { copies: Math.max(2, Math.ceil(count / Math.max(1, most))) };
  // The second copy of a retried write gets another reply, and so another address.
  if (least === 0 || Number(status) >= 300 || read.by === "reply") return {};
  if (!Number.isFinite(most)) return {};
  if (!isRetried || count < 2 * least) return { copies: 1 };
  const doubt = `"${read.name}" has its id ${count} times, and that of a whole write ${least} to ${most} times`;
  return { copies: 1, doubt };
}

/** Whether the readings prove that the last request of the write has reached the application. */
function hasArrived(readings: readonly Reading[]): boolean {
  const traces = ["whole", "more", "part", "destroyed"];
  return readings.some(({ read, showing }) => traces.includes(showing) && !isEarly(read));
}

export function isThere({ showing }: Pick<Reading, "showing">): boolean {
  return showing === "whole" || showing === "more";
}

export function isUnanswered({ showing }: Pick<Reading, "showing">): boolean {
  return showing === "error" || showing === "unreadable";
}

/** What became of a write that was sent in full. */
export function fateOf(readings: readonly Reading[], isAcknowledged: boolean): Fate {
  const isDue = isAcknowledged || hasArrived(readings);
  const isBegun = readings.some((it) => isThere(it) || it.showing === "part");
  if (isDue && readings.some(isMiss)) return isBegun || !isAcknowledged ? "half-done" : "lost";
  if (readings.some(({ showing }) => showing === "more")) return "doubled";
  if (isAcknowledged) return "acknowledged";
  if (readings.length === 0 || readings.some(isUnanswered)) return "unread";
  // Without a reply, a last request that left no trace may never have arrived.
  if (isBegun) return isDue ? "whole" : "cut";
  return "absent";
}

export function isMiss({ showing }: Pick<Reading, "showing">): boolean {
  return showing === "absent" || showing === "part" || showing === "destroyed";
}
