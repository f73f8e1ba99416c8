/** Mutants of the checkers for request files. Each would hide damage to an application. */
import type { Mutation } from "./mutation.ts";

/** The name, the file below harness/check, the edit, and the test that catches it. */
const EDITS: readonly (readonly [string, string, string, string, string])[] = [
  [
    "a total may be off by one",
    "totals/equations.ts",
    "Math.abs(excess) <= toleranceOf(total, total.moved)",
    "Math.abs(excess) <= 1",
    "totals",
  ],
  [
    "a table may lose rows that no write accounts for",
    "totals/findings.ts",
    "if (total.moved < expected)",
    "if (total.moved < expected - 1_000)",
    "counts",
  ],
  [
    "an allowance for one table applies to all",
    "requests/tables.ts",
    "totals.filter((line) => line.name === name)",
    "totals",
    "recipes",
  ],
  [
    "@allow partial hides the story of an acknowledged write",
    "durability/cases.ts",
    "(!isDue && isAllowedPart(readings, write.progress))",
    "isAllowedPart(readings, write.progress)",
    "allowances",
  ],
  [
    "@allow loss accepts a write of any age",
    "requests/allowances.ts",
    "(ageMs ?? Number.POSITIVE_INFINITY) <= limitMs",
    "ageMs !== undefined",
    "allowances",
  ],
  [
    "a value that the server computes may change",
    "requests/differences.ts",
    "else if (hasOtherValues(path, given, hasGrown))",
    "else if (hasGrown)",
    "no-excuses",
  ],
  [
    "a write need not keep what it had before the faults",
    "requests/comparison.ts",
    ": timesIn(before, path, trait)",
    ": 0",
    "no-excuses",
  ],
  [
    "slow work may store a row twice",
    "requests/slow-work.ts",
    "!hasLost && !isTwice",
    "!hasLost",
    "damaged-replies",
  ],
  [
    "an overwritten value that is not found has lost one write",
    "requests/overwrites.ts",
    "isServed(answer) || isNotFound(answer)",
    "isServed(answer)",
    "no-excuses",
  ],
  [
    "@ignore covers the neighbours of a path",
    "requests/tables.ts",
    "isWithin(plain(name), plain(outer))",
    "plain(name).startsWith(plain(outer))",
    "ignore",
  ],
];

export const REQUEST_MUTATIONS: readonly Mutation[] = EDITS.map(
  ([name, file, find, replace, test]) => ({
    name,
    rule: "figures",
    edits: [{ file: `harness/check/${file}`, find, replace }],
    beyondPlans: {
      why: "The simulator runs no request file",
      suite: `suites/harness/workload/requests/${test}.test.ts`,
    },
  }),
);
