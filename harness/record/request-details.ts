/**
 * What the operations of a request file add to a history (docs/reference/record.md). A request file
 * is a user's `.http` file that writes to an application, and finds each write with its reads.
 * These are observations. harness/check/requests decides what they mean.
 */
import * as v from "valibot";
import { type QuotedExchange, quotedExchangeSchema } from "./story.ts";

/** What one read returned for one write. */
export interface ReadAnswer {
  /** Null without a reply. */
  readonly status: number | null;
  /** Whether each of the read's `expects` held. Empty without a reply. */
  readonly holds: readonly boolean[];
  /** The write's rows in a listing, or how often any other reply has its id. */
  readonly count: number;
  /** Why the reply is no success, with the start of its body. */
  readonly error?: string;
  /** The values that broke its rules, cut to their start. */
  readonly found?: readonly string[];
  /** A success without a body, or with only zeros. */
  readonly isEmpty?: true;
  /** The body has a top-level `errors`. */
  readonly hasErrors?: true;
  /** A failure with the same words as that for a write which the application does not have. */
  readonly isLikeAbsent?: true;
  /** A later write got the same address, and the reply has no id that tells the two apart. */
  readonly isReused?: true;
  /** Why the read may have missed the write, even if it is stored. */
  readonly doubt?: string;
}

/** A read's distinct answers before any fault. */
export interface ReadProof {
  /** For acknowledged writes, once they had stopped changing. */
  readonly whole: readonly ReadAnswer[];
  /** How old the first of them was at its last reading. */
  readonly watchedMs?: number;
  /** Their counts never stopped changing. */
  readonly isUnsteady?: true;
  /** For an id or a key that was never written. */
  readonly unwritten?: ReadAnswer;
  /** For a write of several requests, without its last one. */
  readonly cut?: ReadAnswer;
  /** The exchange for one whole write, or for an invariant that holds. */
  readonly example?: QuotedExchange;
}

/** What `# @allow` lines accept in one read. */
export interface ReadAllowances {
  /** The read may miss a write that was at most this old at a fault. */
  readonly lossMs?: number;
  /** The same, if no other read has the write either. It comes from a line above the write. */
  readonly wholeLossMs?: number;
  readonly duplicates?: true;
}

/** What else a read returned after the faults. Most of it is asked only if a write is not whole. */
export interface ReadControls {
  /** The last reply of a read that follows no single write. */
  readonly atRest?: ReadAnswer;
  /** Its exchange, if it breaks an invariant. */
  readonly exchange?: QuotedExchange;
  /** As in the proof. */
  readonly unwritten?: ReadAnswer;
  readonly cut?: ReadAnswer;
  /** For the last new write. Absent if the application acknowledged none. */
  readonly newWrite?: ReadAnswer;
  /** For that write, after another login. */
  readonly afterLogin?: ReadAnswer;
  /** The distinct answers for the writes of the proof. */
  readonly proven?: readonly ReadAnswer[];
  /** The distinct answers for new writes, which no fault has hit. */
  readonly undisturbed?: readonly ReadAnswer[];
  /** For how long such a write was seen to have a lower count than those of the proof have now. */
  readonly behindMs?: number;
  /** The wait ended after this long, although writes were still appearing. */
  readonly gaveUpMs?: number;
  /** The size of a listing: its rows, and how often it has any id. */
  readonly size?: { readonly rows: number; readonly entries: number };
  /** A new row has pushed an old one out of the listing. */
  readonly hasDisplaced?: true;
  /** The entries that the listing reached on a fresh copy of the system, or why it has none. */
  readonly onCopy?: { readonly entries: number } | { readonly error: string };
  /** The start of the listing's last success, and the end of the next read. */
  readonly failedBetween?: readonly [number, number];
}

/** One read of a request file. */
export interface ReadDescription {
  readonly name: string;
  /** Its file and line. */
  readonly at: string;
  /**
   * How it finds a write. `reply`: by a value of the acknowledgement. `step`: by the reply to an
   * earlier request of the write. `listing`: it returns all writes. `invariant`: it finds none.
   */
  readonly by: "id" | "reply" | "step" | "listing" | "invariant";
  /** The rule for the status, and then each other `@expect`. Absent before 0.12.0. */
  readonly expects?: readonly string[];
  readonly allows?: ReadAllowances;
  readonly proof?: ReadProof;
  readonly controls?: ReadControls;
  /** It shows a write of several requests before the last one is sent. */
  readonly isEarly?: true;
  /** Only in a record of 0.11.0: it failed the test before the faults, and was not used. */
  readonly isLeftOut?: true;
}

