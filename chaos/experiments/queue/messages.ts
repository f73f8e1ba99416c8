/**
 * Schemas of the jobs and results that commands and workers exchange through the queue. Both cross
 * the network, so neither may name a command or a path.
 */

import * as v from "valibot";
import type { PackedFile } from "../../../harness/bed/compose/packed-files.ts";
import { clusterLevelSchema } from "../../plan/system.ts";
import type { SeedRange } from "../../uses/ci/types.ts";

const count = v.pipe(v.number(), v.safeInteger(), v.minValue(0));
const CHECKED = ["pass", "fail", "unknown"] as const;
const RANGE_SEEDS_MAX = 8;

const rangeJob = v.object({
  profile: v.pipe(v.string(), v.regex(/^[a-z0-9-]+$/)),
  level: clusterLevelSchema,
  guest: v.optional(v.pipe(v.string(), v.regex(/^[a-z0-9-]+$/))),
  workload: v.optional(v.pipe(v.string(), v.regex(/^[a-z0-9-]+$/))),
  commit: v.string(),
  first: count,
  last: count,
});

/** A job of a campaign: a range of seeds to simulate with one profile of random plans. */
export const jobSchema = v.pipe(
  rangeJob,
  v.check(
    ({ first, last }) => first <= last && last - first < RANGE_SEEDS_MAX,
    `a job must have 1 to ${RANGE_SEEDS_MAX} seeds`,
  ),
);

/** A job of `faultline run --queue`: the plan of one run. `admit` validates the plan. */
export const planJobSchema = v.object({ plan: v.unknown(), commit: v.string() });

/** A run folder. */
const filesSchema = v.array(
  v.object({
    path: v.pipe(v.string(), v.regex(/^\w[\w.-]*$/)),
    size: count,
    pieces: v.array(v.tuple([count, v.string()])),
  }),
);

export const planResultSchema = v.object({ tookMs: count, files: filesSchema });

export interface PlanResult {
  readonly tookMs: number;
  readonly files: readonly PackedFile[];
}

export const resultsSchema = v.array(
  v.object({
    seed: count,
    busyMs: v.number(),
    covered: v.object({ us: v.number(), steps: count, marks: v.record(v.string(), count) }),
    verdict: v.object({
      verdict: v.picklist([...CHECKED, "broken"]),
      checks: v.array(
        v.object({ name: v.string(), verdict: v.picklist(CHECKED), why: v.string() }),
      ),
      broken: v.nullable(v.object({ code: v.string(), message: v.string(), hint: v.string() })),
      replay: v.string(),
      tested: v.exactOptional(
        v.object({ exercised: v.array(v.string()), checked: v.array(v.string()) }),
      ),
    }),
    /** The run folder of a seed that did not pass. */
    files: filesSchema,
  }),
);

export type SeedResult = v.InferOutput<typeof resultsSchema>[number];

/**
 * Splits seeds into jobs, always in the same way, so that a resumed campaign finds its results.
 * The last ranges are single seeds, which lets all workers finish together.
 */
export function* rangesOf({ first, last }: SeedRange): Generator<SeedRange, undefined> {
  for (let next = first; next <= last; ) {
    const size = Math.min(RANGE_SEEDS_MAX, Math.ceil((last - next + 1) / 100));
    yield { first: next, last: next + size - 1 };
    next += size;
  }
}

export function seedsIn({ first, last }: SeedRange): readonly number[] {
  return Array.from({ length: last - first + 1 }, (_, offset) => first + offset);
}
