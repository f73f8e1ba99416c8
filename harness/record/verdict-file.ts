/** Reads and validates a stored `verdict.json`. */
import * as v from "valibot";
import { HarnessError } from "../support/errors.ts";
import { CHECK_CODES } from "./check-codes.ts";
import { coverageSchema } from "./coverage.ts";
import { CONCERNS, EXCUSES } from "./excuse.ts";
import { readVerdictFields } from "./reader.ts";
import { storySchema } from "./story.ts";
import { GATE_NAMES, type Stages, type VerdictDocument } from "./types.ts";
import { variationSchema } from "./variation.ts";

const text = v.string();

export const findingSchema = v.object({
  verdict: v.picklist(["pass", "fail", "unknown"]),
  why: text,
  cycle: v.exactOptional(
    v.array(
      v.object({ name: text, detail: text, edge: v.picklist(["ww", "wr", "rw", "rt"]), why: text }),
    ),
  ),
});

/** The `checks` of a stored verdict. */
export const checkSchema = v.object({
  name: text,
  ...findingSchema.entries,
  code: v.exactOptional(v.picklist(CHECK_CODES)),
  rule: v.exactOptional(text),
  isTakenOver: v.exactOptional(v.literal(true)),
  concern: v.exactOptional(v.picklist(CONCERNS)),
  excuse: v.exactOptional(v.picklist(EXCUSES)),
});

const number = v.number();
const figure = v.nullable(number);
const percentiles = v.object({ n: number, p50: figure, p95: figure, p99: figure, max: figure });
const latency = v.object({ ...percentiles.entries, unanswered: number, failed: number });

const gate = v.object({
  gate: v.picklist(GATE_NAMES),
  source: v.picklist(["expect", "flag"]),
  limit: number,
  value: figure,
  verdict: v.picklist(["pass", "fail", "unknown", "exempt"]),
  excuse: v.exactOptional(v.picklist(EXCUSES)),
  why: text,
});

export const stagesSchema: v.GenericSchema<Stages> = v.objectWithRest(
  { detectMs: figure, arbitrateMs: figure, startMs: figure, serveMs: figure },
  figure,
);

const recovery = v.looseObject({
  fault: text,
  target: text,
  vm: v.exactOptional(text),
  site: v.exactOptional(text),
  interruptionMs: figure,
  measuredMs: figure,
  resolutionMs: figure,
  silentMs: v.exactOptional(number),
  brokenRule: v.exactOptional(text),
  stages: stagesSchema,
  redundantMs: figure,
  redundancyLosses: figure,
  isPreElected: v.exactOptional(v.literal(true)),
  otherGaps: v.array(v.object({ atMs: number, gapMs: number })),
  writeLatencyMs: v.nullable(v.object({ before: latency, during: latency, after: latency })),
  applicationWaitMs: v.exactOptional(figure),
  pairMs: v.exactOptional(number),
  emulatorMs: v.exactOptional(number),
  replies: v.exactOptional(
    v.array(
      v.object({ status: text, count: number, isMisleading: v.exactOptional(v.literal(true)) }),
    ),
  ),
});

const splitBrain = v.object({
  fromMs: number,
  isResolved: v.boolean(),
  durationMs: v.exactOptional(number),
  discarded: v.exactOptional(text),
  sides: v.array(v.object({ host: text, acknowledged: number, readBack: number, blocks: figure })),
  bothBlocks: figure,
});

const promotion = v.object({
  epoch: number,
  site: text,
  isForced: v.boolean(),
  rpoWrites: number,
  rpoMs: number,
  firstAnswerMs: figure,
});

export const ownCallsSchema = v.object({
  ok: number,
  failed: number,
  unanswered: number,
  errors: v.array(v.object({ message: text, count: number })),
  latencyMs: percentiles,
  longestGapMs: v.nullable(v.object({ atLeast: number, atMost: figure })),
  faultP99Ms: figure,
  stoppedBefore: v.exactOptional(text),
  availability: figure,
});

const isUnchecked = v.exactOptional(v.literal(true));

const outcome = {
  verdict: v.picklist(["pass", "fail", "unknown", "broken"]),
  operations: v.object({ ok: number, fail: number, info: number }),
  lost: v.object({
    acknowledged: number,
    oldestMs: figure,
    givenUp: v.exactOptional(number),
    isUnchecked,
  }),
  divergence: v.object({
    unit: v.exactOptional(v.picklist(["key", "digest"])),
    knownBlocks: number,
    silentBlocks: number,
    peakBlocks: v.exactOptional(number),
    peakBytes: v.exactOptional(number),
    peakWrites: v.exactOptional(figure),
    hasUncountedWrites: v.exactOptional(v.literal(true)),
    durationMs: v.exactOptional(number),
    endBlocks: v.exactOptional(number),
    way: v.picklist(["none", "one", "two"]),
    isUnchecked,
  }),
  availability: figure,
};

