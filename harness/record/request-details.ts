/**
 * What the operations of a request file add to a history (docs/reference/record.md). A request file
 * is a user's `.http` file that writes to an application, and finds each write with its reads.
 * These are observations. harness/check/requests decides what they mean.
 */
import type { QuotedExchange } from "./story.ts";
import type { RecordedTotals } from "./totals.ts";

/** One value of a reply. Rows about other writes are left out. */
export interface ReplyValue {
  /** Such as `$.lines[*].sku` in JSON, `/html/body/p/text()` in HTML, or `body/line` in text. */
  readonly path: string;
  /**
   * With `{{id}}` for the write's id, and secrets hidden. A long one ends in its digest. An object,
   * an array and an element are `{…}`. One that differs from write to write is `…`. Null if it is null,
   * empty or only zeros.
   */
  readonly value: string | null;
  /** How often the reply has this value at this path. */
  readonly count: number;
  /** How often all of those have the write's id. Absent if never. */
  readonly ids?: number;
  /** The texts in it that the write had sent. */
  readonly sent?: readonly string[];
}

/** What one read returned for one write. In the history, `Value` is an index into `values`. */
export interface ReadAnswer<Value = ReplyValue> {
  /** Null without a reply. */
  readonly status: number | null;
  /** Whether each of the read's `expects` held. Empty without a reply. */
  readonly holds: readonly boolean[];
  readonly values: readonly Value[];
  /** Why the reply is no success, with the start of its body. */
  readonly error?: string;
  /** If it breaks a rule: the value at each path that a rule tests. */
  readonly found?: readonly {
    readonly path: string;
    readonly value: string | null;
    readonly isBroken: boolean;
  }[];
  /** All of the read's `@undone` lines hold. */
  readonly isUndone?: true;
  /** The body has a top-level `errors`. */
  readonly hasErrors?: true;
  /** It is the application's refusal of a login that has expired. */
  readonly isLoggedOut?: true;
  /** A later write got the same address. */
  readonly isReused?: true;
  /** Why the request may not have asked for this write. */
  readonly doubt?: string;
}

/** A read's answers before the first fault. In the history, `Answer` is an index into `answers`. */
export interface ReadProof<Answer = ReadAnswer> {
  /** The last ones for the oldest writes. */
  readonly whole: readonly Answer[];
  /** Earlier ones for the writes of the proof, which later ones have replaced. */
  readonly young: readonly Answer[];
  /** For ids or keys that were never written. */
  readonly unwritten: readonly Answer[];
  /** For a write of several requests, without its last one. */
  readonly cut: readonly Answer[];
}

/** A read's answers after the faults, for writes that are not part of the load. */
export interface ReadControls<Answer = ReadAnswer> {
  /** For the writes of the proof. */
  readonly proven: readonly Answer[];
  /** The settled ones for new writes, which no fault has hit. */
  readonly fresh: readonly Answer[];
  /** Earlier ones for new writes, which later ones have replaced. */
  readonly young: readonly Answer[];
  readonly unwritten: readonly Answer[];
  readonly cut: readonly Answer[];
  /** For the last new write. Empty if the application acknowledged none. */
  readonly newWrite: readonly Answer[];
  /** For that write after another login, if one was needed. */
  readonly afterLogin: readonly Answer[];
  /** The last reply of a read that states an invariant. */
  readonly atRest: readonly Answer[];
}

/** What `# @allow` lines accept in one read. */
export interface ReadAllowances {
  /** The read may miss a write that was at most this old at a fault. */
  readonly lossMs?: number;
  /** The same, if no other read has the write either. It comes from a line above the write. */
  readonly wholeLossMs?: number;
  readonly duplicates?: true;
  /** The read may disagree with the others about a write that was not acknowledged. */
  readonly partial?: true;
  /** From the lines that name tables or totals. */
  readonly totals?: readonly TotalAllowance[];
}

/** What a line accepts in one table or total. */
export interface TotalAllowance {
  readonly name: string;
  readonly kind: "loss" | "duplicates" | "partial";
  /** For a loss. Without it, writes of any age may be missing. */
  readonly lossMs?: number;
}

