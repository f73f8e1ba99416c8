/** Validates the details of a request file's operations (request-details.ts). */
import * as v from "valibot";
import { mapAnswers } from "./packed-reads.ts";
import type { RecordedReadBack, RequestDetails } from "./request-details.ts";
import { quotedExchangeSchema } from "./story.ts";
import { recordedTotalsSchema } from "./totals.ts";

const count = v.pipe(v.number(), v.safeInteger(), v.minValue(0));
const flag = v.exactOptional(v.literal(true));
const text = v.exactOptional(v.string());
const number = v.exactOptional(v.number());
const texts = v.array(v.string());
const indexes = v.array(count);
const progress = { acknowledged: count, sent: count };
const quotes = v.array(quotedExchangeSchema);

const value = v.object({
  path: v.string(),
  value: v.nullable(v.string()),
  count,
  ids: v.exactOptional(count),
  sent: v.exactOptional(texts),
});

const answer = v.object({
  status: v.nullable(count),
  holds: v.array(v.boolean()),
  values: indexes,
  error: text,
  found: v.exactOptional(
    v.array(v.object({ path: v.string(), value: v.nullable(v.string()), isBroken: v.boolean() })),
  ),
  isUndone: flag,
  hasErrors: flag,
  isLoggedOut: flag,
  isReused: flag,
  doubt: text,
});

const notes = v.object({
  restless: v.exactOptional(texts),
  growing: v.exactOptional(texts),
  passing: v.exactOptional(texts),
  exchange: v.exactOptional(quotedExchangeSchema),
  gaveUpMs: number,
  size: v.exactOptional(v.object({ rows: count, entries: count })),
  hasDisplaced: flag,
  onCopy: v.exactOptional(v.union([v.object({ entries: count }), v.object({ error: v.string() })])),
  failedBetween: v.exactOptional(v.strictTuple([count, count])),
});

const allows = v.object({
  lossMs: number,
  wholeLossMs: number,
  duplicates: flag,
  partial: flag,
  totals: v.exactOptional(
    v.array(
      v.object({
        name: v.string(),
        kind: v.picklist(["loss", "duplicates", "partial"]),
        lossMs: number,
      }),
    ),
  ),
});

const read = v.object({
  name: v.string(),
  at: v.string(),
  service: text,
  by: v.picklist(["id", "reply", "step", "listing", "latest", "rows", "invariant", "total"]),
  totals: v.exactOptional(v.union([texts, v.literal("rows")])),
  expects: texts,
  allows: v.exactOptional(allows),
  ignores: v.exactOptional(texts),
  proof: v.object({ stages: v.array(indexes), before: v.record(v.string(), count) }),
  controls: v.object({
    proven: v.array(indexes),
    fresh: v.array(indexes),
    young: indexes,
    unwritten: indexes,
    newWrite: indexes,
    afterLogin: indexes,
    atRest: indexes,
  }),
  answers: v.record(v.string(), count),
  sightings: v.exactOptional(
    v.array(v.object({ last: v.string(), shown: v.nullable(v.string()), answer: count })),
  ),
  notes,
});

function hasEveryIndex({ values, answers, reads }: RecordedReadBack): boolean {
  const used: number[] = [];
  for (const read of reads) mapAnswers(read, (index) => used.push(index));
  return (
    used.every((index) => index < answers.length) &&
    answers.every((it) => it.values.every((index) => index < values.length))
  );
}

const readBack: v.GenericSchema<RecordedReadBack> = v.object({
  values: v.array(value),
  answers: v.array(answer),
  reads: v.array(read),
  totals: v.exactOptional(recordedTotalsSchema),
  write: v.array(v.object({ request: v.string(), at: v.string() })),
  ownWrites: v.array(v.object({ id: v.string(), ...progress, at: count })),
  retriedToEnd: texts,
  readAt: v.nullable(count),
  exchanges: v.record(v.string(), v.object({ sent: quotes, reads: quotes })),
});

export const requestDetailsSchema: v.GenericSchema<RequestDetails> = v.object({
  readBack: v.exactOptional(v.pipe(readBack, v.check(hasEveryIndex))),
  hasEndedLogin: flag,
  progress: v.exactOptional(v.object(progress)),
  status: v.exactOptional(count),
  isLoggedOut: flag,
  heldUs: v.exactOptional(count),
  readUs: v.exactOptional(count),
  skippedSlots: v.exactOptional(count),
});
