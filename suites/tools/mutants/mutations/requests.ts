/** Mutants of the checkers for request files. Each would hide damage to an application. */
import type { Mutation } from "./mutation.ts";

/** The name, the file below harness/check, the edit, and the test that catches it. */
const EDITS: readonly (readonly [string, string, string, string, string])[] = [
  [
    "a total may lack an acknowledged write",
    "totals/findings.ts",
    "isShort: atMost < acknowledged -",
    "isShort: atMost + 1 < acknowledged -",
    "totals",
  ],
  [
    "a total may have more writes than were sent",
    "totals/findings.ts",
    "isOver: !isUnbounded && writes > mayHave",
    "isOver: !isUnbounded && writes > mayHave + 1",
    "totals",
  ],
  [
    "a total need not be a whole number of writes",
    "totals/findings.ts",
    "Math.ceil(least) > Math.floor(most)",
    "least > most",
    "totals",
  ],
  [
    "totals are not compared with the reads by id",
    "totals/findings.ts",
    "commonTo([widened, ...",
    "commonTo([...",
    "counts",
  ],
  [
    "an allowance for one table applies to all",
    "totals/findings.ts",
    "totals.filter((allowance) => allowance.name === name)",
    "totals",
    "counts",
  ],
  [
    "work that each start repeats passes as a start's rows",
    "totals/behaviour.ts",
    "(Math.abs(second - first) < 1 || second < between)",
    "second + between > 0",
    "counts",
  ],
  [
    "a write that a retry stores again passes as a log",
    "totals/behaviour.ts",
    "gainsOnRepeat(total) && !others.every(gainsOnRepeat)",
    "gainsOnRepeat(total)",
    "counts",
  ],
  [
    "a table that a fault has stopped may be full",
    "durability/run-totals.ts",
    "least <= writes && writes <= most",
    "most < least",
    "count-controls",
  ],
  [
    "@allow partial hides the story of an acknowledged write",
    "durability/cases.ts",
    "(!isAcknowledged && isAllowedPart(readings))",
    "isAllowedPart(readings)",
    "allowances",
  ],
  [
    "@allow loss accepts a write of any age",
    "requests/allowances.ts",
    "ageMs !== undefined && ageMs <= limitMs",
    "ageMs !== undefined",
    "allowances",
  ],
  [
    "any reply with the id is whole",
    "requests/comparison.ts",
    'this.#damageOf(answer).every(({ kind }) => kind === "copied")',
    "true",
    "comparison",
  ],
  [
    "any unacknowledged write passes as a refusal",
    "requests/writes.ts",
    "!isAcknowledged && ofRefusals.has(patternOf(readings))",
    "!isAcknowledged",
    "comparison",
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
