/** Two proofs are alike only if they require the same of a write, apart from their setups' keys. */
import t from "tap";
import { differenceOf, outlineOf } from "../../../../chaos/run/compose/proof-outline.ts";
import { NO_CONTROLS } from "../../../../harness/record/packed-reads.ts";

type Row = Readonly<Record<string, string | null>>;

function outline(rows: readonly Row[], setup = "") {
  const answers = rows.map((row) => ({
    status: 200,
    holds: [],
    values: Object.entries(row).map(([name, value]) => ({ path: `$.${name}`, value, count: 1 })),
  }));
  const proof = { stages: [[], answers], before: {} };
  const rest = { expects: [], controls: NO_CONTROLS, answers: {}, notes: {} };
  return outlineOf([{ name: "read", at: "a.http:1", by: "id", proof, ...rest }], undefined, [
    setup,
  ]);
}

const twice = (row: Row, setup?: string) => outline([row, row], setup);

await t.test("a missing, empty or other value is a difference", (t) => {
  const first = twice({ name: "{{id}}", currency: "EUR" });
  for (const rest of [{}, { currency: null }, { currency: "USD" }])
    t.equal(
      differenceOf(first, twice({ name: "{{id}}", ...rest })),
      "$.currency in read after request 1",
    );
  t.match(differenceOf(twice({ name: "{{id}}" }), first), "$.currency", "so is a further one");
  t.end();
});

await t.test("values that vary, and the keys of each setup, are none", (t) => {
  const keys = (...all: readonly string[]) => outline(all.map((key) => ({ key })));
  t.equal(differenceOf(keys("1", "2"), keys("7", "8", "9")), undefined);
  const third = twice({ project: "3" }, '{"user": 1, "project": 3}');
  t.equal(differenceOf(third, twice({ project: "1" }, '{"user": 1, "project": 1}')), undefined);
  t.ok(differenceOf(third, twice({ project: "1" }, '{"user": 1, "project": 3}')), "same setups");
  t.ok(differenceOf(third, twice({ project: "2" }, '{"user": 1, "project": 1}')), "no key");
  t.end();
});
