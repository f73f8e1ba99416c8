/**
 * What the operations of a request file add to a history (docs/reference/record.md). A request file
 * is a user's `.http` file that writes to an application, and finds each write with its reads.
 * These are observations. harness/check/requests decides what they mean.
 */
import type { QuotedExchange } from "./story.ts";
import type { RecordedTotals } from "./totals.ts";

/** One value of a reply. Rows about other writes are left out. */
export interface ReplyValue {
  /**
   * Such as `$.lines[*].sku` in JSON, `/html/body/p/text()` in HTML, `body/line` in text, or
   * `"orders"[*].state` in a `COUNT`. The sum of several numbers at one path is at `….sum()`.
   * In the history, a key of a reply is a number such as `["#7"]`, unless the result names its path.
   */
  readonly path: string;
  /**
   * With `{{id}}` for the write's id, `{{time}}` for a date or time, and secrets hidden. An object,
   * an array and an element are `{…}`. One that differs from write to write is `…`. Null if it is null,
   * empty or only zeros. In the history, any other is a number such as `#7`, unless the write has
   * sent it or it shows a difference.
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

/** How far a write has come. Its *stage* is the number of its requests that have taken effect. */
export interface WriteProgress {
  /** How many of its requests were acknowledged. */
  readonly acknowledged: number;
  /** The same, or one more if that one may have reached the application. */
  readonly sent: number;
}

/** A read's answers before the first fault. In the history, `Answer` is an index into `answers`. */
export interface ReadProof<Answer = ReadAnswer> {
  /** By stage. The first are for ids that were never written, and the last for whole writes. */
  readonly stages: readonly (readonly Answer[])[];
  /** For single writes, by their ids. Each write must keep what it had. */
  readonly before: Readonly<Record<string, Answer>>;
}

/** A read's answers after the faults, for writes that are not part of the load. */
export interface ReadControls<Answer = ReadAnswer> {
  /** For the writes of the proof, by stage. */
  readonly proven: readonly (readonly Answer[])[];
  /** For new writes, which no fault has hit, by stage. */
  readonly fresh: readonly (readonly Answer[])[];
  /** The first ones for the whole new writes. */
  readonly young: readonly Answer[];
  readonly unwritten: readonly Answer[];
  /** For the last new write. Empty if the application acknowledged none. */
  readonly newWrite: readonly Answer[];
  /** For that write after another login, if one was needed. */
  readonly afterLogin: readonly Answer[];
  /** The last reply of a read that states an invariant. */
  readonly atRest: readonly Answer[];
}

/** One reading of an overwritten value, between two writes. */
export interface Sighting<Answer = ReadAnswer> {
  /** The id of the last acknowledged write. */
  readonly last: string;
  /** That id if the reply has it, or else its highest. Null if it has none. */
  readonly shown: string | null;
  readonly answer: Answer;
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
  /** The paths whose values change without a write of their own, as with each reading. */
  readonly restless?: readonly string[];
  /** Those that have more or fewer values with each reading. */
  readonly growing?: readonly string[];
  /** The paths that only the newest writes have, such as a row that names the last one. */
  readonly passing?: readonly string[];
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
   * and was asked before the next. `rows`: it is a `COUNT`, and finds the rows that hold the id.
   * `invariant` and `total`: it finds none.
   */
  readonly by: "id" | "reply" | "step" | "listing" | "latest" | "rows" | "invariant" | "total";
  /** The paths of its `@total` lines, or `rows` for a `COUNT`. */
  readonly totals?: readonly string[] | "rows";
  /** The rule for the status, and then each other `@expect`. */
  readonly expects: readonly string[];
  readonly allows?: ReadAllowances;
  /** The tables, columns and paths on its `@ignore` lines. */
  readonly ignores?: readonly string[];
  readonly proof: ReadProof<Answer>;
  readonly controls: ReadControls<Answer>;
  /** The last one for each write that the read was asked for, by the write's id. */
  readonly answers: Readonly<Record<string, Answer>>;
  /** For an overwritten value, in place of those. All such reads have the same number. */
  readonly sightings?: readonly Sighting<Answer>[];
  readonly notes: ReadNotes;
}

/** A write that Faultline has sent besides the load, as in the proof. It is checked like the others. */
export interface OwnWrite extends WriteProgress {
  readonly id: string;
  /** It had ended by this time. */
  readonly at: number;
}

/** The reads of a request file after the faults. Each distinct value and answer is stored once. */
export interface RecordedReadBack {
  readonly values: readonly ReplyValue[];
  readonly answers: readonly ReadAnswer<number>[];
  readonly reads: readonly ReadDescription<number>[];
  /** Present if a read has totals. */
  readonly totals?: RecordedTotals;
  /** The requests of one write, such as `POST http://app:8080/entries`, each with its line. */
  readonly write: readonly { readonly request: string; readonly at: string }[];
  readonly ownWrites: readonly OwnWrite[];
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
  /** On a write of several requests that was not acknowledged. */
  readonly progress?: WriteProgress;
  /** On a retry: the status of the reply that did not acknowledge it. */
  readonly status?: number;
  /** On a write: it was refused like one whose login has expired. */
  readonly isLoggedOut?: true;
  /** On a write of the probe: it was sent this long after its invocation, since others were open. */
  readonly heldUs?: number;
  /** On a write that waited for its turn: the reads before it took this long. */
  readonly readUs?: number;
  /** The slots that came meanwhile. They were not sent, and count as waiting for this write. */
  readonly skippedSlots?: number;
}