/** What the end of a request file's operation says besides its result. */
export interface RequestDetails {
  /** On the first operation of the read-back: the file's reads. */
  readonly reads?: readonly ReadDescription[];
  /** On the read-back: each write's last answers, by its id and then by the read's name. */
  readonly answers?: Readonly<Record<string, Readonly<Record<string, ReadAnswer>>>>;
  /** Beside `reads`: the requests and replies of a few writes that are not whole, by their ids. */
  readonly exchanges?: Readonly<
    Record<string, Readonly<Record<"sent" | "reads", readonly QuotedExchange[]>>>
  >;
  /** Beside `reads`: a login that the load had replaced was still refused at the end. */
  readonly hasEndedLogin?: true;
  /**
   * A summary of `answers`, for each read that was asked: the write's copies in a listing, or how
   * often any other reply has its id. 0 if it is not whole, and null if the read gave no answer.
   */
  readonly shown?: Readonly<Record<string, number | null>>;
  /** Those of them that have a part of the write. */
  readonly partlyShown?: readonly string[];
  /** On a write of several requests: the last one has not reached the application. */
  readonly isCut?: true;
  /** On a write: it was refused like one whose login has expired. */
  readonly isLoggedOut?: true;
  /** Only in a record of 0.11.0: see `ReadControls`. */
  readonly failedBetween?: readonly [number, number];
  /** On a write of the probe: it was sent this long after its invocation, since others were open. */
  readonly heldUs?: number;
  /** The slots that came meanwhile. They were not sent, and count as waiting for this write. */
  readonly skippedSlots?: number;
}

const count = v.pipe(v.number(), v.safeInteger(), v.minValue(0));
const flag = v.exactOptional(v.literal(true));
const text = v.exactOptional(v.string());
const period = v.exactOptional(v.strictTuple([count, count]));

const answer = v.object({
  status: v.nullable(count),
  holds: v.array(v.boolean()),
  count,
  error: text,
  found: v.exactOptional(v.array(v.string())),
  isEmpty: flag,
  hasErrors: flag,
  isLikeAbsent: flag,
  isReused: flag,
  doubt: text,
});
const quotes = v.array(quotedExchangeSchema);
const oneAnswer = v.exactOptional(answer);

const controls = v.object({
  atRest: oneAnswer,
  exchange: v.exactOptional(quotedExchangeSchema),
  unwritten: oneAnswer,
  cut: oneAnswer,
  newWrite: oneAnswer,
  afterLogin: oneAnswer,
  proven: v.exactOptional(v.array(answer)),
  undisturbed: v.exactOptional(v.array(answer)),
  behindMs: v.exactOptional(v.number()),
  gaveUpMs: v.exactOptional(v.number()),
  size: v.exactOptional(v.object({ rows: count, entries: count })),
  hasDisplaced: flag,
  onCopy: v.exactOptional(v.union([v.object({ entries: count }), v.object({ error: v.string() })])),
  failedBetween: period,
});

const readSchema = v.object({
  name: v.string(),
  at: v.string(),
  by: v.picklist(["id", "reply", "step", "listing", "invariant"]),
  expects: v.exactOptional(v.array(v.string())),
  allows: v.exactOptional(
    v.object({
      lossMs: v.exactOptional(v.number()),
      wholeLossMs: v.exactOptional(v.number()),
      duplicates: flag,
    }),
  ),
  proof: v.exactOptional(
    v.object({
      whole: v.array(answer),
      watchedMs: v.exactOptional(v.number()),
      isUnsteady: flag,
      unwritten: oneAnswer,
      cut: oneAnswer,
      example: v.exactOptional(quotedExchangeSchema),
    }),
  ),
  controls: v.exactOptional(controls),
  isEarly: flag,
  isLeftOut: flag,
});

export const requestDetailsSchema: v.GenericSchema<RequestDetails> = v.object({
  reads: v.exactOptional(v.array(readSchema)),
  answers: v.exactOptional(v.record(v.string(), v.record(v.string(), answer))),
  exchanges: v.exactOptional(v.record(v.string(), v.object({ sent: quotes, reads: quotes }))),
  hasEndedLogin: flag,
  shown: v.exactOptional(v.record(v.string(), v.nullable(count))),
  partlyShown: v.exactOptional(v.array(v.string())),
  isCut: flag,
  isLoggedOut: flag,
  failedBetween: period,
  heldUs: v.exactOptional(count),
  skippedSlots: v.exactOptional(count),
});