/** What else was seen of a read. Most of it is tested only if a write is not whole. */
export interface ReadNotes {
  /** The paths whose values changed with each of three readings in a row. */
  readonly restless?: readonly string[];
  /** Those of them that also changed in their number of values. */
  readonly growing?: readonly string[];
  /** How old the writes of `proof.whole` were. */
  readonly watchedMs?: number;
  /** How old the first new write was at its first reading. */
  readonly firstReadMs?: number;
  /** The exchange for one whole write before the faults, or for an invariant that holds. */
  readonly example?: QuotedExchange;
  /** The last exchange of an invariant that does not hold. */
  readonly exchange?: QuotedExchange;
  /** The wait ended after this long, although writes were still appearing. */
  readonly gaveUpMs?: number;
  /** The size of a listing: the writes that it shows, and how often it has any id. */
  readonly size?: { readonly rows: number; readonly entries: number };
  /** A reading of the listing had new rows, and lacked old ones. */
  readonly hasDisplaced?: true;
  /** The entries that the listing reached on a fresh copy of the system, or why it has none. */
  readonly onCopy?: { readonly entries: number } | { readonly error: string };
  /** The start of the listing's last success, and the end of the next read. */
  readonly failedBetween?: readonly [number, number];
}

/** One read of a request file. */
export interface ReadDescription<Answer = ReadAnswer> {
  readonly name: string;
  /** Its file and line. */
  readonly at: string;
  /** The host of its URL, if the write has another. */
  readonly service?: string;
  /**
   * How it finds a write. `reply`: by a value of the acknowledgement. `step`: by the reply to an
   * earlier request of the write. `listing`: it returns all writes. `latest`: it returns the last one,
   * and was asked before the next. `invariant` and `total`: it finds none.
   */
  readonly by: "id" | "reply" | "step" | "listing" | "latest" | "invariant" | "total";
  /** The paths of its `@total` lines, or `rows` for a `COUNT`. */
  readonly totals?: readonly string[] | "rows";
  /** The rule for the status, and then each other `@expect`. */
  readonly expects: readonly string[];
  readonly allows?: ReadAllowances;
  readonly proof: ReadProof<Answer>;
  readonly controls: ReadControls<Answer>;
  /** The last one for each write that the read was asked for, by the write's id. */
  readonly answers: Readonly<Record<string, Answer>>;
  readonly notes: ReadNotes;
}

/** The reads of a request file after the faults. Each distinct value and answer is stored once. */
export interface RecordedReadBack {
  readonly values: readonly ReplyValue[];
  readonly answers: readonly ReadAnswer<number>[];
  readonly reads: readonly ReadDescription<number>[];
  /** Present if a read has totals. */
  readonly totals?: RecordedTotals;
  /** The ids of writes that the application refused without a fault. */
  readonly refusals: readonly string[];
  /** The ids of writes that were retried until the wait ended, and never acknowledged. */
  readonly retriedToEnd: readonly string[];
  /** When the last reading of all writes began. Null if that is not known. */
  readonly readAt: number | null;
  /** The requests and replies of a few writes that are not whole, by their ids. */
  readonly exchanges: Readonly<
    Record<string, Readonly<Record<"sent" | "reads", readonly QuotedExchange[]>>>
  >;
}

/** What the end of a request file's operation says besides its result. */
export interface RequestDetails {
  /** On the one operation of the read-back. */
  readonly readBack?: RecordedReadBack;
  /** Beside `readBack`: a login that the load had replaced was still refused at the end. */
  readonly hasEndedLogin?: true;
  /** On a write of several requests: the last one has not reached the application. */
  readonly isCut?: true;
  /** On a retry: the status of the reply that did not acknowledge it. */
  readonly status?: number;
  /** On a write: it was refused like one whose login has expired. */
  readonly isLoggedOut?: true;
  /** On a write of the probe: it was sent this long after its invocation, since others were open. */
  readonly heldUs?: number;
  /** On a write that overwrites a value: the reads before it took this long. */
  readonly readUs?: number;
  /** The slots that came meanwhile. They were not sent, and count as waiting for this write. */
  readonly skippedSlots?: number;
}
