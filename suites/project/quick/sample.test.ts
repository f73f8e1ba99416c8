/** A push runs a sample of the costly cases, and other commits run the others. */
import t from "tap";
import { sampleOf } from "../../support/size.ts";

const CASES = [0, 1, 2, 3, 4, 5, 6];

await t.test("every case gets as many turns as the others", async (t) => {
  for (const count of [1, 2, 3, 7, 9]) {
    const turns = CASES.flatMap((commit) => sampleOf(CASES, count, 65_000 + commit));
    const expected = CASES.flatMap((one) => CASES.slice(0, count).map(() => one));
    t.same(
      turns.sort((left, right) => left - right),
      expected,
      `${count} at a time`,
    );
  }
});

await t.test("a sample of nothing fails", async (t) => {
  t.throws(() => sampleOf([], 1, 0), /empty/);
  t.throws(() => sampleOf(CASES, 0, 0), /empty/);
});
