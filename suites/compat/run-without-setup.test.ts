/**
 * A run of release 114a130d still works. Its record has no `setup.json`, which the judge now reads.
 * It is the output of `run splitsite/site-loss --bed sim --seed 1 --workload probe`.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import type { VerdictDocument } from "../../harness/record/types.ts";
import { commandHere } from "../chaos/cli/here.ts";
import { unpacked } from "./fixtures.ts";

const run = unpacked("114a130d/run");
const stored = JSON.parse(String(run["verdict.json"])) as VerdictDocument;

await t.test("the run re-checks to the same checks and figures", async (t) => {
  const { verdict, recovery, operations, lost, divergence, availability } = stored;
  const { status, out, err } = await commandHere(t.testdir(run), "check", ".", "--json");
  t.equal(status, 0, err);
  const again = JSON.parse(out) as VerdictDocument;
  t.hasStrict(again, { verdict, recovery, operations, lost, divergence, availability });
  const results = ({ checks }: VerdictDocument) => checks.map((it) => [it.name, it.verdict]);
  t.strictSame(results(again), results(stored));
});

await t.test("report and trace show the run", async (t) => {
  const dir = t.testdir(run);
  t.match(await commandHere(dir, "report", ".", "--output", "run.html"), { status: 0 });
  t.match(readFileSync(join(dir, "run.html"), "utf8"), "cut-site-power");
  t.match(await commandHere(dir, "trace", "."), { status: 0, out: /cut-site-power/ });
});
