/** Validates the `details` of schema 1 that requests.ts restates, so that damage is refused. */
import * as v from "valibot";
import { quotedExchangeSchema } from "../story.ts";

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

const detailsSchema = v.object({
  reads: v.exactOptional(v.array(readSchema)),
  answers: v.exactOptional(v.record(v.string(), v.record(v.string(), answer))),
  exchanges: v.exactOptional(v.record(v.string(), v.object({ sent: quotes, reads: quotes }))),
  shown: v.exactOptional(v.record(v.string(), v.nullable(count))),
  partlyShown: v.exactOptional(v.array(v.string())),
  failedBetween: period,
});

export const OLD_DETAILS: readonly string[] = Object.keys(detailsSchema.entries);

export function areOldDetails(details: unknown): boolean {
  return v.is(detailsSchema, details);
}
