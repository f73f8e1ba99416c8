/** Regression test: random fault plans that once found a bug must now pass in the simulator. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import * as v from "valibot";
import { parsePlan } from "../../../../chaos/plan/plan.ts";
import { sampled } from "../../../support/size.ts";
import { passes } from "../../passes.ts";

/**
 * Each plan, with the bug that it found. They are stored, so that changes to the plan generator do
 * not alter them.
 */
const ONCE_FAILED = readFileSync(
  join(process.cwd(), "suites/chaos/slow/random/once-failed.ndjson"),
  "utf8",
)
  .trim()
  .split("\n");
const onceFailedSchema = v.object({ found: v.string(), plan: v.looseObject({}) });

await t.test("plans that once failed", async (t) => {
  t.ok(ONCE_FAILED.length >= 25);
  for (const line of sampled(ONCE_FAILED, 5)) {
    const { found, plan: drawn } = v.parse(onceFailedSchema, JSON.parse(line));
    const failed = parsePlan(JSON.stringify(drawn), "once-failed.ndjson");
    await passes(t, failed, `${failed.scenario} ${failed.seed}, Level ${failed.level}: ${found}`);
  }
});
