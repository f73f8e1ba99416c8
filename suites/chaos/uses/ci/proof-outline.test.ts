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
  return outlineOf([{ name: "read", at: "a.http:1", by: "id", proof, ...rest }], undefined, {
    generated: [],
    received: [setup],
  });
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
  const third = twice({ project: "3" }, '{"id": 1, "project_id": 3}');
  t.equal(differenceOf(third, twice({ project: "1" }, '{"id": 1, "project_id": 1}')), undefined);
  t.ok(differenceOf(third, twice({ project: "1" }, '{"id": 1, "project_id": 3}')), "same setups");
  t.ok(differenceOf(third, twice({ project: "2" }, '{"id": 1, "project_id": 1}')), "no key");
  t.end();
});

await t.test("a setting in the setup's reply is no key", (t) => {
  const stored = (value: string, reply: string) => twice({ value }, reply.replace("*", value));
  const differs = (reply: string, first: string, second: string): boolean =>
    differenceOf(stored(first, reply), stored(second, reply)) !== undefined;
  t.ok(differs('{"currency": "*"}', "EUR", "unknown"));
  t.ok(differs('{"paid": *}', "19", "0"));
  t.ok(differs('{"zone": "Europe/*"}', "Amsterdam", "Stockholm"));
  t.notOk(differs('{"ownerId": *}', "19", "2"));
  t.notOk(differs("/projects/*/edit", "19", "2"));
  t.notOk(differs('{"owner": "*"}', "k3jd8s0wmq", "p0w9zzhq1a"));
  t.end();
});
