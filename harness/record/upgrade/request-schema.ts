/** Validates the `details` of schema 1 that requests.ts restates, so that damage is refused. */
import * as v from "valibot";
import { isFields } from "../parse.ts";
import { quotedExchangeSchema } from "../story.ts";

const count = v.pipe(v.number(), v.safeInteger(), v.minValue(0));
const flag = v.exactOptional(v.literal(true));
const text = v.exactOptional(v.string());
const period = v.exactOptional(v.strictTuple([count, count]));

const answer = v.object({
  status: v.nullable(count),
  holds: v.array(v.boolean()),
  /** The write's rows in a listing, or how often any other reply has its id. */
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
  /** Release 0.11.0 did not use a read that failed its proof. */
  isLeftOut: flag,
});

/** A write's answers, by the name of the read. */
const answersSchema = v.record(v.string(), answer);

const notesSchema = v.object({
  reads: v.exactOptional(v.array(readSchema)),
  exchanges: v.exactOptional(v.record(v.string(), v.object({ sent: quotes, reads: quotes }))),
  /** By the name of the read. Null: no answer. */
  shown: v.exactOptional(v.record(v.string(), v.nullable(count))),
  partlyShown: v.exactOptional(v.array(v.string())),
  failedBetween: period,
});

export type OldAnswer = v.InferOutput<typeof answer>;
export type OldRead = v.InferOutput<typeof readSchema>;
export type OldNotes = v.InferOutput<typeof notesSchema>;

export interface OldDetails {
  readonly notes: OldNotes;
  /** By the write's id. */
  readonly answers: readonly (readonly [string, Readonly<Record<string, OldAnswer>>])[];
}

const NONE: OldDetails = { notes: {}, answers: [] };
/** No details of any release are null, so the line's validation refuses this. */
const DAMAGED = { old: NONE, current: null };

/** Most writes have equal details, so each distinct value is validated and kept once. */
function sharing<Output>(
  schema: v.GenericSchema<unknown, Output>,
): (value: unknown) => Output | undefined {
  const known = new Map<string, Output>();
  return (value) => {
    const key = JSON.stringify(value);
    if (!known.has(key)) {
      const parsed = v.safeParse(schema, value);
      if (parsed.success) known.set(key, parsed.output);
    }
    return known.get(key);
  };
}

export class OldDetailsReader {
  readonly #answersOf = sharing(answersSchema);
  readonly #notesOf = sharing(notesSchema);

  /** Separates the fields of schema 1 from those that a line still has. */
  split(details: unknown): { readonly old: OldDetails; readonly current: unknown } {
    if (!isFields(details)) return { old: NONE, current: details };
    const { answers: stored = {}, ...rest } = details;
    const notes = this.#notesOf(rest);
    if (notes === undefined || !isFields(stored)) return DAMAGED;
    const answers: OldDetails["answers"][number][] = [];
    for (const id of Object.keys(stored)) {
      const own = this.#answersOf(stored[id]);
      if (own === undefined) return DAMAGED;
      answers.push([id, own]);
    }
    const kept = Object.entries(rest).filter(([name]) => !Object.hasOwn(notes, name));
    const current = kept.length === 0 ? undefined : Object.fromEntries(kept);
    return { old: { notes, answers }, current };
  }
}
