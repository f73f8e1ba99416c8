/**
 * Two series of release 6d5c1ea6 still work. Each has two failovers of a shop whose request file
 * has the reads "read" and "read-settled". In the failed one, a crash leaves payments pending.
 *
 * So do two of 65bed451, which have reads' answers, aims and stories. The guest book leaves writes
 * half done, and the mailer sends its notices again at each start.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import { parsePlan } from "../../chaos/plan/plan.ts";
import type { VerdictDocument } from "../../harness/record/types.ts";
import { commandHere } from "../chaos/cli/here.ts";
import { unpacked } from "./fixtures.ts";

for (const [release, name, wanted, shown] of [
  ["6d5c1ea6", "passed", 0, "read-settled"],
  ["6d5c1ea6", "failed", 1, "read-settled"],
  ["65bed451", "guestbook", 1, "read-card"],
  ["65bed451", "resend", 1, "@allow duplicates"],
] as const) {
  const run = unpacked(`${release}/${name}-series`);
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
    if ("halfDoneWrites" in stored) t.equal(again.halfDoneWrites, stored.halfDoneWrites);
    const outlines = ({ stories = [] }: VerdictDocument) =>
      stories.map(({ title, timing, sent, allow }) => ({
        title,
        timing,
        sent,
        ...(allow && { allow }),
      }));
    t.has(outlines(again), outlines(stored));
  });

  await t.test(`report shows the ${name} series`, async (t) => {
    const dir = t.testdir(run);
    t.match(await commandHere(dir, "report", ".", "--output", "run.html"), { status: 0 });
    t.match(readFileSync(join(dir, "run.html"), "utf8"), shown);
  });

  await t.test(`the plan of the ${name} series is read whole`, async (t) => {
    const text = String(run["plan.json"]);
    t.strictSame(JSON.parse(JSON.stringify(parsePlan(text, "plan.json"))), JSON.parse(text));
  });
}
