/** A run without any fault gives the true reason for that. */
import t from "tap";
import type { Plan } from "../../../../chaos/plan/plan.ts";
import { evidenceOfRun } from "../../../../chaos/run/judge-run.ts";
import { checkFaults } from "../../../../chaos/run/verdict/steps.ts";
import type { RunEvent } from "../../../../harness/record/types.ts";
import { PLAN } from "./settled.ts";

const STEP = { fault: "kill-host", on: "active", atMs: null, when: { after: "recovering" } };
const event = (what: string, fields: object) =>
  ({ at: 1, source: "harness", what, ...fields }) as RunEvent;

await t.test("a first step whose event never comes names that event", async (t) => {
  const plan = { ...PLAN, steps: [STEP] } as unknown as Plan;
  const resultOf = (...events: RunEvent[]) =>
    checkFaults(evidenceOfRun(plan, { lines: [], events }));
  const noFault = event("not-redundant", { hosts: "a duplex" });
  t.match(resultOf(event("not-reached", { step: 1, after: "recovering" }), noFault), {
    verdict: "unknown",
    why: /^step 1 \(kill-host\) timed out waiting for "recovering"; 0 of 1 steps ran$/,
  });
  t.match(resultOf(noFault), { verdict: "unknown", why: /lost redundancy before the first fault/ });
});
