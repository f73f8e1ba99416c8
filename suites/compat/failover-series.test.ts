/**
 * Two series of release 6d5c1ea6 still work. Each has two failovers of a shop whose request file
 * has the reads "read" and "read-settled". In the failed one, a crash leaves payments pending.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import { parsePlan } from "../../chaos/plan/plan.ts";
import type { VerdictDocument } from "../../harness/record/types.ts";
import { commandHere } from "../chaos/cli/here.ts";
import { unpacked } from "./fixtures.ts";

for (const [name, wanted] of [
  ["passed", 0],
  ["failed", 1],
] as const) {
  const run = unpacked(`6d5c1ea6/${name}-series`);
  const stored = JSON.parse(String(run["verdict.json"])) as VerdictDocument;

  await t.test(`the ${name} series re-checks to the same checks and figures`, async (t) => {
    const { verdict, recovery, operations, lost, divergence, failovers } = stored;
    const { status, out, err } = await commandHere(t.testdir(run), "check", ".", "--json");
    t.equal(status, wanted, err);
    const again = JSON.parse(out) as VerdictDocument;
    t.hasStrict(again, { verdict, recovery, operations, lost, divergence, failovers });
    const results = ({ checks }: VerdictDocument) =>
      Object.fromEntries(checks.map((check) => [check.name, check.verdict]));
    t.hasStrict(results(again), results(stored));
  });

  await t.test(`report shows the ${name} series`, async (t) => {
    const dir = t.testdir(run);
    t.match(await commandHere(dir, "report", ".", "--output", "run.html"), { status: 0 });
    t.match(readFileSync(join(dir, "run.html"), "utf8"), "read-settled");
  });

  await t.test(`the plan of the ${name} series is read whole`, async (t) => {
    const text = String(run["plan.json"]);
    t.strictSame(JSON.parse(JSON.stringify(parsePlan(text, "plan.json"))), JSON.parse(text));
  });
}
