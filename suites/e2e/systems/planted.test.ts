/**
 * A test server has deliberate ("planted") bugs, which an option turns on. Fixed fault sequences
 * find each bug and name its kind. The correct server passes them.
 */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import t, { type Test } from "tap";
import type { VerdictDocument } from "../../../harness/record/types.ts";
import { needsMount } from "../../support/native.ts";
import { BUGS } from "../../support/planted/bugs.ts";
import { ADAPTER } from "../../support/planted/search.ts";
import { problemsOf, runIn, userProject } from "../../support/servers.ts";
import { firstOrAll } from "../../support/size.ts";

t.setTimeout(600_000);

const recovered = { after: "recovered", plusMs: 100 };
const PLANS = {
  "no-fsync": [{ wait: "1s" }, { when: recovered, fault: "cut-power", forMs: 0, secondAfterMs: 0 }],
  "early-ack": [{ when: recovered, fault: "isolate-host", on: "active", forMs: "2s" }],
} as const;

function run(t: Test, bug: string, fields: object): Promise<VerdictDocument> {
  const cwd = userProject(t);
  const load = { workload: "churn", calmMs: 300, converge: "redundant", deadlineMs: "60s" };
  writeFileSync(join(cwd, "case.json"), JSON.stringify({ ...load, ...fields }));
  return runIn(cwd, `case.json --system ${ADAPTER} --option bug=${bug}`);
}

for (const bug of firstOrAll(["no-fsync", "early-ack"] as const)) {
  await t.test(`${bug} is found and named`, needsMount(), async (t) => {
    const { checks } = await run(t, bug, { steps: PLANS[bug] });
    const durability = checks.find(({ name }) => name === "durability");
    t.match(durability, { verdict: "fail", why: BUGS[bug] });
  });
}

await t.test(
  "the correct server passes both, and a cut of 50 ms is proven",
  needsMount(),
  async (t) => {
    const blip = { when: recovered, fault: "blackhole-link", on: "active", forMs: "50ms" };
    const verdict = await run(t, "none", { steps: [blip, ...Object.values(PLANS).flat()] });
    t.strictSame(problemsOf(verdict), []);
  },
);

await t.test("a random run in which no fault takes effect does not pass", async (t) => {
  const steps = [{ when: recovered, fault: "cut-power", forMs: 0, secondAfterMs: 0 }];
  const verdict = await run(t, "none", { swarm: true, options: { blockDevice: "off" }, steps });
  t.match(problemsOf(verdict), [{ name: "faults", verdict: "unknown" }]);
  t.match(verdict.system?.notes?.[0], /Never ran: cut-power .*block device/);
});
