/** Tests the rule that merges the cases of a `faultline limits` question into its answer. */
import fc from "fast-check";
import t from "tap";
import { type Assumed, merge } from "../../../../chaos/uses/distance/decision/cases.ts";
import { ofRequirement } from "../../../../chaos/uses/distance/decision/decision.ts";
import type { Answer } from "../../../../reports/limits/curves.ts";

const judged = (answer: Answer) => ofRequirement("a case", answer, null);
const assumed = (best: Answer, worst: Answer, condition = "yes if it is small"): Assumed => ({
  ends: [judged(best), judged(worst)],
  open: () => ({ condition }),
});

await t.test("an answer is firm exactly if every combination of ends gives it", async (t) => {
  const firm = fc.constantFrom<Answer>("yes", "no");
  const property = fc.property(
    fc.array(fc.tuple(firm, firm), { minLength: 1, maxLength: 4 }),
    (ranges) => {
      const outcomes = Array.from({ length: 2 ** ranges.length }, (_, choice) =>
        ranges.every((ends, index) => ends[(choice >> index) & 1] === "yes") ? "yes" : "no",
      );
      const expected = new Set(outcomes).size === 1 ? outcomes[0] : "undecided";
      return merge(ranges.map((ends) => assumed(...ends)))?.answer === expected;
    },
  );
  t.doesNotThrow(() => fc.assert(property, { seed: 1 }));
});

await t.test("a condition is given only if it settles the answer", async (t) => {
  const open = assumed("yes", "no");
  t.match(merge([judged("yes"), open]), { answer: "undecided", condition: "yes if it is small" });
  t.strictSame(merge([open, judged("undecided")]), judged("undecided"));
  t.strictSame(merge([open, judged("no")]), judged("no"));
  t.strictSame(merge([assumed("undecided", "no")]), judged("undecided"));
  t.equal(
    merge([open, assumed("yes", "no", "yes if it is fast")]).condition,
    "yes if it is small, and if it is fast",
  );
});