export const verdictSchema = v.looseObject({
  schema: number,
  scenario: text,
  seed: number,
  bed: text,
  level: number,
  failovers: v.exactOptional(
    v.object({
      planned: number,
      each: v.array(
        v.object({
          fault: text,
          target: text,
          atMs: number,
          writes: v.record(text, number),
          hasMissedAim: v.exactOptional(v.literal(true)),
          aim: v.exactOptional(
            v.object({
              flush: number,
              flushes: number,
              isAlone: v.boolean(),
              files: v.array(text),
            }),
          ),
        }),
      ),
      hasOwnOperations: v.exactOptional(v.literal(true)),
    }),
  ),
  system: v.exactOptional(
    v.object({
      name: text,
      version: v.exactOptional(text),
      figures: v.exactOptional(v.record(text, figure)),
      notes: v.exactOptional(v.array(text)),
      strictness: v.exactOptional(v.array(text)),
      warnings: v.exactOptional(v.array(text)),
      calls: v.exactOptional(
        v.array(v.object({ from: text, to: text, isExercised: v.boolean(), roundTrips: number })),
      ),
      failures: v.exactOptional(v.array(v.object({ status: text, count: number }))),
      notExercised: v.exactOptional(v.array(text)),
      withoutPolicy: v.exactOptional(v.array(text)),
      guest: v.exactOptional(v.object({ isEmulated: v.boolean(), resetConnections: number })),
      crashes: v.exactOptional(
        v.array(v.object({ service: text, count: number, status: figure, lines: v.array(text) })),
      ),
    }),
  ),
  tested: v.exactOptional(
    v.object({ exercised: v.array(text), checked: v.array(text), summary: text }),
  ),
  quotes: v.exactOptional(
    v.array(v.object({ kind: v.picklist(["reply", "log"]), source: text, text, count: number })),
  ),
  stories: v.exactOptional(v.array(storySchema)),
  requestFile: v.exactOptional(text),
  coverage: v.exactOptional(coverageSchema),
  intermittent: v.exactOptional(v.object({ after: v.array(text) })),
  proxy: text,
  commit: text,
  checks: v.array(checkSchema),
  notJudged: v.exactOptional(v.array(v.object({ name: text, why: text }))),
  conditions: v.nullable(v.record(text, text)),
  vary: v.exactOptional(variationSchema),
  recovery: v.array(recovery),
  falseFailovers: figure,
  halfDoneWrites: v.exactOptional(number),
  ownCalls: v.exactOptional(ownCallsSchema),
  ...outcome,
  vms: v.exactOptional(v.array(v.object({ vm: text, level: figure, ...outcome }))),
  splitBrain: v.exactOptional(v.nullable(splitBrain)),
  dr: v.exactOptional(
    v.object({
      promotions: v.array(promotion),
      staleAtMs: v.exactOptional(number),
      lagMs: v.omit(percentiles, ["p99"]),
    }),
  ),
  availabilityOverMs: v.exactOptional(figure),
  isCold: v.exactOptional(v.boolean()),
  calmWriteMs: v.exactOptional(percentiles),
  gates: v.exactOptional(v.array(gate)),
  intendedOutage: v.exactOptional(text),
  unavailableByDesign: v.exactOptional(
    v.array(v.object({ fromMs: number, durationMs: number, why: text })),
  ),
  overload: v.exactOptional(text),
  starved: v.exactOptional(text),
  rate: v.exactOptional(number),
  replay: text,
  broken: v.nullable(v.object({ code: text, message: text, hint: text })),
});

/** @throws HarnessError BAD_RECORD naming the file and the first invalid field */
export function readVerdict(path: string): VerdictDocument {
  return validated(verdictSchema, readVerdictFields(path), path, "docs/reference/record.md");
}

/** @param page describes the file's format */
export function validated<Output>(
  schema: v.GenericSchema<unknown, Output>,
  document: unknown,
  path: string,
  page: string,
): Output {
  const parsed = v.safeParse(schema, document, { abortEarly: true });
  if (parsed.success) return parsed.output;
  const why = `${path}: "${v.getDotPath(parsed.issues[0])}" is missing or invalid`;
  throw new HarnessError("BAD_RECORD", why, { hint: `Compare the file with ${page}.` });
}
