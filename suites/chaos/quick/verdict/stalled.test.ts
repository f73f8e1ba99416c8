/** The events of a real `level2/ten-vms`, in which a stall moved vm7 before the fault. */

import { readFileSync } from "node:fs";
import { gunzipSync } from "node:zlib";
import t from "tap";
import { parsePlan } from "../../../../chaos/plan/plan.ts";
import { judgeRun } from "../../../../chaos/run/judge-run.ts";
import type { CheckResult, RunEvent } from "../../../../harness/record/types.ts";

const read = (file: string): string =>
  gunzipSync(readFileSync(`suites/chaos/quick/verdict/stalled/${file}.gz`)).toString();
const plan = parsePlan(read("plan.json"), "plan.json");
const events = JSON.parse(`[${read("events.ndjson").trim().split("\n").join()}]`) as RunEvent[];

function expectationsOf(seen: readonly RunEvent[], bed = plan.bed): CheckResult | undefined {
  return judgeRun({ ...plan, bed }, { lines: [], events: seen }).checks.find(
    ({ name }) => name === "expectations",
  );
}

await t.test("a stall that moved a VM before the fault explains its missing boot", async (t) => {
  t.match(expectationsOf(events), { verdict: "unknown", why: /vm7: 0 boots.*host b stalled/ });
});

await t.test("a later stall does not, nor a simulated one", async (t) => {
  const later = events.map((event) => (event.what === "alert" ? { ...event, at: 15e6 } : event));
  t.match(expectationsOf(later), { verdict: "fail" });
  t.match(expectationsOf(events, "sim"), { verdict: "fail" });
});
